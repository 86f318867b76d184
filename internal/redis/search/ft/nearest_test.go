package ft

import (
	"fmt"
	"testing"
)

// A split must not multiply the vectors that a KNN search reads. The n-th tablet has about k/n rows that the earlier ones do not beat.
func TestTabletsOfOneNodeSendFewNearestRows(t *testing.T) {
	c := newCluster(t, 16, vectorsDefinition)
	for i := range 800 {
		c.write(fmt.Sprintf("HSET k%d v <%d,%d>", i, i*37%101, i*53%103))
	}
	call, parts, err := c.parts(split("FT.SEARCH idx '*=>[KNN 10 @v $v]'" + atOrigin))
	if err != nil {
		t.Fatal(err)
	}
	if rows, _, err := call.collect(parts, testRoom); err != nil || len(rows) < 10 || len(rows) > 50 {
		t.Errorf("16 tablets send %d rows for the nearest 10: %v", len(rows), err)
	}
}

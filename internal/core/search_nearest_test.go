package core_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/sim"
)

// One tablet leaves out its row for a nearer one of another tablet. That row needs more room, and is deleted before the second question. The
// search must not come back empty.
func TestANearestRowThatVanishesIsReplaced(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 1, Tablets: 2, Background: 30 * time.Millisecond}, 1)
	n := w.nodes[0]
	w.define(n, "FT.CREATE near SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
	at := func(x float32) string { return string(binary.LittleEndian.AppendUint32(nil, math.Float32bits(x))) }
	lower, upper := slot.All.Halves()
	near, far := keyIn(lower), keyIn(upper)
	w.client(n, "HSET", far, "v", at(9), "text", "far")
	steps := map[int]bool{}
	for i := range 12 {
		w.client(n, "HSET", near, "v", at(1), "text", strings.Repeat("x", 6000))
		w.mustRest()
		s := n.SearchWithin(10_000, "FT.SEARCH", "near", "*=>[KNN 1 @v $v]", "PARAMS", "2", "v", at(0), "RETURN", "1", "text")
		w.run(time.Millisecond)
		w.client(n, "DEL", near)
		if reply := w.result(s); !strings.Contains(reply, bulk(near)) {
			w.want(fmt.Sprint("search ", i), reply, "*3\r\n:1\r\n"+bulk(far)+"%1\r\n"+bulk("text")+bulk("far"))
		}
		steps[s.Steps] = i > 0 // the first search also learns the definitions
	}
	if !steps[3] {
		t.Errorf("no search has asked a third time: %v", steps)
	}
}

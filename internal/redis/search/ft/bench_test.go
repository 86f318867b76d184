package ft

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
)

// The keys are in memory here. A node adds the time of its store for each read.
func BenchmarkNearest(b *testing.B) {
	draw := func() (blob []byte) {
		for range 768 {
			blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(seed.Rand.NormFloat64())))
		}
		return blob
	}
	c := newCluster(b, 1, "SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC COSINE")
	v := c.tablets[0]
	for i := range 10_000 {
		c.writeTo(v, append(split(fmt.Sprintf("HSET k%d text words v", i)), draw()))
	}
	args := append(split("FT.SEARCH idx '*=>[KNN 10 @v $v AS d]' RETURN 2 text d SORTBY d DIALECT 2 PARAMS 2 v"), draw())
	for b.Loop() {
		call, parts, err := c.parts(args)
		if err != nil {
			b.Fatal(err)
		}
		r, err := call.Merge(parts, testRoom)
		if err != nil {
			b.Fatal(err)
		}
		r.Append(nil, false)
	}
	b.ReportMetric(float64(v.gets)/float64(b.N), "reads/op")
}

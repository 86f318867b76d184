package shard

import (
	"fmt"
	"testing"
)

const benchPassages = 20_000

func BenchmarkPut(b *testing.B) {
	x, documents := newIndex(b, passagesDefinition), passages(benchPassages)
	var s *Shard
	for i := 0; b.Loop(); i = (i + 1) % benchPassages {
		if i == 0 {
			s = New(x)
		}
		s.Put(documents[i])
	}
}

func BenchmarkViewAfterAChange(b *testing.B) {
	s := fill(newIndex(b, passagesDefinition), passages(benchPassages))
	for b.Loop() {
		s.view = nil
		s.View()
	}
}

// The word of rank 5 is in half of the passages, that of 50 in a tenth, and that of 500 in a hundredth.
func BenchmarkBestTen(b *testing.B) {
	x := newIndex(b, passagesDefinition)
	view := fill(x, passages(benchPassages)).View()
	for _, text := range []string{
		"w500x w600x", "w50x w60x", "w5x w6x", "w50x | w60x", `"w50x w60x"`, "w12*", "%w1234x%", "@kind:{kind3} @n:[100 5000]", "*",
	} {
		q := parse(b, x, text, nil)
		b.Run(fmt.Sprintf("%q", text), func(b *testing.B) {
			host, matches := &testHost{}, 0
			for b.Loop() {
				m := view.Search(host, 0).Match(q)
				m.Score(BM25, nil)
				m.Best(10, byScore(m))
				matches = m.Len()
			}
			b.ReportMetric(float64(matches), "matches")
			b.ReportMetric(float64(host.spent)/float64(b.N), "spent-ns/op")
		})
	}
}

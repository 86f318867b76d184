package latency

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

const objective = 300 * time.Millisecond

func statusOf(nodes ...*Recorder) (s admin.Status) {
	var sum Report
	for _, r := range nodes {
		own := r.Report()
		sent := Decode(own.Append(nil))
		sum.Add(&sent)
	}
	sum.Explain(&s, objective)
	return s
}

// The status shows the percentiles of all nodes together, never too low, and only those of the last minutes.
func TestPercentiles(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		var nodes [3]Recorder
		var times []time.Duration
		nodes[0].Add(Write, time.Hour, objective)
		for range periods {
			nodes[0].Tick()
		}
		for range 1 + random.IntN(3000) {
			took := time.Duration(random.Int64N(1 << (10 + random.IntN(26))))
			nodes[random.IntN(3)].Add(Write, took, objective)
			times = append(times, took)
		}
		nodes[1].Tick()
		slices.Sort(times)
		l := statusOf(&nodes[0], &nodes[1], &nodes[2]).Latency
		for thousandths, micros := range map[int]int64{500: l.Writes.P50Micros, 990: l.Writes.P99Micros, 999: l.Writes.P999Micros} {
			got, want := time.Duration(micros)*time.Microsecond, times[(len(times)*thousandths+999)/1000-1]
			if got < want || got > want+max(want/8, unit) {
				t.Errorf("%d thousandths of %d writes took %v, want %v", thousandths, len(times), got, want)
			}
		}
		if l.Nodes != 3 || l.Writes.Requests != int64(len(times)) || l.Reads != (admin.Percentiles{}) {
			t.Errorf("after %d writes: %+v", len(times), l)
		}
	}
}

// An operator is warned of a lasting delay, but not of an election, a few slow requests, or trouble that has ended.
func TestWarning(t *testing.T) {
	for name, c := range map[string]struct {
		quick int
		late  []int // in each period
		warns bool
	}{
		"lasting":              {1000, []int{6, 6, 6, 6}, true},
		"again and again":      {1000, []int{9, 0, 0, 9, 0, 0, 9, 0, 0, 9, 0, 0}, true},
		"an election":          {1000, []int{0, 0, 900, 900, 0}, false},
		"a few requests":       {0, []int{1, 1, 1, 1, 1, 1, 1, 1}, false},
		"within the objective": {10_000, []int{9, 9, 9, 9, 9}, false},
		"over":                 {1000, []int{90, 90, 90, 90, 0, 0, 0, 0, 0, 0}, false},
	} {
		var r Recorder
		for _, late := range c.late {
			r.Tick()
			for range c.quick {
				r.Add(Read, objective, objective)
			}
			for range late {
				r.Add(Read, objective+1, objective)
			}
		}
		if s := statusOf(&r); len(s.Warnings) == 1 != c.warns || s.Latency.Reads.Missed != c.warns || s.Latency.Writes.Missed {
			t.Errorf("%s: %+v, with the warnings %q", name, s.Latency, s.Warnings)
		}
	}
}

// A node that often stands still is named at every node, although all measured requests are quick. One pause, or old ones, cause no warning.
func TestPauses(t *testing.T) {
	var calm, often, seldom Recorder
	pause := func(r *Recorder, times int, length time.Duration) {
		for range times {
			r.Woke(WakeEvery)
			r.Woke(WakeEvery + length)
		}
	}
	pause(&calm, 100, leastPause-1)
	pause(&calm, leastPauses-1, time.Hour)
	if s := statusOf(&calm); len(s.Warnings) > 0 {
		t.Errorf("few or short pauses: %q", s.Warnings)
	}
	pause(&seldom, leastPauses, leastPause)
	pause(&often, 4, 600*time.Millisecond)
	often.Tick()
	pause(&often, 3, 400*time.Millisecond)
	s := statusOf(&seldom, &calm, &often)
	if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "7 times in the last minute, once for 600ms") || !strings.HasSuffix(s.Warnings[0], "pauses: 1") {
		t.Errorf("two nodes with pauses: %q", s.Warnings)
	}
	for range recentPeriods {
		often.Tick()
	}
	if s := statusOf(&often); len(s.Warnings) > 0 {
		t.Errorf("a minute later: %q", s.Warnings)
	}
}

// No answer of another node stops this one.
func FuzzDecode(f *testing.F) {
	var r Recorder
	r.Add(Read, time.Second, objective)
	own := r.Report()
	f.Add(own.Append(nil))
	f.Add([]byte(`{"nodes":1,"kinds":[{"buckets":[18446744073709551615],"periods":[{"late":99}]}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		got := Decode(text)
		got.Explain(new(admin.Status), objective)
		if again := Decode(got.Append(nil)); again != got {
			t.Errorf("%+v is decoded as %+v", got, again)
		}
	})
}

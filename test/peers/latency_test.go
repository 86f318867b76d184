package main

import (
	"encoding/xml"
	"reflect"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/bench"
)

// A system that has fallen behind shows no latency, gets no higher rate, and ends its curve.
func TestLatencyUpToSaturation(t *testing.T) {
	var table strings.Builder
	err := writeLatencies(&table, []int{1000, 2000, 3000, 4000}, func(server int, _ string, rate int) (r bench.Report, _ error) {
		answered := min(rate, []int{2500, 1500}[server])
		r.Operations, r.Unsent, r.PerSecond = int64(answered), int64(rate-answered), float64(answered)
		r.Latency.All = bench.Latency{P50: int64(rate + server*500), P999: int64(10 * rate)}
		return r, nil
	})
	const want = `| GET | 1000 | 1.00 | 10.0 | 1.50 | 10.0 |
| SET | 1000 | 1.00 | 10.0 | 1.50 | 10.0 |
| SET | 2000 | 2.00 | 20.0 | saturated at 1500 | |
| SET | 3000 | saturated at 2500 | | | |
`
	if err != nil || !strings.HasSuffix(table.String(), want) {
		t.Fatalf("got %v and\n%swant\n%s", err, &table, want)
	}
	curves := latencyCurves(table.String())
	if want := []latencyPoint{{1000, [2]float64{1, 10}}, {2000, [2]float64{2, 20}}}; !reflect.DeepEqual(curves[0].points, want) || len(curves[1].points) != 1 {
		t.Errorf("the curves are %v, want %v and one point", curves, want)
	}
	var picture struct {
		Texts []string `xml:"text"`
	}
	err = xml.Unmarshal(latencyPicture(table.String()), &picture)
	for _, want := range []string{"saturated at 2500 a second", "saturated at 1500 a second", "100 ms"} {
		if err != nil || !strings.Contains(strings.Join(picture.Texts, "\n"), want) {
			t.Errorf("the picture lacks %q: %q, %v", want, picture.Texts, err)
		}
	}
}

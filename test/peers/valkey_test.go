package main

import (
	"encoding/xml"
	"strings"
	"testing"
	"time"
)

func TestSharesOfValkey(t *testing.T) {
	r := newResults()
	for _, l := range benchmarkLoads() {
		ours := 100.0
		if l == (load{"SPOP", 16}) {
			ours = 40
		}
		r.add(quordOne, l, measurement{perSecond: ours})
		r.add(valkeySync, l, measurement{perSecond: 100})
	}
	var table strings.Builder
	writeValkey(&table, options{}, r)
	for _, want := range []string{"| SET P1 | 100 (0.0) | 100 (0.0) | 1.00 |\n", "| SPOP P16 | 40 (0.0) | 100 (0.0) | 0.40 |\n"} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, &table)
		}
	}
	var picture struct {
		Texts []string `xml:"text"`
	}
	if err := xml.Unmarshal(valkeyPicture(r), &picture); err != nil || !strings.Contains(strings.Join(picture.Texts, "\n"), "pipeline: geometric mean 0.91") {
		t.Errorf("the picture has the texts %q: %v", picture.Texts, err)
	}
}

func TestTheRateOfRedisBenchmark(t *testing.T) {
	if rate, err := benchmarkRate([]byte("\"test\",\"rps\",\"avg_latency_ms\"\n\"SET\",\"41000.50\",\"1.1\"\n")); rate != 41000.5 || err != nil {
		t.Errorf("the rate is %v: %v", rate, err)
	}
	if _, err := benchmarkRate([]byte("\"test\",\"rps\"\n")); err == nil {
		t.Error("output without a result is accepted")
	}
}

func TestNoRequestFindsAnEmptyCollection(t *testing.T) {
	o := options{duration: time.Second, keys: 100_000, connections: 50}
	for _, pipeline := range []int{1, 16} {
		pushed, _ := requests(o, load{"LPUSH", pipeline})
		if popped, passes := requests(o, load{"RPOP", pipeline}); popped != pushed || passes != 1 {
			t.Errorf("P%d: %d times %d pops follow %d pushes", pipeline, passes, popped, pushed)
		}
		for verb := range memberAdded {
			if n, passes := requests(o, load{verb, pipeline}); n > int64(o.keys) || n*int64(passes) != pushed {
				t.Errorf("%s P%d has %d passes of %d requests", verb, pipeline, passes, n)
			}
		}
	}
}

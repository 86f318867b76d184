package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// The table shows the median round and judges each goal by it.
func TestTable(t *testing.T) {
	r := newResults()
	for _, perSecond := range []float64{100, 900, 500} {
		r.add(quordOne, load{"GET", 1}, measurement{perSecond: perSecond, p50: time.Millisecond, cpu: 2})
		r.add(redisSync, load{"GET", 1}, measurement{perSecond: perSecond * 1.5})
	}
	var out strings.Builder
	write(&out, options{rounds: 3}, r, (&gap{node: "n1", led: 4, longest: 1500 * time.Millisecond}).limits())
	for _, want := range []string{
		"| Quord, 1 node | GET P1 | 500 | 1ms | 0s | 0s | 2.0 |",
		"| GET P1: Quord, 1 node / Redis, appendfsync always | 0.67 | 0.95 | missed |",
		"| kill -9 of n1: longest time without a successful write, 4 keys it led | 1500 ms | 250 ms | missed |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no row %q in\n%s", want, out.String())
		}
	}
}

// An update replaces only the figures in a document, and keeps the text around them.
func TestUpdate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "performance.md")
	begin := fmt.Sprintf(figuresBegin, "peers")
	if err := os.WriteFile(path, []byte("before\n"+begin+"old\n"+figuresEnd+"after\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, figures := range []string{"| 1 |\n", "| 2 |\n"} {
		if err := update(path, "peers", figures); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		if want := "before\n" + begin + "\n" + figures + "\n" + figuresEnd + "after\n"; err != nil || string(got) != want {
			t.Errorf("the document is %q, %v; want %q", got, err, want)
		}
	}
	if err := os.WriteFile(path, []byte("no place\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := update(path, "peers", "x"); err == nil {
		t.Error("no complaint about a document without a place for figures")
	}
}

// A small collection is judged by the share that SET reaches, and a large one by the small one.
func TestTableOfCollections(t *testing.T) {
	r := newResults()
	r.add(quordOne, load{"SET", 1}, measurement{perSecond: 800})
	r.add(redisSync, load{"SET", 1}, measurement{perSecond: 1000})
	r.add(quordOne, load{"ZADD", 1}, measurement{perSecond: 700, cpu: 3})
	r.add(redisSync, load{"ZADD", 1}, measurement{perSecond: 1000, cpu: 2})
	r.add(quordOne, load{"ZADD of 1000000", 1}, measurement{perSecond: 280, cpu: 9})
	r.add(quordOne, load{"ZRANK of 1000000", 1}, measurement{perSecond: 1, cpu: 18})
	var out strings.Builder
	writeCollections(&out, options{}, r)
	for _, want := range []string{
		"| ZADD P1 | 700 (3.0) | 1000 (2.0) | 0.70 | 0.68 | reached |",
		"| ZADD of 1000000 P1 | 280 (9.0) | 0.40 | 0.50 | missed |",
		"| ZRANK of 1000000: server time | 18 us | 200 us | reached |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no row %q in\n%s", want, out.String())
		}
	}
}

// The manual gets the figures of every group, and none of their goals.
func TestTheManualGetsNoGoals(t *testing.T) {
	for _, g := range groups {
		r := newResults()
		for _, s := range g.systems(options{}) {
			for _, l := range s.Cases() {
				r.add(s.Name(), l, measurement{perSecond: 100, cpu: 5, p99: time.Millisecond, idleCPU: 1, memory: 1, rows: []limit{{"a row", 1, 2, "ms"}}})
			}
		}
		var out strings.Builder
		g.write(&out, options{}, r)
		all, manual := out.String(), withoutGoals(out.String())
		goal := regexp.MustCompile("goal|wanted|reached|missed")
		if !strings.Contains(all, "reached") && !strings.Contains(all, "missed") || goal.MatchString(manual) {
			t.Errorf("the group %s has the results\n%s\nand gives the manual\n%s", g.name, all, manual)
		}
	}
	const kept = "text\n\n| a | b |\n|---|--:|\n| x | 1 |\n\n"
	if got := withoutGoals("| a | wanted | |\n|---|--:|---|\n| x | 1 | missed |\n\n" + kept); got != "| a |\n|---|\n| x |\n\n"+kept {
		t.Errorf("without goals:\n%s", got)
	}
}

// A write's syncs follow from the rate of its writers, and a cost is worse if it is higher than in the last release.
func TestTablesOfSyncsAndOfTheRelease(t *testing.T) {
	r := newResults()
	r.add(quordThree, syncCounts[0].load, measurement{perSecond: 160}) // 75 ms for each of twelve writers
	r.add(settings[0].nameOf(""), nothing, measurement{idleCPU: 300})
	r.add(settings[0].nameOf(lastRelease), nothing, measurement{idleCPU: 200})
	var out strings.Builder
	writeSyncs(&out, options{}, r)
	writeRelease(&out, options{}, r)
	for _, want := range []string{"| 2.5 syncs | 2 syncs | missed |", "| 300 | 200 | 1.50 | at most 1.1 | missed |"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no row %q in\n%s", want, out.String())
		}
	}
}

// The group growth judges a row by its multiple, its failures and, for MGET, its requests. The picture needs all rows.
func TestTableOfGrowth(t *testing.T) {
	r := newResults()
	for i, many := range []grown{{32, 1, 0.5, 0}, {32, 1, 0, 7}, {32, 16, 0, 0}, {32, 3, 0, 0}, {32, 1, 0, 0}, {1, 1, 0, 0}} {
		if growthPicture(r, growthRows) != nil {
			t.Errorf("there is a picture of %d rows", i)
		}
		r.add(growthRows[i].name, onFew, measurement{perSecond: 1000, grown: grown{tablets: 1, requests: 0.7}})
		r.add(growthRows[i].name, onMany, measurement{perSecond: []float64{3200, 2700, 3100, 900, 2600, 1500}[i], grown: many})
	}
	var out strings.Builder
	writeGrowth(&out, options{}, r)
	out.Write(growthPicture(r, growthRows))
	for _, want := range []string{
		"| GET of one key | 1000 | 3200 | 3.20 | 1 → 32 | 0.70 → 1.00 | 0.00 → 0.50 | 0 | 3.0 | reached |", "| 7 | 2.6 | missed |",
		"| 0.70 → 16.00 | 0.00 → 0.00 | 0 | 3.0, with 6.4 requests | missed |", "| 2.5 | missed |", ">3.2</text>",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
}

// The answers need all their groups, and name the longest pause.
func TestAnswers(t *testing.T) {
	o, measured := options{kills: 2, splits: 1, mib: 1}, map[string]*results{}
	needed, _ := parseGroups("replicas,tablets,failover,changes,archive")
	for _, g := range needed {
		if _, complete := answers(o, measured); complete {
			t.Errorf("the table is complete without the group %s", g.name)
		}
		measured[g.name] = newResults()
		for i, s := range g.systems(o) {
			for k, l := range s.Cases() {
				measured[g.name].add(s.Name(), l, measurement{perSecond: float64(100 * (i + 1)), gap: gap{longest: time.Second >> k}})
			}
		}
	}
	for _, want := range []string{"| 1 tablet: SET | 100/s | 0.33 of Valkey", "| 64 tablets: SET P16 | 200/s | 2.00 of one", "leader: writes pause | 1000 ms |"} {
		if table, complete := answers(o, measured); !complete || !strings.Contains(table, want) {
			t.Errorf("no %q in the table (complete: %v)\n%s", want, complete, table)
		}
	}
}

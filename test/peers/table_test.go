package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A table shows the median round, and no share of a system that was not measured.
func TestTable(t *testing.T) {
	r := newResults()
	for _, perSecond := range []float64{100, 900, 500} {
		r.add(quordThree, load{"SET", 1}, measurement{perSecond: perSecond, cpu: 2})
		r.add(valkeyThree, load{"SET", 1}, measurement{perSecond: perSecond * 1.5})
		r.add(quordThree, load{"SET", 16}, measurement{perSecond: perSecond})
	}
	var out strings.Builder
	writeReplicas(&out, options{rounds: 3}, r)
	for _, want := range []string{"| SET P1 | 500 (2.0) | 750 (0.0) | 0.67 |\n", "| SET P16 | 500 (0.0) | | |\n"} {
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

// A row with more or fewer cells than its head would show figures in the wrong columns.
func TestRowsFitTheirHeads(t *testing.T) {
	for _, g := range groups {
		r := newResults()
		for _, s := range g.systems(options{splits: 1, mib: 1}) {
			for _, l := range s.Cases() {
				r.add(s.Name(), l, measurement{perSecond: 100, rows: []finding{{"a row", 1, "ms"}}, changes: changes{splits: []splitGap{{}}}})
			}
		}
		var out strings.Builder
		g.write(&out, options{}, r)
		rows, head := 0, 0
		for line := range strings.Lines(out.String()) {
			switch bars := strings.Count(line, "|"); {
			case bars == 0 || head == 0:
				head = bars
			case bars == head:
				rows++
			default:
				t.Errorf("the group %s has the row %q in\n%s", g.name, line, &out)
			}
		}
		if rows < 2 {
			t.Errorf("the group %s has no figures:\n%s", g.name, &out)
		}
	}
}

// The picture of the group growth needs all rows.
func TestTableOfGrowth(t *testing.T) {
	r := newResults()
	for i, row := range growthRows {
		if growthPicture(r, growthRows) != nil {
			t.Errorf("there is a picture of %d rows", i)
		}
		r.add(row.name, onFew, measurement{perSecond: 1000, grown: grown{tablets: 1, requests: 0.7}})
		r.add(row.name, onMany, measurement{perSecond: 3200, grown: grown{32, 1, 0.5, 7}})
	}
	var out strings.Builder
	writeGrowth(&out, options{}, r)
	out.Write(growthPicture(r, growthRows))
	for _, want := range []string{"| GET of one key | 1000 | 3200 | 3.20 | 1 → 32 | 0.70 → 1.00 | 0.00 → 0.50 | 7 |\n", ">3.2</text>"} {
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
	for _, want := range []string{"| 1 tablet: SET | 100/s | 0.33 of Valkey", "| 64 tablets, `pipelines parallel`: SET P16 | 200/s | 2.00 of one", "leader: writes pause | 1000 ms |"} {
		if table, complete := answers(o, measured); !complete || !strings.Contains(table, want) {
			t.Errorf("no %q in the table (complete: %v)\n%s", want, complete, table)
		}
	}
}

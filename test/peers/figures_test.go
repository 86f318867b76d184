package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/sim"
)

// origin matches the commit and the processor above a table.
var origin = regexp.MustCompile(`[Cc]ommit [0-9a-f]{8,}[^,]*, \d+ cores of `)

func TestTheManualHasATableOfEachGroup(t *testing.T) {
	pages := map[string]string{"answers": "performance.md"}
	for _, g := range groups {
		pages[g.name] = g.page
	}
	for _, g := range soloGroups {
		pages[g.name] = g.page
	}
	for name, page := range pages {
		if page == "" {
			continue
		}
		text, err := os.ReadFile("../../doc/" + page)
		_, rest, _ := strings.Cut(string(text), fmt.Sprintf(figuresBegin, name))
		figures, _, _ := strings.Cut(rest, figuresEnd)
		if !strings.Contains(figures, "|--") {
			t.Errorf("%s has no table of the group %s (%v)", page, name, err)
		}
		if !origin.MatchString(figures) {
			t.Errorf("the table of the group %s in %s names no commit and processor", name, page)
		}
	}
}

func TestThePictureOfLargeDataShowsTheShares(t *testing.T) {
	const head = "2 cores, go1.26. 5000 keys, 50 connections.\n\n| rate | Quord | Valkey | share |\n|---|--:|--:|--:|\n"
	const others = "\n| figure | Quord | peer | multiple |\n|---|--:|--:|--:|\n| memory | 3 | 1 | 3.00 |\n"
	picture := string(largePicture(head + "| load | 1 (2) | 2 (1) | 0.50 |\n| read | 3 (1) | Kvrocks: 2 (1) | 1.50 |\n" + others))
	for text, want := range map[string]bool{">load<": true, ">0.50<": true, ">read (Kvrocks)<": true, "memory": false} {
		if strings.Contains(picture, text) != want {
			t.Errorf("the picture has %q: %v, want %v", text, !want, want)
		}
	}
	if largePicture(head+"| load | 1 (2) | | |\n"+others) != nil {
		t.Error("Quord alone has given a picture")
	}
}

func TestTheCalculationOfLargeClusters(t *testing.T) {
	var out strings.Builder
	err := extrapolate(&out, []sim.ScaleResult{
		{Nodes: 30, Idle: sim.Idle{Frames: 127, RingMessages: 52, CPUMicros: 800}},
		{Nodes: 100, Idle: sim.Idle{CPUMicros: 1400}, MemoryBytes: 1.6e6},
		{Nodes: 300, Idle: sim.Idle{CPUMicros: 3200}, MemoryBytes: 3.9e6},
	}, "| 30 processes | measured |\n| its share of a core | 2.14 % |")
	if want := "| 1000 nodes, 2048 tablets | 16 | 281 | 5.5 % | 12 MB |"; err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("no %q in\n%s\n%v", want, &out, err)
	}
}

package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A search sees every write that was acknowledged before it began, or it fails, while nodes die and join, tablets are split and the
// indexed keys move. When this test fails, a user gets a result that silently lacks a document, or shows an overwritten one.
func TestSearchesAreNeverPartial(t *testing.T) {
	worlds := []struct {
		nodes, tablets int
		faults         string
	}{
		{3, 2, "relocate,relocate,divide,blink,stop"},
		{4, 4, "join,kill,isolate,power,divide"},
		{1, 1, "divide,relocate,blink"},
		{3, 4, "relocate,pause,delay,duplicate,flip"},
	}
	moving := 0
	for i, c := range short.First(2, worlds) {
		opts := Options{
			Config: Config{Seed: *firstSeed + uint64(i), Tablets: c.tablets, Quiet: true}, Nodes: c.nodes, Clients: 1, Searchers: 4,
			Mix: newMix(t, c.faults), Length: short.Choose(30*sec, 18*sec),
		}
		t.Run(c.faults, func(t *testing.T) {
			res := newRun(t, opts)
			for _, v := range res.Violations {
				t.Errorf("%v\nsee it with: quordsim world --seed %d --nodes %d --tablets %d --minutes %v --faults %s --clients 1 --transactions 0 --searchers 4",
					v, opts.Seed, c.nodes, c.tablets, opts.Length.Minutes(), c.faults)
			}
			if s := res.Searches; s.Answered < 200 || s.Failed > s.Answered/10 {
				t.Errorf("too few searches have a result for a useful run: %+v", s)
			}
			moving += res.Searches.Moving
		})
	}
	if moving == 0 {
		t.Error("no search has met a move")
	}
}

// A judge that accepts wrong results would hide every fault.
func TestWrongResultsAreFound(t *testing.T) {
	red := func(serial, price int) content {
		return content{source: hashArticle, serial: serial, color: "red", price: price}
	}
	articles := []*article{
		{key: "settled", versions: []version{{content: red(1, 9), until: sec}, {content: red(2, 5), until: unknownEnd}}},
		{key: "changing", versions: []version{{content: red(3, 1), until: unknownEnd}, {content: red(4, 7), until: unknownEnd}}},
		{key: "deleted", versions: []version{{content: red(5, 0), until: sec}, {until: unknownEnd}}},
	}
	// result encodes a total, and rows of a key, a serial number and a price.
	result := func(total int, rows ...string) string {
		out := resp.AppendInt(resp.AppendArray(nil, 1+2*len(rows)), int64(total))
		for _, row := range rows {
			f := strings.Fields(row)
			out = resp.AppendCommand(resp.AppendBulk(out, f[0]), "serial", f[1], "price", f[2], "color", "red")
		}
		return string(out)
	}
	group := func(count, sum int) string {
		return "*2\r\n:1\r\n" + string(resp.AppendCommand(nil, "color", "red", "count", fmt.Sprint(count), "sum", fmt.Sprint(sum)))
	}
	for _, c := range []struct {
		kind         questionKind
		reply, wrong string
	}{
		{allRows, result(2, "settled 2 5", "changing 3 1"), ""},
		{allRows, result(2, "settled 2 5", "changing 4 7"), ""},
		{allRows, result(1, "settled 2 5"), "changing is missing"},
		{allRows, result(2, "settled 1 9", "changing 3 1"), "settled is returned with"},
		{allRows, result(2, "settled 2 5", "changing 3 7"), "changing is returned with"},
		{allRows, result(3, "settled 2 5", "changing 3 1", "deleted 5 0"), "deleted is returned with"},
		{allRows, result(3, "settled 2 5", "changing 3 1", "changing 4 7"), "twice"},
		{allRows, result(3, "settled 2 5", "changing 3 1"), "the total"},
		{cheapestRows, result(2, "settled 2 5"), ""},
		{cheapestRows, result(2, "changing 4 7"), "settled is missing"},
		{cheapestRows, result(1, "changing 3 1"), "the total"},
		{sumsByColor, group(2, 12), ""},
		{sumsByColor, group(2, 13), "the color"},
		{sumsByColor, group(1, 6), "the color"},
		{articleCount, "*2\r\n+num_docs\r\n:2\r\n", ""},
		{articleCount, "*2\r\n+num_docs\r\n:3\r\n", "the total"},
	} {
		q := &question{kind: c.kind, matches: func(c *content) bool { return c.source == hashArticle }}
		if c.kind == cheapestRows {
			q.limit, q.rankField, q.rank = 1, "price", func(c *content) int { return c.price }
		}
		var sights []sight
		for _, a := range articles {
			sights = append(sights, newSight(a, a.during(2*sec, 3*sec), q, false))
		}
		if why := q.judge(c.reply, sights, 3*sec); (why == "") != (c.wrong == "") || !strings.Contains(why, c.wrong) {
			t.Errorf("%q: the judge says %q, want %q", c.reply, why, c.wrong)
		}
	}
}

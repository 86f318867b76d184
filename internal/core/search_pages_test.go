package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/sim"
)

// A late page of large documents would be refused, because all documents before it were sent too. Or a row would show a later state of its
// document than the one that has matched.
func TestOnlyTheRowsOfAPageCarryTheirContent(t *testing.T) {
	const documents, room = 400, 256 << 10
	w := newSearchWorld(t, sim.Config{Seed: 21, Tablets: 4}, 1)
	n, body := w.nodes[0], strings.Repeat("x", 2000)
	w.define(n, "FT.CREATE all SCHEMA n NUMERIC")
	var writes [][]string
	for i := range documents {
		writes = append(writes, []string{"HSET", fmt.Sprint("k", i), "n", fmt.Sprint(i), "body", body})
	}
	w.session(n, writes...)
	w.mustRest()
	w.indexed = 0
	const search = "FT.SEARCH all * SORTBY n LIMIT 300 10"
	for _, command := range []string{search, "FT.AGGREGATE all * LOAD * SORTBY 1 @n LIMIT 300 10"} {
		reply := w.result(n.SearchWithin(room, strings.Fields(command)...))
		if strings.Count(reply, body) != 10 || !strings.Contains(reply, "\r\n300\r\n") || !strings.Contains(reply, "\r\n309\r\n") {
			t.Fatalf("%s: %.200q", command, reply)
		}
	}
	if w.indexed != 20 {
		t.Errorf("%d documents were read for two pages of 10", w.indexed)
	}

	shifted := 0
	for i := range 10 { // documents leave the result, before the page and in it
		w.mustRest()
		w.holding[n], w.held[n] = true, nil
		s := n.SearchWithin(room, "FT.SEARCH", "all", "@n:[0 inf]", "SORTBY", "n", "LIMIT", "300", "10")
		w.until(time.Second, "the first question", func() bool { return w.held[n] != nil })
		w.storeHashes(n, []string{fmt.Sprint("k", i), fmt.Sprint("k", 305+3*i)}, "n", "-1")
		w.held[n]()
		v, _, err := resp.Parse([]byte(w.result(s)))
		if err != nil || len(v.Elems) != 21 {
			t.Fatalf("the search answers %.200q", s.Reply)
		}
		for row := v.Elems[1:]; len(row) > 0; row = row[2:] {
			if key, fields := string(row[0].Text), row[1].String(); !strings.Contains(fields, body) || !strings.Contains(fields, `"`+key[1:]+`"`) {
				t.Fatalf("%s has %.100s", key, strings.ReplaceAll(fields, body, "..."))
			}
		}
		if s.Steps > 2 {
			shifted++
		}
	}
	if shifted == 0 {
		t.Error("no write came between the questions of a search")
	}
}

package web

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/redis/resp"
)

func TestDisplay(t *testing.T) {
	long := strings.Repeat("x", maxText-1)
	for raw, want := range map[string]string{"": "", "<b>ü'": "<b>ü'", "a\xff\n": `"a\xff\n"`, long + "y": long + "y", long + "ü": long + "…"} {
		if got := display(raw); got != want {
			t.Errorf("%q is shown as %q, want %q", raw, got, want)
		}
	}
}

// The scanner agrees with the parser of whole replies, and ends on any input.
func FuzzScanner(f *testing.F) {
	f.Fuzz(func(t *testing.T, reply []byte, offset, size uint16) {
		s := &scanner{in: bufio.NewReaderSize(bytes.NewReader(reply), 64)} // a string takes several chunks
		var got []string
		for n := s.array(); n > 0 && s.err == nil; n-- {
			e := s.excerpt(int64(offset), int64(size))
			got = append(got, fmt.Sprint(e.bytes, e.length, e.digest))
		}
		list, _, _ := resp.Parse(reply) // an empty value after an error
		var texts [][]byte
		var want []string
		for _, e := range list.Elems {
			window := e.Text[min(int(offset), len(e.Text)):min(int(offset)+int(size), len(e.Text))]
			texts, want = append(texts, e.Text), append(want, fmt.Sprint(window, len(e.Text), xxh3.Hash(e.Text)))
		}
		if bytes.Equal(reply, resp.AppendCommand(nil, texts...)) && (s.err != nil || !slices.Equal(got, want)) {
			t.Errorf("got %q, want %q: %v", got, want, s.err)
		}
	})
}

// An operator may have opened --http-addr for Prometheus, and have kept --addr on loopback.
func TestDataReachesNoFurtherThanRedisClients(t *testing.T) {
	for _, c := range []struct {
		from                            string
		onlyLoopback, password, allowed bool
	}{
		{"192.0.2.1:1", true, false, false},
		{"192.0.2.1:1", true, true, true},
		{"192.0.2.1:1", false, false, true},
		{"127.0.0.1:1", true, false, true},
		{"[::1]:1", true, false, true},
	} {
		r := &http.Request{Host: "192.0.2.2:7379", RemoteAddr: c.from}
		if err := New(Config{OnlyLoopback: c.onlyLoopback}).checkOpenAccess(r, &server.Visitor{HasPassword: c.password}); (err == nil) != c.allowed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestJournalFollowsARepair(t *testing.T) {
	var j journal
	at := func(second int64, lacking int, states ...string) health {
		s := admin.Status{Healthy: lacking == 0, Why: []string{"tablets lack replicas"}, Tablets: admin.TabletCounts{UnderReplicated: lacking}}
		var members Members
		for i, state := range states {
			members.Nodes = append(members.Nodes, Member{ID: "ab"[i : i+1], Addr: "host", State: state})
		}
		return j.observe(time.Unix(second, 0), s, members)
	}
	at(0, 0, "up")
	at(1, 0, "up", "up")
	at(2, 8, "up", "down")
	at(600, 8, "up", "down") // the wait for --replace-after does not count as slow progress
	if r := at(610, 6, "up", "down").Repair; r.Done != 2 || r.Total != 8 || r.SecondsLeft != 30 {
		t.Errorf("the progress is %+v", r)
	}
	end := at(640, 0, "up")
	var texts []string
	for _, e := range end.Events {
		texts = append(texts, e.Text)
	}
	want := []string{
		"This node has started", "Node b at host has joined", "Node b at host is down", "The cluster is not healthy: tablets lack replicas",
		"Node b at host is no longer a member", "The cluster is healthy",
	}
	if end.Repair != nil || !slices.Equal(texts, want) {
		t.Errorf("the end has the progress %v and the events %q", end.Repair, texts)
	}
}

package web

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/server"
)

func TestDisplay(t *testing.T) {
	for raw, want := range map[string]string{
		"<b>ü'": "<b>ü'", "a\xff\n\x00": `a\xff\n\x00`, "\u202eab": `\u202eab`, "12345678": "12345678", "1234567ü": "1234567…",
	} {
		if got := display(raw, 8); got != want {
			t.Errorf("%q is shown as %q, want %q", raw, got, want)
		}
	}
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

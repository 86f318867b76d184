package report

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

func viewer(t *testing.T, rules string) Viewer {
	t.Helper()
	rights, err := command.RuleTable().ParseRights(rules)
	if err != nil {
		t.Fatal(err)
	}
	return Viewer{Name: "u", Rights: rights}
}

func words(line string) [][]byte { return bytes.Fields([]byte(line)) }

// network connects nodes within the test. A node that is in others gives a fixed answer, or none for nil.
type network struct {
	nodes  map[string]*Reports
	others map[string][]byte
	asked  int
}

func (n *network) add(t *testing.T, id string, slow []Slow, connections []admin.Connection) *Reports {
	r := New(Config{
		Self: id, Stopping: t.Context(), Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Slow: func() []Slow { return slices.Clone(slow) }, Connections: func() []admin.Connection { return slices.Clone(connections) },
		Users: func() []User {
			return []User{{Name: "idle"}, {Name: "shop", Limits: acl.Limits{Clients: 9}, Connections: 2, Recent: Counts{Commands: 1000, Held: time.Second}}}
		},
		Ring: func(context.Context) (ring admin.Ring, _ error) {
			for id := range n.nodes {
				ring.Nodes = append(ring.Nodes, admin.Node{ID: id, Addr: id, State: "up"})
			}
			for id := range n.others {
				ring.Nodes = append(ring.Nodes, admin.Node{ID: id, Addr: id, State: id})
			}
			return ring, nil
		},
		Ask: func(question []byte, _ time.Duration) map[string][]byte {
			n.asked++
			answers := map[string][]byte{}
			for other, r := range n.nodes {
				if other != id {
					answers[other] = r.Answer(question)
				}
			}
			for other, text := range n.others {
				if text != nil {
					answers[other] = text
				}
			}
			return answers
		},
	})
	if n.nodes == nil {
		n.nodes = map[string]*Reports{}
	}
	n.nodes[id] = r
	return r
}

// An operator must not take a part of the cluster for the whole.
func TestSlowlogMergesTheNodesAndNamesTheMissingOnes(t *testing.T) {
	n := network{others: map[string][]byte{
		"down": nil, "suspect": nil, "joining": []byte("*0\r\n"), "up": []byte("-ERR internal error: a node asked for 'report'\r\n"),
	}}
	entry := func(at, took int64) Slow {
		return Slow{TimeMicros: at, Micros: took, Args: words(fmt.Sprint("GET k\xff", at))}
	}
	a := n.add(t, "a", []Slow{entry(1, 90), entry(4, 10)}, nil)
	n.add(t, "b", []Slow{entry(2, 50), entry(3, 20), entry(5, 30)}, nil)
	for slowest, want := range map[bool]string{false: "b:k\xff5 a:k\xff4 ", true: "a:k\xff1 b:k\xff2 "} {
		log, err := a.Slowlog(t.Context(), viewer(t, "~* &* +@all"), SlowlogOptions{Count: 2, Slowest: slowest})
		got := ""
		for _, c := range log.Commands {
			got += c.Node + ":" + c.Args[1] + " "
		}
		if err != nil || got != want || log.Total != 5 {
			t.Errorf("with slowest=%v: %q of %d, %v; want %q of 5", slowest, got, log.Total, err, want)
		}
		const missing = "[{down down is down} {joining joining is starting} {suspect suspect does not answer} {up up runs an older version}]"
		if got := fmt.Sprint(log.Missing); got != missing {
			t.Errorf("missing are %s", got)
		}
	}
}

// The slow log has the names and the values of all users.
func TestSlowlogShowsOnlyReadableArguments(t *testing.T) {
	const app = "~app:* %W~inbox:* &news +@all"
	for _, c := range []struct {
		rules, command string
		database       int
		omits, shown   bool
	}{
		{rules: app, command: "SET app:1 v", shown: true},
		{rules: app, command: "HSET app:1 f v ...", omits: true, shown: true},
		{rules: app, command: "PUBLISH news v", shown: true},
		{rules: app, command: "SET other v"},
		{rules: app, command: "SET inbox:1 v"},
		{rules: app, command: "MGET app:1 other"},
		{rules: app, command: "MGET app:1 app:2", omits: true},
		{rules: app, command: "GET app:" + strings.Repeat("k", ShownBytes)},
		{rules: app, command: "EVAL script 1 app:1 other"},
		{rules: app, command: "SORT app:1 BY other:*"},
		{rules: app, command: "XREAD STREAMS app:1 other 0 0"},
		{rules: app, command: "KEYS other*"},
		{rules: app, command: "PUBLISH other v"},
		{rules: app, command: "SUBSCRIBE other"},
		{rules: app, command: "NEWER.COMMAND app:1"},
		{rules: "~* +@all", command: "EVAL script 0 other", shown: true},
		{rules: "~* +@all", command: "PUBSUB NUMSUB other"},
		{rules: "~* db=1 +@all", command: "GET k", database: 1, shown: true},
		{rules: "~* db=1 +@all", command: "GET k", database: 2},
		{rules: "~* +quord.slowlog", command: "SET other v"},
		{rules: "~* +quord.slowlog (~app:* +@read)", command: "SET other v"},
		{rules: "~* +quord.slowlog (~app:* +@read)", command: "SET app:1 v", shown: true},
		{rules: "~* +get", command: "SET other v", shown: true},
		{rules: "~* +get", command: "HSET other f v"},
		{rules: "~* +get", command: "RESTORE other 0 v"},
		{rules: "~* +get", command: "EVAL script 0 other"},
		{rules: "~* +@read", command: "EVAL script 0 other", shown: true},
		{rules: "~* +@read", command: "ACL SETUSER other on"},
		{rules: "~* +@all", command: "ACL SETUSER other on", shown: true},
		{rules: "~app:* +@read", command: "RPUSH other v"},
		{rules: "&* +@read", command: "PUBLISH other v"},
		{rules: "&* +ssubscribe", command: "SPUBLISH other v", shown: true},
		{rules: "~* db=0 +@all", command: "GET k", database: AnyDatabase},
	} {
		s := Slow{Args: words(c.command), Database: c.database, Omits: c.omits}
		got := viewer(t, c.rules).visibleArgs(&s)
		if c.shown != (len(got) == len(s.Args)) || !c.shown && bytes.Contains(bytes.Join(got, nil), []byte("other")) {
			t.Errorf("%+v: the user sees %q", c, got)
		}
	}
}

// A rule that forbids the command of one node also forbids the report.
func TestReportsNeedTheRightsOfOneNode(t *testing.T) {
	var n network
	a := n.add(t, "a", nil, nil)
	for line, rules := range map[string]string{"QUORD.SLOWLOG": "+@all -slowlog", "QUORD.CLIENTS": "+@all -client|list"} {
		if _, err := a.Execute(t.Context(), viewer(t, rules), words(line)); !errors.As(err, new(Denied)) || n.asked > 0 {
			t.Errorf("%s with %s: %v", line, rules, err)
		}
	}
	for _, line := range []string{"QUORD.SLOWLOG COUNT", "QUORD.SLOWLOG COUNT 0", "QUORD.CLIENTS COUNT 1001", "QUORD.CLIENTS SLOWEST"} {
		if _, err := a.Execute(t.Context(), viewer(t, "+@all"), words(line)); err == nil {
			t.Errorf("%s is accepted", line)
		}
	}
}

// SLOWLOG GET shows all arguments, so a user must get the report without it.
func TestSlowlogNeedsNoRightThatShowsEverything(t *testing.T) {
	a := new(network).add(t, "a", []Slow{{Args: words("SET b:secret v")}}, nil)
	for rules, allowed := range map[string]bool{"+quord.slowlog +slowlog|len": true, "+slowlog|get": true, "+slowlog|len": false, "+quord.slowlog": false} {
		log, err := a.Slowlog(t.Context(), viewer(t, "~a:* +@read "+rules), SlowlogOptions{Count: 1})
		if allowed != (err == nil) || allowed && !log.Commands[0].Hidden {
			t.Errorf("a user with %s gets %+v, %v", rules, log, err)
		}
	}
}

// A node that restarts must get the changes back, also if nobody answers at first. Otherwise a rolling restart loses them.
func TestARestartedNodeCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := network{others: map[string][]byte{"joining": []byte("*0\r\n")}}
		n.add(t, "a", nil, nil).Changes.CatchUp(t.Context()) // ends although it is alone
		old := new(network).add(t, "b", nil, nil)
		old.Changes.Note(Change{Command: "flushall"})
		a, tries := n.nodes["a"], 0
		ask := a.cfg.Ask
		a.cfg.Ask = func(question []byte, within time.Duration) map[string][]byte {
			if tries++; tries == 3 {
				n.nodes["b"] = old
			}
			return ask(question, within)
		}
		a.Changes.CatchUp(t.Context())
		if list := a.Changes.List(viewer(t, "+@all")); len(list) != 1 || tries != 3 {
			t.Errorf("after %d questions the node has %+v", tries, list)
		}
		time.Sleep(2 * spreadPause) // virtual time, in which spread ends
	})
}

// An operator sees what a user takes of the whole cluster. The names of idle users need the right to list them.
func TestUsersAreSummedAcrossNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n network
		a := n.add(t, "a", nil, nil)
		n.add(t, "b", nil, nil)
		shop := admin.UserLoad{
			Name: "shop", Limits: admin.UserLimits{MaxClients: 9}, Connections: 4, CommandsPerSecond: 2000, WorkMicrosPerSecond: 2000, HeldMicrosPerSecond: 2e6,
		}
		for rules, want := range map[string][]admin.UserLoad{"+@all": {shop, {Name: "idle"}}, "+@all -acl": {shop}} {
			if all, err := a.Clients(t.Context(), viewer(t, rules), 2); err != nil || !slices.Equal(all.Users, want) {
				t.Errorf("%s: %+v, %v", rules, all.Users, err)
			}
		}
	})
}

// A program's pool is spread over the nodes, and shows as one row.
func TestClientsAreGroupedAcrossNodes(t *testing.T) {
	var n network
	web := func(port int, commands int64) admin.Connection {
		return admin.Connection{Addr: fmt.Sprint("10.0.0.1:", port), User: "web", Commands: commands, Blocked: port == 1}
	}
	a := n.add(t, "a", nil, []admin.Connection{{Addr: "10.0.0.2:1", Name: strings.Repeat("n", 1<<20), Commands: 7}, web(1, 1)})
	n.add(t, "b", nil, []admin.Connection{web(2, 9), web(3, 2)})
	all, err := a.Clients(t.Context(), viewer(t, "+@all"), 2)
	if err != nil || all.Total != 4 || len(all.Groups) != 2 || len(all.Connections) != 2 {
		t.Fatalf("%+v, %v", all, err)
	}
	if want := (admin.ClientGroup{Host: "10.0.0.1", User: "web", Connections: 3, Blocked: 1, Commands: 12}); all.Groups[0] != want {
		t.Errorf("the largest group is %+v, want %+v", all.Groups[0], want)
	}
	if c := all.Connections; c[0].Node != "b" || c[0].Commands != 9 || c[1].Node != "a" || len(c[1].Name) > 2*maxName {
		t.Errorf("the busiest connections are %.500v", c)
	}
}

// A test suite that flushes all the time must neither push other changes out, nor flood the nodes.
func TestChangesReachAllNodesWithinBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n network
		a, b, all := n.add(t, "a", nil, nil), n.add(t, "b", nil, nil), viewer(t, "~* &* +@all")
		a.Changes.Note(Change{Command: "acl|setuser", Args: "app ~app:*", User: "root", Addr: "h:1"})
		synctest.Wait()
		for port := range 1000 {
			a.Changes.Note(Change{Command: "flushdb", User: "tests", Addr: fmt.Sprint("h:", port)})
		}
		time.Sleep(3 * spreadPause) // virtual time
		synctest.Wait()
		if list := b.Changes.List(all); len(list) != 2 || list[1].Count != 1000 || list[1].Addr != "h:999" || list[1].Node != "a" || n.asked != 2 {
			t.Errorf("after %d questions the other node has %+v", n.asked, list)
		}

		delete(n.nodes, "a")
		late := n.add(t, "late", nil, nil)
		late.Changes.Fetch()
		if got, want := late.Changes.List(all), b.Changes.List(all); !slices.Equal(got, want) {
			t.Errorf("a node that was down has %+v, want %+v", got, want)
		}
		for rules, want := range map[string]string{"+quord.status": "", "~app:* +@all": "rooth:1", "~* +acl|list": "app ~app:*"} {
			if c := late.Changes.List(viewer(t, rules))[0]; c.User+c.Addr+c.Args != want {
				t.Errorf("a user with %s sees %+v", rules, c)
			}
		}

		for i := range 2 * maxChanges {
			b.Changes.Note(Change{Command: "config|set", Args: fmt.Sprint(i, strings.Repeat(" x", maxChangeArgs))})
		}
		time.Sleep(3 * spreadPause)
		if list := late.Changes.List(all); len(list) != maxChanges || !strings.HasPrefix(list[maxChanges-1].Args, "99 ") || len(list[0].Args) > 2*maxChangeArgs {
			t.Errorf("a node keeps %d changes: %.200v", len(list), list)
		}
	})
}

// A node must survive any question of another version.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{`{"slowlog":{"count":-1}}`, `{"slowlog":{"count":3}}`, `{"clients":1}`, `{"changes":{"given":[{"id":"x"}],"known":{}}}`, `{"newer":1}`, `*0`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, question []byte) {
		r := new(network).add(t, "a", []Slow{{Args: words("GET k")}}, []admin.Connection{{}})
		if text := r.Answer(question); !bytes.HasPrefix(text, []byte("{")) {
			t.Errorf("the answer is %q", text)
		}
	})
}

// A client with few commands and most of the bytes comes first among the costliest, also if it is beyond the rows of the other lists.
func TestClientsRankByTheirCost(t *testing.T) {
	var n network
	all := []admin.Connection{{Name: "large", Commands: 1, Load: admin.Load{BytesPerSecond: 1 << 30}}, {Name: "idle", Commands: 9000}}
	for i := range 2 * leastGroups {
		all = append(all, admin.Connection{Name: fmt.Sprint(i), Commands: 1000, Load: admin.Load{CommandsPerSecond: 1000}})
	}
	r := n.add(t, "a", nil, nil)
	n.add(t, "b", nil, all)
	got, err := r.Clients(t.Context(), viewer(t, "~* +@all"), 1)
	if err != nil || len(got.Costliest) != 1 || got.Costliest[0].Name != "large" || got.CostliestConnections[0].Name != "large" ||
		got.Groups[0].Name != "idle" || got.Connections[0].Name != "idle" {
		t.Errorf("%+v, %v", got, err)
	}
}

// A program that connects for each request is as costly as one that keeps its connection, also among many other names.
func TestClosedConnectionsKeepTheirLoad(t *testing.T) {
	began := time.Unix(100, 0)
	now := began
	r := New(Config{
		Now: func() time.Time { return now }, Ring: func(context.Context) (admin.Ring, error) { return admin.Ring{}, nil },
		Ask: func([]byte, time.Duration) map[string][]byte { return nil }, Connections: func() []admin.Connection { return nil },
		Users: func() []User { return nil },
	})
	check := func(after time.Duration, want ...admin.ClientGroup) {
		t.Helper()
		now = began.Add(after)
		got, err := r.Clients(t.Context(), viewer(t, "+@all"), 2)
		if err != nil || !slices.Equal(got.Costliest, want) || len(got.Groups)+got.Total > 0 {
			t.Errorf("after %v the clients are %+v, want the costliest %+v: %v", after, got, want, err)
		}
	}
	group := func(name string, commands, work int64) admin.ClientGroup {
		return admin.ClientGroup{Host: "10.0.0.1", Name: name, Load: admin.Load{CommandsPerSecond: commands, WorkMicrosPerSecond: work}}
	}
	for port := range 100 {
		r.Loads.AddClosed(&admin.Connection{Addr: fmt.Sprint("10.0.0.1:", port), Name: "php"}, [2]Counts{1: {Commands: 1, Work: 20 * time.Millisecond}})
	}
	for i := range maxClosedGroups - 1 + 1000 {
		r.Loads.AddClosed(&admin.Connection{Addr: "10.0.0.1:1", Name: fmt.Sprint(i)}, [2]Counts{1: {Commands: 1}})
	}
	for i := range 3 * maxClosedGroups {
		r.Loads.AddClosed(&admin.Connection{Addr: fmt.Sprint(i)}, [2]Counts{1: {Bytes: 1}})
	}
	if n := len(r.Loads.periods[1].closed); n > 2*maxClosedGroups+1 {
		t.Errorf("a period has %d groups", n)
	}
	check(10*time.Second, group("php", 10, 200_000), group("", 100, 0))
	r.Loads.BeginPeriod(now)
	check(20*time.Second, group("php", 5, 100_000), group("", 50, 0))
	r.Loads.BeginPeriod(now)
	check(21 * time.Second)
}

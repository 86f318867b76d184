package feed_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/sim/mirror"
	"github.com/quorddb/quord/internal/storage/kv"
)

// commands returns all new changes.
func (s *source) commands(pattern []byte) (all []history.Command) {
	s.t.Helper()
	for {
		reply, err := s.read(pattern)
		if must(s.t, err); len(reply.Transactions) == 0 {
			return all
		}
		for _, tx := range reply.Transactions {
			all = append(all, tx.Commands...)
		}
	}
}

// removals describes the new DELs, such as "k expired v".
func (s *source) removals(pattern []byte) string {
	s.t.Helper()
	var all []string
	for _, c := range s.commands(pattern) {
		text := strings.TrimSpace(fmt.Sprintf("%s %v", c.Args[len(c.Args)-1], c.Cause))
		if c.Value != nil {
			text += fmt.Sprintf(" %q", c.Value)
		}
		if string(c.Args[0]) == "DEL" {
			all = append(all, text)
		}
	}
	return strings.Join(all, "; ")
}

func (s *source) sweep(keys ...string) statemachine.Result {
	var list request.Command
	for _, key := range keys {
		list.Args = append(list.Args, []byte(key))
	}
	r, err := s.Apply(statemachine.Expiry, s.now, list)
	must(s.t, err)
	return r
}

func (s *source) evict(key string) {
	s.apply(statemachine.Eviction, statemachine.EvictionCommands(statemachine.KeyList{{Args: [][]byte{[]byte(key)}}}, s.Index)...)
}

// Each expiry appears once with its value, whoever finds it. Nothing else is taken for one.
func TestWhyAKeyHasGone(t *testing.T) {
	longest, expired := strings.Repeat("v", history.MaxValue), `k expired "v"`
	for _, c := range []struct{ before, after, want string }{ // 10 ms lie between the two, and the leader's search follows
		{"set k v px 5", "", expired},
		{"set k v px 5; setrange k 0 " + longest, "", fmt.Sprintf("k expired %q", longest)},
		{"set k v" + longest + " px 5", "", "k expired"},
		{"setbit k 1000000 1; pexpire k 5", "", "k expired"},
		{"eval redis.call('set','k','','px',5) 0", "", `k expired ""`},
		{"rpush k v; pexpire k 5", "", "k expired"},
		{"set k v px 50", "set k w pxat 1", "k"},
		{"set k v px 5", "set k w", expired},
		{"set k v px 5", "set k w nx", expired},
		{"set k v px 5", "set k w xx", expired},
		{"set k v px 5", "mset k w k x", expired},
		{"set k v px 5", "set k " + strings.Repeat("w", 100_000), expired},
		{"set k v px 5", "incr k", expired},
		{"set k v px 5", "hset k f w", expired},
		{"set k v px 5", "persist k", expired},
		{"set k v px 5", "del k", expired},
		{"set k v px 5", "getdel k", expired},
		{"set k v px 5", "rename k other", expired},
		{"set k v px 5; set other w", "rename other k", expired + "; other"},
		{"set k v px 5; set other w", "copy other k", expired},
		{"set k v px 5", "sunionstore k absent", expired},
		{"set k v px 5", "eval redis.call('set','k','w');redis.call('del','k') 0", expired + "; k"},
		{"set k v px 5", "evict", expired},
		{"set k v px 50", "evict", "k evicted"},
		{"set k v px 50", "del k", "k"},
		{"set k v px 50", "pexpire k 0", "k"},
		{"set k v px 50", "set k w", ""},
		{"set k v px 5; pexpire k 50", "", ""}, // its entry in the index is early
		{"set k v px 5; set k w px 8", "", `k expired "w"`},
		{"hset k f v; hpexpire k 5 fields 1 f", "", "k"},
	} {
		s := newSource(t, slot.All)
		for text := range strings.SplitSeq(c.before, "; ") {
			s.do(text)
		}
		switch s.now += 10; c.after {
		case "":
		case "evict":
			s.evict("k")
		default:
			s.do(c.after)
		}
		s.sweep("k")
		if got := s.removals(nil); got != c.want {
			t.Errorf("%.60s, and later %.60q: %.100s, want %.100s", c.before, c.after, got, c.want)
		}
	}
}

// A script that is undone has not removed the key, so the expiry comes later, and once.
func TestAnUndoneWriteFindsNoExpiry(t *testing.T) {
	s := newSource(t, slot.All)
	s.do("set k v px 5")
	s.now += 10
	s.Index++
	_, err := s.Applier.Apply(s.Index, &statemachine.Entry{
		Kind: statemachine.Write, ID: statemachine.RequestID{Boot: 2, Number: 1, Low: 1}, Time: s.now, MaxValue: 1 << 20, ScriptLimit: 10,
		Commands: []request.Command{line("eval redis.call('set','k','w');while(1)do(function()end)();end 0")},
	}, true)
	must(t, errors.Join(err, s.Flush()))
	if got := s.removals(nil); got != "" {
		t.Errorf("the script has left %s", got)
	}
	if s.sweep("k"); s.removals(nil) != `k expired "v"` {
		t.Error("the expiry is missing")
	}
}

// The move of an early entry in the expiry index is no change. The key expires later, and a pattern keeps its cause.
func TestAPostponedExpiry(t *testing.T) {
	s := newSource(t, slot.All)
	s.do("set other v px 50")
	s.do("set k v px 5")
	s.do("pexpire k 50")
	s.commands(nil)
	s.now += 10
	size := s.State.History().Size()
	if s.sweep("k"); s.State.History().Size() != size {
		t.Errorf("the move is recorded as %+v", s.commands(nil))
	}
	s.now += 40
	s.sweep("other", "k")
	if got := s.removals([]byte("k")); got != `k expired "v"` {
		t.Errorf("the expiry appears as %s", got)
	}
}

// A reader learns that it will never get the expiry of a damaged key.
func TestADamagedKeyHasItsOwnCause(t *testing.T) {
	s := newSource(t, slot.All)
	s.do("set k v px 5")
	key := record.AppendKey(nil, 0, s.State.Layout().Slot(0, []byte("k")), []byte("k"))
	_, err := s.Store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: key, Value: []byte("damaged")}}}, false)
	must(t, err)
	s.now += 10
	s.sweep("k")
	if got := s.removals(nil); got != "k damaged" {
		t.Errorf("the removal appears as %s", got)
	}
}

// Replicas of two versions must store the same records until the raise.
func TestNoCausesBeforeTheirFormat(t *testing.T) {
	s := &source{Tablet: mirror.New(slot.All), t: t, now: start, cursor: history.Cursor{History: 7, Tablets: []history.Position{{Index: 1}}}}
	s.State = statemachine.NewState(slot.All, 1)
	s.State.RaiseFormat(format.CausesOfRemovals.Since - 1)
	s.keep(backlog.Settings{ID: 7, Millis: 1 << 50, Bytes: backlog.MaxBytes})
	for _, key := range []string{"a", "b", "c"} {
		s.do("set " + key + " v px 5")
	}
	s.now += 10
	s.sweep("a")
	s.do("set b w")
	s.evict("b")
	s.apply(statemachine.SetFormat, statemachine.FormatCommands(format.CausesOfRemovals.Since)...)
	s.sweep("c")
	if got := s.removals(nil); got != `a; b; b; c expired "v"` {
		t.Errorf("the removals are %s", got)
	}
}

// expiring stores n strings of the longest length with a value, and lets them expire.
func (s *source) expiring(n int) (keys []string) {
	var sets []request.Command
	for i := range n {
		keys = append(keys, fmt.Sprint(i))
		sets = append(sets, request.NewCommand([]byte("psetex"), []byte(keys[i]), []byte("5"), make([]byte, history.MaxValue)))
	}
	for some := range slices.Chunk(sets, 1000) {
		s.apply(statemachine.Write, some...)
	}
	s.cursor.Tablets[0].Index, s.now = s.Index, s.now+10
	return keys
}

func countValues(all []history.Command) (expired, values int) {
	for _, c := range all {
		if c.Cause == history.Expired {
			expired++
		}
		if c.Value != nil {
			values++
		}
	}
	return expired, values
}

// However many keys expire at once, all have their values.
func TestManyExpiriesTakeSeveralEntries(t *testing.T) {
	short.Skip(t, short.Size)
	s := newSource(t, slot.All)
	keys := s.expiring(17_000)
	for more := true; more; {
		more = s.sweep(keys...).MoreExpired
	}
	if expired, values := countValues(s.commands(nil)); expired != len(keys) || values != len(keys) {
		t.Errorf("%d keys appear as expired, %d with their values", expired, values)
	}
}

// The values that one write finds make no gap, although they exceed its memory. Beyond their own bound, only the causes are left.
func TestValuesMakeNoGap(t *testing.T) {
	short.Skip(t, short.Size)
	s := newSource(t, slot.All)
	keys := s.expiring(17_000)
	s.Memory = 32 << 20
	tx := eval.Transaction{Commands: []eval.Command{line("mset " + strings.Join(keys, " v ") + " v"), line("bf.reserve big 0.01 700000")}}
	tx.Commands = append(tx.Commands, slices.Repeat([]eval.Command{line("copy big copied replace")}, 30)...) // 28 MiB of commands
	if reply := s.apply(statemachine.Write, request.NewCommand(tx.Encode(true)...))[0]; reply[0] != '*' {
		t.Fatalf("the transaction fails: %.200q", reply)
	}
	if expired, values := countValues(s.commands(nil)); expired != len(keys) || values < 16_000 || values > 16<<10 {
		t.Errorf("%d keys appear as expired, %d with their values", expired, values)
	}
}

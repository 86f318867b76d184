package statemachine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// timedSource is a Source of strings and one hash, each in a tablet with a time of its own.
type timedSource struct {
	Source
	keys map[string]timedKey
}

type timedKey struct{ tabletTime, expireAt int64 }

func (s timedSource) record(name string) *record.Record {
	if name == "hash" || name == "late" { // only its field expires
		v := &memview.View{Max: 100, Time: 1}
		c := words("HSETEX", name, "PXAT", fmt.Sprint(s.keys[name].expireAt), "FIELDS", "1", "f", "v")
		command.Evaluate(v, c.Spec, c.Args, nil)
		r, _ := v.Get([]byte(name))
		r.Version = 1
		return &r
	}
	return &record.Record{Kind: record.String, Version: 1, ExpireAt: s.keys[name].expireAt, Value: []byte("1")}
}

func (s timedSource) Use(k txn.Key) int64 { return s.keys[k.Name].tabletTime }
func (timedSource) Guesses() int          { return 0 }
func (timedSource) UseAll()               {}

func (s timedSource) TimeOf(at uint16) int64 {
	for name, k := range s.keys {
		if slot.Of([]byte(name)) == at {
			return k.tabletTime
		}
	}
	return 0
}

func (s timedSource) Record(k txn.Key, _ bool) (*record.Record, bool) {
	if r := s.record(k.Name); !r.Expired(s.Use(k)) {
		return r, false
	}
	return nil, false
}

func (s timedSource) List(_ uint8, _ []byte, _ txn.Range, fn func(name string, value []byte) bool) {
	listing := map[string][]byte{}
	for name := range s.keys {
		listing[string(record.AppendKey(nil, 0, slot.Of([]byte(name)), []byte(name))[1:])] = s.record(name).Append(nil, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(listing)) {
		fn(name, listing[name])
	}
}

// The times of tablets differ. All commands of a transaction must agree whether a key exists in its last milliseconds.
func TestAKeyExpiresByTheTimeOfItsTablet(t *testing.T) {
	source := timedSource{keys: map[string]timedKey{"first": {1000, 0}, "behind": {997, 999}, "ahead": {1003, 1002}, "hash": {997, 999}, "late": {1003, 1002}}}
	for calls, want := range map[string]string{
		"r('exists', 'behind'), r('pttl', 'behind')":                         ":1 :2",
		"r('pttl', 'behind'), r('ttl', 'behind')":                            ":2 :0",
		"r('incr', 'first'), r('incr', 'behind'), r('incr', 'behind')":       ":2 :2 :3",
		"r('time')[2], r('exists', 'behind'), r('time')[2]":                  "$6 997000 :1 $6 997000",
		"r('hpttl', 'hash', 'fields', 1, 'f')[1], r('hexists', 'hash', 'f')": ":2 :1",
		"r('hexists', 'late', 'f'), #r('hkeys', 'late')":                     ":0 :0",
		"r('exists', 'ahead'), r('pttl', 'ahead')":                           ":0 :-2",
		"#r('keys', 'behind'), #r('keys', 'ahead')":                          ":1 :0",
		"r('pexpire', 'ahead', 5), r('pexpire', 'first', 5), r('time')[1]":   ":0 :1 $1 1",
	} {
		d := NewDraft(DraftConfig{Source: source, Store: emptyStore{}, Slots: slot.All, Format: format.Newest, MaxValue: 100})
		c := words("EVAL", "local r = redis.call return {"+calls+"}", "0")
		reply, _ := d.Evaluate(&c, Circumstances{Time: 1000})
		if got := strings.Join(strings.Fields(string(reply))[1:], " "); got != want {
			t.Errorf("%s: %q, want %q", calls, got, want)
		}
	}
}

// An expiry that a transaction sets does not end within it, whichever tablet is ahead, and whether or not the key has expired parts.
func TestTimeStandsStillInATransaction(t *testing.T) {
	const set, increment = "HSETEX hash PX 3 FIELDS 1 n 10; ", "; HINCRBY hash n 1; HPTTL hash FIELDS 1 n"
	for lines, want := range map[string]string{
		"HSETEX hash PX 3 FIELDS 1 n 10" + increment:                             ":1 :11 *1 :3",
		"HSET hash n 10; HPEXPIRE hash 3 FIELDS 1 n" + increment:                 ":1 *1 :1 :11 *1 :3",
		"HSET hash n 10; HGETEX hash PX 3 FIELDS 1 n" + increment:                ":1 *1 $2 10 :11 *1 :3",
		"DEL hash; HSETEX hash PX 3 FIELDS 1 n 10" + increment:                   ":1 :1 :11 *1 :3",
		set + "RENAME hash key; HINCRBY key n 1; HPTTL key FIELDS 1 n":           ":1 +OK :11 *1 :3",
		set + "COPY hash key REPLACE; HINCRBY key n 1; HPTTL key FIELDS 1 n":     ":1 :1 :11 *1 :3",
		set + "RENAME hash key; RENAME key hash" + increment:                     ":1 +OK +OK :11 *1 :3",
		set + "MOVE hash 1; SWAPDB 0 1" + increment:                              ":1 :1 +OK :11 *1 :3",
		"HGET hash n; SET key 10 PX 3; INCR key; PTTL key":                       "_ +OK :11 :3",
		"HSET hash n 10; PEXPIRE hash 3; HINCRBY hash n 1; PTTL hash; TYPE hash": ":1 :1 :11 :3 +hash",
	} {
		for _, tablet := range []timedKey{{1000, 2000}, {1009, 2000}, {1009, 1005}, {991, 2000}, {991, 995}, {991, 980}} {
			for _, other := range []int64{991, 1000, 1009} {
				source := emptyNewPlaces{timedSource{keys: map[string]timedKey{"hash": tablet, "key": {other, 0}}}}
				if got := execAt(1000, source, lines); got != want {
					t.Errorf("%s, in the tablet %+v, with key at %d: %q, want %q", lines, tablet, other, got, want)
				}
			}
		}
	}
}

// execAt returns the words of the replies to a transaction.
func execAt(now int64, source Source, lines string) string {
	d := NewDraft(DraftConfig{Source: source, Store: emptyStore{}, Slots: slot.All, Format: format.Newest, MaxValue: 100})
	var exec eval.Transaction
	for line := range strings.SplitSeq(lines, "; ") {
		exec.Commands = append(exec.Commands, words(strings.Fields(line)...))
	}
	c := request.NewCommand(exec.Encode(true)...)
	reply, _ := d.Evaluate(&c, Circumstances{Time: now})
	return strings.Join(strings.Fields(string(reply))[1:], " ")
}

// A tablet has just given a field 100 seconds. A transaction sees no more, whichever tablet is ahead.
func TestTheTTLOfAFieldDoesNotGrow(t *testing.T) {
	for _, now := range []int64{991, 1000, 1009} {
		source := timedSource{keys: map[string]timedKey{"hash": {now, now + 100_000}, "key": {1000, 0}}}
		for _, lines := range []string{"GET key", "HSET hash n 1", "RENAME hash key; RENAME key hash"} {
			if got := execAt(1000, source, lines+"; HTTL hash FIELDS 1 f; HPTTL hash FIELDS 1 f"); !strings.HasSuffix(got, " *1 :100 *1 :100000") {
				t.Errorf("%s, in a tablet at %d: %q", lines, now, got)
			}
		}
	}
}

// A script that is undone leaves each hash the time that it had before.
func TestAnUndoKeepsTheTimesOfHashes(t *testing.T) {
	const greedy = "return(string.rep('x',2^30)) 0; "
	source := timedSource{keys: map[string]timedKey{"hash": {991, 2000}, "late": {1009, 1005}, "key": {1009, 0}}}
	for lines, want := range map[string]string{
		"HSETEX hash PX 3 FIELDS 1 n 10; RENAME hash key; EVAL " + greedy + "HPTTL key FIELDS 1 n": " *1 :3",
		"EVAL redis.call('rename','hash','late')" + greedy + "HPTTL late FIELDS 1 f":               " *1 :-2",
	} {
		if got := execAt(1000, source, lines); !strings.Contains(got, "it has changed nothing") || !strings.HasSuffix(got, want) {
			t.Errorf("%s: %q, want %q at the end", lines, got, want)
		}
	}
}

// emptyNewPlaces is a timedSource during a move that has not reached its keys. The new places have the time 997.
type emptyNewPlaces struct{ timedSource }

func (s emptyNewPlaces) Use(k txn.Key) int64 {
	if k.New || k.Database != 0 {
		return 997
	}
	return s.timedSource.Use(k)
}

func (s emptyNewPlaces) Record(k txn.Key, needsValue bool) (*record.Record, bool) {
	if k.New || k.Database != 0 {
		return nil, false
	}
	return s.timedSource.Record(k, needsValue)
}

// A field that has expired in its tablet stays so in one whose time is behind. A live one keeps its expiry. Format 2 stays as it was.
func TestAnExpiredFieldDoesNotReturn(t *testing.T) {
	moving, _ := (*slot.Layout)(nil).Move([]slot.Keyspace{{Prefix: "ha"}}, nil)
	for _, c := range []struct {
		layout   *slot.Layout
		command  string
		database uint8
		key      string
	}{
		{nil, "RENAME hash behind", 0, "behind"},
		{nil, "COPY hash behind REPLACE", 0, "behind"},
		{nil, "MOVE hash 1", 1, "hash"},
		{moving, "_move hash", 0, "hash"},
	} {
		left := func(f format.Number, expireAt int64) string {
			source := emptyNewPlaces{timedSource{keys: map[string]timedKey{"hash": {1003, expireAt}, "behind": {997, 0}}}}
			d := NewDraft(DraftConfig{Source: source, Store: emptyStore{}, Slots: slot.All, Layout: c.layout, Format: f, MaxValue: 100})
			first, second := words(strings.Fields(c.command)...), words("HPEXPIRETIME", c.key, "FIELDS", "1", "f")
			second.Database = c.database
			if reply, _ := d.Evaluate(&first, Circumstances{Time: 1003}); reply[0] == '-' {
				t.Fatalf("%s: %s", c.command, reply)
			}
			reply, _ := d.Evaluate(&second, Circumstances{Time: 997})
			return strings.Fields(string(reply))[1]
		}
		if expired, live := left(format.Newest, 1002), left(format.Newest, 1004); expired != ":-2" || live != ":1004" {
			t.Errorf("%s: an expired field has the expiry %s, and a live one %s", c.command, expired, live)
		}
		if c.layout == nil && left(format.Transactions.Since, 1002) != ":1002" {
			t.Errorf("%s has changed in format 2", c.command)
		}
	}
}

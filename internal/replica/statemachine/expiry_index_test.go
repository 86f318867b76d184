package statemachine

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"pgregory.net/rapid"
)

// at applies a command at a time, and returns its reply.
func (p *part) at(now int64, command string) string {
	c := words(strings.Fields(command)...)
	return string(p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index}, Time: now, Commands: []request.Command{c}}).Replies[0])
}

// records returns all records by their stored keys, and fails unless each one that expires has exactly its entry in the index.
func (p *part) records(t rapid.TB) map[string]record.Record {
	p.flush()
	all, want, got := map[string]record.Record{}, []string{}, []string{}
	err := p.store.Scan([]byte{byte(record.Head)}, []byte{byte(record.Deletion)}, func(k, v []byte) bool {
		switch area, db, _ := record.AreaOf(k); area {
		case record.Expiry:
			got = append(got, string(k))
		case record.Head:
			r, err := record.Decode(k, bytes.Clone(v))
			if err != nil || r.IndexedAt() > r.DueAt() {
				t.Fatalf("%q is due at %d, and has its entry at %d; %v", k, r.DueAt(), r.IndexedAt(), err)
			}
			if r.Indexed != 0 && r.Size() > maxEarlyBytes {
				t.Fatalf("%q has %d bytes, which the move of its early entry would write again", k, r.Size())
			}
			if s, _, key, _ := record.ParseKey(k); r.DueAt() != 0 {
				want = append(want, string(record.AppendExpiry(nil, db, s, r.IndexedAt(), key)))
			}
			all[string(k)] = r
		}
		return true
	})
	if slices.Sort(want); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the index of expiries has %q, and the records name %q; %v", got, want, err)
	}
	return all
}

// No key outlives its expiry, expires early or stays on disk. A tablet of format 6, with its exact index, has the same replies, keys
// and sizes.
func TestPostponedExpiriesChangeNothing(t *testing.T) {
	short.AllCases(t)
	forms := []string{
		"SET KEY v PX LIFE", "SET KEY w KEEPTTL", "SET KEY v", "PEXPIRE KEY LIFE", "PEXPIRE KEY LIFE", "GETEX KEY PX LIFE", "PERSIST KEY",
		"DEL KEY", "RENAME KEY OTHER", "COPY KEY OTHER REPLACE", "MOVE KEY 1", "_swap 0 1", "HSET KEY OTHER v", "APPEND KEY x",
		"HSETEX KEY PX LIFE FIELDS 1 OTHER v", "HPEXPIRE KEY LIFE FIELDS 1 OTHER", "PTTL KEY", "APPEND KEY " + strings.Repeat("x", maxEarlyBytes*2/3),
	}
	early := 0
	rapid.Check(t, func(t *rapid.T) {
		lazy, exact, now := newPart(t), newPart(t), int64(someTime)
		exact.state.raised, lazy.state.raised = format.PostponedExpiries.Since-1, format.PostponedExpiries.Since-1
		raisedAt := rapid.IntRange(0, 10).Draw(t, "raised at")
		key := rapid.SampledFrom([]string{"a", "b", "{a}c"})
		compare := func() {
			got, want := lazy.records(t), exact.records(t)
			for _, r := range got {
				early += int(one(r.Indexed != 0))
			}
			same := func(a, b record.Record) bool {
				return a.Kind == b.Kind && a.ExpireAt == b.ExpireAt && bytes.Equal(a.Value, b.Value)
			}
			if !maps.EqualFunc(got, want, same) || lazy.state.Sizes != exact.state.Sizes {
				t.Fatalf("the records are %+v, want %+v; the sizes %v, want %v", got, want, lazy.state.Sizes, exact.state.Sizes)
			}
		}
		for step := range rapid.IntRange(1, 80).Draw(t, "steps") {
			if step == raisedAt {
				lazy.state.raised = format.PostponedExpiries.Since
			}
			now += int64(rapid.IntRange(0, 3).Draw(t, "passes"))
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				lazy.applier.Expiries().Forget() // a new leader
			case 1, 2:
				if got, want := lazy.sweep(t, now), exact.sweep(t, now); got != want {
					t.Fatalf("%d keys expire, want %d", got, want)
				}
			default:
				c := strings.NewReplacer("KEY", key.Draw(t, "key"), "OTHER", key.Draw(t, "other"), "LIFE", fmt.Sprint(rapid.IntRange(5, 30).Draw(t, "life"))).
					Replace(rapid.SampledFrom(forms).Draw(t, "form"))
				if got, want := lazy.at(now, c), exact.at(now, c); got != want {
					t.Fatalf("%s replies %q, want %q", c, got, want)
				}
			}
			compare()
		}
		lazy.sweep(t, now+100)
		for k, r := range lazy.records(t) {
			if r.DueAt() != 0 {
				t.Fatalf("%q stays after its expiry", k)
			}
		}
	})
	if early < 50 {
		t.Errorf("%d entries were early: the test checks too little", early)
	}
}

// A session that is renewed costs one record. The move of its entry fails no WATCH, wakes no client, and enters no history.
func TestTheMoveOfAnEarlyEntryIsNoChange(t *testing.T) {
	p := newPart(t)
	p.at(someTime, "SET k v PX 100")
	for i, renew := range []string{"SET k v PX 100", "PEXPIRE k 100", "GETEX k PX 100"} {
		p.flush()
		if p.at(someTime+int64(i)+1, renew); p.applier.PendingChanges() != 1 {
			t.Errorf("%s makes %d changes, want 1", renew, p.applier.PendingChanges())
		}
	}
	before, sizes := slices.Collect(maps.Values(p.records(t)))[0], p.state.Sizes
	p.prepare()
	if counted := p.count(); counted.Bytes.Total() != sizes.Bytes.Total()*counted.Keys.Total() {
		t.Errorf("a split counts %d bytes, and the tablet %d", counted.Bytes.Total(), sizes.Bytes.Total())
	}
	p.apply(Entry{Kind: SetHistory, Commands: []request.Command{request.NewCommand(backlog.Settings{ID: 1, Millis: 1 << 40, Bytes: backlog.MaxBytes}.Append(nil))}})
	p.flush()
	pairs := len(p.stored())
	p.applier.changed, p.applier.Notify = func(c Change) { t.Errorf("clients are told of a change of %q", c.Key) }, ^eval.EventClasses(0)
	r := p.apply(Entry{Kind: Expiry, Time: someTime + 100, Commands: KeyList{words("k")}})
	after := slices.Collect(maps.Values(p.records(t)))[0]
	if added := len(p.stored()) - pairs; added != 0 {
		t.Errorf("the move adds %d pairs, as a change in the history would", added)
	}
	if before.Indexed != someTime+100 || after.IndexedAt() != someTime+103 {
		t.Errorf("the entry moves from %d to %d ms, want from 100 to 103", before.Indexed-someTime, after.IndexedAt()-someTime)
	}
	if after.Version != before.Version || after.ChangeID() != before.ChangeID() || p.state.Sizes != sizes || r.Expired != 0 || len(r.Events) > 0 {
		t.Errorf("the move makes %+v of %+v, with the result %+v", after, before, r)
	}
}

// The moves of one entry of the log write no more than its commands could.
func TestTheMovesOfAnEntryAreBounded(t *testing.T) {
	p, keys, value := newPart(t), KeyList{}, strings.Repeat("v", maxEarlyBytes-100)
	for i := range 3 * maxEntryBytes / 2 / maxEarlyBytes {
		p.at(someTime, fmt.Sprint("SET k", i, " ", value, " PX 100"))
		p.at(someTime, fmt.Sprint("PEXPIRE k", i, " 1000"))
		keys.add(0, fmt.Append(nil, "k", i))
	}
	p.flush()
	r := p.apply(Entry{Kind: Expiry, Time: someTime + 100, Commands: keys})
	if n := p.applier.PendingBytes(); !r.MoreExpired || n < maxEntryBytes || n > maxEntryBytes+maxEntryBytes/8 {
		t.Errorf("the entry writes %d bytes, want about %d; it leaves the rest to the next one: %v", n, maxEntryBytes, r.MoreExpired)
	}
}

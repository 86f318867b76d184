package statemachine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
	"pgregory.net/rapid"
)

// Replicas of the last release look each record up again. With the record that stays open, a command must have the same reply, count the
// same work and use the same slots, or replicas would end an entry at different commands.
func TestAnOpenRecordChangesNoResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var views [2]*writeView
		for i := range views {
			tx := &Tx{store: memstore.New()}
			views[i] = NewData(slot.All).newWriteView(&ApplyContext{Tx: tx, Index: 1, Time: someTime, MaxValue: 1 << 20, Format: format.Newest})
		}
		open, closed := views[0], views[1]
		var c request.Command
		for i := range rapid.IntRange(10, 40).Draw(t, "commands") {
			if i == 0 || rapid.Bool().Draw(t, "other") {
				c = words(drawPagedWrite(t)...)
			}
			c.Database = rapid.SampledFrom([]uint8{0, 0, 0, 1}).Draw(t, "database")
			limit := rapid.SampledFrom([]int{maxCommandBytes, maxCommandBytes, 1, 3000}).Draw(t, "limit")
			closed.latest.valid = false
			var results [2]string
			for i, v := range views {
				v.m.Tx.maxCommand, v.slots = limit, usedSlots{}
				reply := v.evaluateAt(&c, someTime)
				results[i] = fmt.Sprintf("%.200q, work %d, slots %v, changes %x", reply, v.work, v.slots, v.m.Tx.checksum(0, 0))
			}
			if results[0] != results[1] || open.m.Tx.err != nil {
				t.Fatalf("the open record gives %s, want %s: %v", results[0], results[1], open.m.Tx.err)
			}
		}
	})
}

// A command that is refused must leave nothing in the record that the next one finds open.
func TestAnUndoneRecordIsNotOpen(t *testing.T) {
	p := newPart(t)
	p.applier.maxChanged = 1000
	replies := p.do(commandOf("set k a"), words("append", "k", strings.Repeat("b", 1000)), commandOf("append k c"))
	if !strings.Contains(string(replies[1]), "has no effect") || string(replies[2]) != ":2\r\n" {
		t.Errorf("the refused command is seen: %q", replies)
	}
}

// Replies of different clients share memory, and a session reuses that of its reply for a later one.
func TestRepliesDoNotOverlap(t *testing.T) {
	p := newPart(t)
	var commands []request.Command
	var want [][]byte
	for n := 1; n < 2*replyChunk; n += 13 {
		value := strings.Repeat(string(rune('a'+n%26)), n)
		commands = append(commands, words("set", "k", value), commandOf("getdel k"))
		want = append(want, []byte("+OK\r\n"), fmt.Appendf(nil, "$%d\r\n%s\r\n", n, value))
	}
	replies := p.do(commands...)
	p.do(commands[2:]...)
	for i, reply := range replies {
		if string(reply) != string(want[i]) {
			t.Fatalf("another reply has overwritten reply %d: %q", i, reply)
		}
		clear(reply[:cap(reply)])
	}
}

// The store forgets the deletion of a key that it was told is new. If the key was there before, its old value comes back.
func TestRepeatedSetsAreWrittenOnce(t *testing.T) {
	p := newPart(t)
	p.do(commandOf("set old 0"))
	p.flush()
	p.do(commandOf("incr old"), commandOf("incr old"), commandOf("incr new"), commandOf("incr new"), commandOf("incr new"))
	ops, err := p.applier.Flush(nil)
	var got []string
	for _, op := range ops {
		_, _, key, _ := record.ParseKey(op.Key)
		r, _ := record.Decode(op.Key, op.Value)
		got = append(got, fmt.Sprintf("%s=%s %v", key, r.Value, op.New))
	}
	if want := []string{"old=2 false", "new=3 true"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the changes are %q, want %q: %v", got, want, err)
	}
}

// toldStore counts the lookups of keys that the latest Prefetch has not named.
type toldStore struct {
	kv.Reader
	told       []string
	unexpected int
}

func (s *toldStore) Prefetch(keys [][]byte) {
	s.told = nil
	for _, key := range keys[:min(len(keys), kv.MaxPrefetch)] {
		s.told = append(s.told, string(key))
	}
}

func (s *toldStore) Get(key []byte) ([]byte, error) {
	if a, _, _ := record.AreaOf(key); a == record.Head && !slices.Contains(s.told, string(key)) {
		s.unexpected++
	}
	return s.Reader.Get(key)
}

// A prefetch of the wrong keys changes no result, so only this test notices that pipelines have become slow.
func TestKeysArePrefetched(t *testing.T) {
	p := newPart(t)
	p.do(commandOf("_swap 0 1"))
	p.flush()
	store := &toldStore{Reader: p.store}
	p.applier.tx.store = store
	var writes, reads []request.Command
	for i := range 100 {
		writes = append(writes, commandOf(fmt.Sprintf("incr a%d", i)), commandOf(fmt.Sprintf("mset b%d 1 c%[1]d 1 d%[1]d 1", i)), commandOf("set"))
		reads = append(reads, commandOf(fmt.Sprintf("get a%d", i)), commandOf(fmt.Sprintf("mget b%d c%[1]d", i)))
	}
	p.do(writes...)
	p.machine.Read(&ReadContext{State: store, Time: someTime, Databases: p.state.Databases}, reads, nil)
	if store.unexpected > 0 || store.told == nil {
		t.Errorf("%d keys were looked up without a prefetch", store.unexpected)
	}
}

package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// broken is a store that fails all reads.
type broken struct{ err error }

func (b broken) Get([]byte) ([]byte, error)                                { return nil, b.err }
func (b broken) Scan(_, _ []byte, _ func(key, value []byte) bool) error    { return b.err }
func (b broken) Descend(_, _ []byte, _ func(key, value []byte) bool) error { return b.err }

// Other replicas can help only against damage. Only then may the client be told that there is no other replica.
func TestReadErrorIsNoDamage(t *testing.T) {
	read := func(err error) (string, error) {
		r := ReadContext{State: broken{err}}
		replies, _ := NewData(slot.All).Read(&r, []request.Command{request.NewCommand([]byte("GET"), []byte("a"))}, nil)
		return string(replies[0]), r.Corruption
	}
	if reply, damage := read(fmt.Errorf("%w: input/output error", kv.ErrCorrupt)); damage == nil || !strings.Contains(reply, "no other replica") {
		t.Errorf("damage: %q, %v", reply, damage)
	}
	if reply, damage := read(fmt.Errorf("too many open files")); damage != nil || strings.Contains(reply, "replica") || !strings.HasPrefix(reply, "-ERR ") {
		t.Errorf("another error: %q, %v", reply, damage)
	}
}

// A command that would write more than a replica can store has no effect. As the entry is committed, it would otherwise stop every
// replica, and again after every start.
func TestACommandChangesALimitedAmount(t *testing.T) {
	p := newPart(t)
	p.applier.maxChanged = 100_000
	number := uint64(0)
	do := func(args ...string) string {
		number++
		r := p.apply(Entry{Kind: Write, ID: RequestID{Number: number}, Time: someTime, Commands: []request.Command{words(args...)}})
		p.flush()
		return string(r.Replies[0])
	}
	for i := range 10 {
		do("SADD", "s", fmt.Sprint(i)+strings.Repeat("x", 20_000))
	}
	for _, c := range [][]string{{"COPY", "s", "copy"}, {"SUNIONSTORE", "copy", "s"}} {
		if got := do(c...); !strings.HasPrefix(got, "-ERR the command has no effect, because it would read or change too much at once: ") {
			t.Errorf("%s replies %q", c[0], got)
		}
	}
	if n := p.state.Keys.Total(); n != 1 {
		t.Errorf("%d keys, want 1", n)
	}
	if got := do("SADD", "s", "another"); got != ":1\r\n" {
		t.Errorf("the next command replies %q", got)
	}
}

// A command that would read millions of elements on every replica has no effect. All tablets of the nodes would wait for it.
func TestAWriteReadsALimitedAmount(t *testing.T) {
	p, number := newPart(t), uint64(0)
	do := func(args ...string) string {
		number++
		r := p.apply(Entry{Kind: Write, ID: RequestID{Number: number}, Time: someTime, Commands: []request.Command{words(args...)}})
		p.flush()
		return string(r.Replies[0])
	}
	list, some, others := []string{"RPUSH", "l"}, []string{"SADD", "some"}, []string{"SADD", "others"}
	for i := range 2000 {
		list, some, others = append(list, fmt.Sprint(i), "b", "c"), append(some, fmt.Sprint(i)), append(others, fmt.Sprint(-i))
	}
	do(list...)
	do(some...)
	do(others...)
	do("SADD", "small", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j")
	p.applier.maxChanged = 500_000 // less than 3950 elements
	for _, c := range []string{
		"LREM l 0 none", "LINSERT l BEFORE none a", "SDIFFSTORE d some others", "ZUNIONSTORE d 2 some others", "SINTERSTORE d some some some",
		"EVAL return{redis.call('lrem',KEYS[1],0,'none')} 1 l", "SUNIONSTORE d" + strings.Repeat(" small", 400),
		"SDIFFSTORE d some" + strings.Repeat(" small", 400),
	} {
		if got := do(strings.Fields(c)...); !strings.HasPrefix(got, "-ERR the command has no effect, because it would read or change too much at once: ") {
			t.Errorf("%.50s replies %.100q", c, got)
		}
	}
	for _, c := range [][2]string{
		{"LREM l 1 7", ":1\r\n"},
		{"LINSERT l BEFORE 9 a", ":6000\r\n"},
		{"SUNIONSTORE d some", ":2000\r\n"},
		{"SUNIONSTORE d small" + strings.Repeat(" missing", 5000), ":10\r\n"},
		{"SDIFFSTORE d some" + strings.Repeat(" missing", 5000), ":2000\r\n"},
		{"SDIFFSTORE d some" + strings.Repeat(" small", 100), ":2000\r\n"},
		{"ZDIFFSTORE d 5001 small" + strings.Repeat(" missing", 5000), ":10\r\n"},
	} {
		if got := do(strings.Fields(c[0])...); got != c[1] {
			t.Errorf("%.50s replies %.100q", c[0], got)
		}
	}
}

// A command that undoes its changes reads the old records afterwards.
func TestUndoneChangesAreNotRead(t *testing.T) {
	tx := Tx{store: &flatState{values: map[string][]byte{}}, maxCommand: maxCommandBytes}
	v := NewData(slot.All).newWriteView(&ApplyContext{Tx: &tx, Index: 1, Time: 1, MaxValue: 1 << 20})
	defer v.release()
	undo := v.Savepoint()
	v.Put([]byte("k"), record.Record{Kind: record.String, Value: []byte("new")})
	if _, found := v.Get([]byte("k")); !found {
		t.Fatal("the new record is missing")
	}
	undo()
	if r, found := v.Get([]byte("k")); found {
		t.Errorf("%q is read after it was undone", r.Value)
	}
}

// LREM stores each part of the order of a list once, however many elements it removes.
func TestScatteredElementsAreRemovedTogether(t *testing.T) {
	p := newPart(t)
	c := []string{"RPUSH", "l"}
	const matches = 5000
	for range matches {
		c = append(c, "a", "b")
	}
	p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Time: someTime, Commands: []request.Command{words(c...)}})
	p.flush()
	r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 2}, Time: someTime, Commands: []request.Command{words("LREM", "l", "0", "a")}})
	if got := string(r.Replies[0]); got != fmt.Sprintf(":%d\r\n", matches) {
		t.Fatalf("LREM replies %q", got)
	}
	if n := len(p.applier.tx.ops); n > matches+matches/8 {
		t.Errorf("%d changes for %d removed elements", n, matches)
	}
}

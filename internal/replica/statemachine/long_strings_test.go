package statemachine

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// meteredTablet is a tablet of the newest format that counts the bytes that it reads from its store and writes to it.
type meteredTablet struct {
	kv.Reader
	t             *testing.T
	store         *memstore.Store
	state         State
	long          LongValues
	applier       *Applier
	index         uint64
	read, written int
}

func newMeteredTablet(t *testing.T) *meteredTablet {
	m := &meteredTablet{t: t, store: memstore.New(), state: NewState(slot.All, someTime)}
	m.Reader = m.store
	m.state.RaiseFormat(format.Newest)
	m.applier = NewApplier(0, NewData(slot.All), m, &m.state, &m.long, nil)
	return m
}

func (m *meteredTablet) Get(key []byte) ([]byte, error) {
	b, err := m.store.Get(key)
	m.read += len(b)
	return b, err
}

func (m *meteredTablet) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return m.store.Scan(lower, upper, func(key, value []byte) bool {
		m.read += len(value)
		return fn(key, value)
	})
}

// write applies a command as the write with a number.
func (m *meteredTablet) write(number uint64, c request.Command) string {
	m.t.Helper()
	m.index++
	e := Entry{Kind: Write, ID: RequestID{Boot: 1, Number: number}, Time: someTime, MaxValue: 32 << 20, Commands: []request.Command{c}}
	r, err := m.applier.Apply(m.index, &e, false)
	if err != nil {
		m.t.Fatal(err)
	}
	ops, err := m.applier.Flush(nil)
	for _, op := range ops {
		m.written += len(op.Key) + len(op.Value)
	}
	if err == nil {
		_, err = m.store.Apply(&kv.Write{State: ops}, false)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return string(r.Replies[0])
}

func (m *meteredTablet) do(c request.Command) string { return m.write(m.index+1, c) }

func TestAPartOfALongStringCostsLikeAShortOne(t *testing.T) {
	short, long := newMeteredTablet(t), newMeteredTablet(t)
	short.do(words("SET", "k", strings.Repeat("x", 1<<10)))
	long.do(words("SET", "k", strings.Repeat("x", 12<<20)))
	for _, line := range []string{
		"SETBIT k 4000 1", "GETBIT k 4000", "BITFIELD k INCRBY u8 800 1 GET u8 16", "BITFIELD_RO k GET u8 16", "SETRANGE k 500 abc",
		"GETRANGE k 500 510", "GETRANGE k -10 -1", "BITCOUNT k 10 20", "BITPOS k 1", "APPEND k abc", "STRLEN k", "EXPIRE k 100", "TTL k",
		"PERSIST k", "EXISTS k", "TYPE k", "OBJECT ENCODING k", "MEMORY USAGE k", "SETNX k v", "RENAME k l", "RENAMENX l k",
		"SETRANGE k 30000000 x", "SETBIT k 250000000 1", "DEL k",
	} {
		if w := long.long.Weight([]request.Command{commandOf(line)}, format.Newest); w > 1000 {
			t.Errorf("%s is expected to cost %d bytes", line, w)
		}
		for _, m := range []*meteredTablet{short, long} {
			m.read, m.written = 0, 0
			if reply := m.do(commandOf(line)); reply[0] == '-' {
				t.Fatalf("%s: %s", line, reply)
			}
		}
		if long.read > 3*short.read || long.written > 3*short.written || short.written > 3<<10 {
			t.Errorf("%s reads %d bytes and writes %d; with 1 KB, %d and %d", line, long.read, long.written, short.read, short.written)
		}
	}
	if size := long.state.Bytes.Total(); size != 0 {
		t.Errorf("%d bytes are counted after DEL", size)
	}
}

func TestAStringInPiecesIsNotStoredAgainAsAResult(t *testing.T) {
	m, value := newMeteredTablet(t), strings.Repeat("0123456", 1<<17)
	m.do(words("SET", "k", value))
	m.written = 0
	first := m.write(100, commandOf("GETEX k EX 100"))
	if again := m.write(100, commandOf("GETEX k EX 100")); again != first || !strings.Contains(first, value) || m.written > 1000 {
		t.Errorf("the replies have %d and %d bytes, and %d were written", len(first), len(again), m.written)
	}
	if w := m.long.Weight([]request.Command{commandOf("COPY k l")}, format.Newest); w < len(value) {
		t.Errorf("a copy is expected to cost %d bytes", w)
	}
}

// All sessions read at the same time, so their memory would have no bound.
func TestSessionsCopyNoLongStringFromItsPieces(t *testing.T) {
	m := newMeteredTablet(t)
	m.do(commandOf("SETRANGE k 2000000 x"))
	for line, long := range map[string]bool{"GET k": true, "GETRANGE k 0 -1": true, "GETRANGE k 0 100000": false, "STRLEN k": false} {
		r := ReadContext{State: m.store, Lend: true}
		NewData(slot.All).Read(&r, []request.Command{commandOf(line)}, nil)
		if r.Long != long {
			t.Errorf("%s: Long is %t", line, r.Long)
		}
	}
}

// A node runs one read of the class Huge at a time. Several copies of a long bitmap would take all the memory of a small one.
func TestLongCopiesNeedTheClassHuge(t *testing.T) {
	m := newMeteredTablet(t)
	m.do(commandOf("SETRANGE k 3000000 x"))
	for line, huge := range map[string]bool{
		"GET k": true, "DUMP k": true, "MGET k": true, "GETRANGE k 0 -1": true, "GETRANGE k 0 1000000": false, "STRLEN k": false,
	} {
		for _, class := range []ReadClass{Slow, Huge} {
			r := ReadContext{State: m.store, Class: class, Known: new(LongValues)}
			r.Known.Running.Memory.Store(8)
			NewData(slot.All).Read(&r, []request.Command{commandOf(line)}, nil)
			if r.TooSlow != (huge && class != Huge) {
				t.Errorf("%s in the class %d: TooSlow is %t", line, class, r.TooSlow)
			}
		}
	}
}

func TestReadersShareALongString(t *testing.T) {
	m, shared := newMeteredTablet(t), new(SharedStrings)
	get := func() []byte {
		r := ReadContext{State: m.store, Lend: true, Shared: Sharing{Strings: shared}}
		NewData(slot.All).Read(&r, []request.Command{commandOf("GET k")}, nil)
		return r.Values[0]
	}
	m.do(commandOf("SETRANGE k 2000000 x"))
	first, second := get(), get()
	m.do(commandOf("SETRANGE k 2000000 y"))
	if third := get(); &first[0] != &second[0] || first[2000000] != 'x' || third[2000000] != 'y' {
		t.Errorf("the readers have %p, %p and %p, which end with %c and %c", first, second, third, first[2000000], third[2000000])
	}
}

func TestTheZerosOfABitmapCostNothing(t *testing.T) {
	m := newMeteredTablet(t)
	for _, line := range []string{
		"SETBIT k 4294967295 1", "SETBIT k 401414245 1", "BITCOUNT k", "BITPOS k 1", "BITPOS k 0 -1", "COPY k l", "RENAME l m", "MOVE m 1",
		"SETBIT a 8000000 1", "BITOP OR b a a", "BITOP XOR b a k", "SETRANGE k 100000000 " + strings.Repeat("\x00", 100_000),
	} {
		m.read, m.written = 0, 0
		if reply := m.do(commandOf(line)); reply[0] == '-' || m.read > 8<<10 || m.written > 8<<10 {
			t.Errorf("%.40s reads %d bytes, writes %d, and answers %q", line, m.read, m.written, reply)
		}
	}
	m.do(commandOf("BITFIELD k SET u1 4294967295 0 SET u1 401414245 0"))
	if usage := m.do(commandOf("MEMORY USAGE k")); len(usage) > len(":99\r\n") || m.do(commandOf("STRLEN k")) != ":536870912\r\n" {
		t.Errorf("a bitmap without bits has another length, or takes the bytes %q", usage)
	}
}

// No command copies a whole bitmap beyond its memory, or takes a part for the whole.
func TestReadersOfAWholeBitmapRefuse(t *testing.T) {
	m := newMeteredTablet(t)
	m.do(commandOf("SETBIT k 4294967295 1"))
	m.do(commandOf("RPUSH names k"))
	for _, line := range []string{
		"GET k", "GETRANGE k 0 -1", "DUMP k", "MGET k", "GETDEL k", "GETSET k v", "SET k v GET", "GETEX k PX 1", "DIGEST k", "INCR k", "LCS k k",
		"DELEX k IFDNE 0123456789abcdef", "PFADD k a", "BITOP NOT k k", "SORT_RO names BY nosort GET *",
	} {
		c := commandOf(line)
		replies := [][]byte{[]byte(m.do(c))}
		if !c.Spec.IsWrite() {
			m.long.Running.Memory.Store(256)
			replies, _ = NewData(slot.All).Read(&ReadContext{State: m.store, Known: &m.long}, []request.Command{c}, replies)
		}
		for _, reply := range replies {
			if reply[0] != '-' || !strings.Contains(string(reply), "command-memory-limit") {
				t.Errorf("%s: %.100q", line, reply)
			}
		}
		if bit := m.do(commandOf("GETBIT k 4294967295")); bit != ":1\r\n" {
			t.Fatalf("after %s, the bit is %q", line, bit)
		}
	}
}

// Until the format is raised, the last release can read each backup.
func TestOnlyFormat6HasBitmapsInBackups(t *testing.T) {
	for f, want := range map[format.Number]parts.Type{format.LongBitmaps.Since - 1: parts.String, format.LongBitmaps.Since: parts.Bitmap} {
		m := newMeteredTablet(t)
		m.state.raised = f
		m.do(commandOf("SETBIT k 4000000 1"))
		items, _, err := m.applier.Freeze().Page(m.store, parts.Cursor{}, nil)
		item, _, err2 := parts.Cut(items)
		k, err3 := item.Key()
		if err := errors.Join(err, err2, err3); err != nil || parts.TypeOf(k.Part) != want {
			t.Errorf("format %d has a part of the type %d: %v", f, parts.TypeOf(k.Part), err)
		}
		if reply := m.do(words("QUORD.STORE", "l", "0", "\x20\x01\x00\x00\x00\x00\x09")); (reply == ":1\r\n") != (want == parts.Bitmap) {
			t.Errorf("format %d answers %q to a part of a bitmap", f, reply)
		}
	}
}

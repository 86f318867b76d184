package statemachine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// valuePlace is where a store has its long values.
type valuePlace int

const (
	inMemory valuePlace = iota
	inTables
	inBlobs
	inUnmarkedBlobs // their tables do not tell which ones are needless
	valuePlaces
)

// placedValues is a store that counts the long values that its scans read.
type placedValues struct {
	kv.Reader
	place valuePlace
	read  int
	err   error // of each Load
}

func (p *placedValues) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return p.Reader.Scan(lower, upper, func(key, value []byte) bool {
		p.read += int(one(len(value) >= longRecord))
		return fn(key, value)
	})
}

func (p *placedValues) ScanKeys(lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) error {
	return p.Reader.Scan(lower, upper, func(key, value []byte) bool {
		lazy := kv.LazyValue{Len: len(value), Bytes: value, InTable: p.place == inTables}
		if p.place >= inBlobs && len(value) >= longRecord {
			lazy.Bytes, lazy.Needless = nil, p.place == inBlobs && ListedWithoutValue(key, value)
			lazy.Load = func() ([]byte, error) { p.read++; return value, p.err }
		}
		return fn(key, &lazy)
	})
}

// scanTime is the time of the scans. Keys with PX 5 have expired by then.
const scanTime = someTime + 10

// writeOn evaluates a command as a log entry does, and drops its changes.
func writeOn(store kv.Reader, f format.Number, c request.Command) (reply string, work int) {
	tx := &Tx{store: store, maxCommand: maxCommandBytes}
	v := NewData(slot.All).newWriteView(&ApplyContext{Tx: tx, Index: 1 << 20, Time: scanTime, MaxValue: 1 << 25, Format: f})
	defer v.release()
	reply = string(v.evaluateAt(&c, scanTime))
	return reply, v.work
}

func readOn(store kv.Reader, c request.Command) string {
	r := ReadContext{State: store, Time: scanTime, Known: new(LongValues), Format: format.Newest}
	replies, _ := NewData(slot.All).Read(&r, []request.Command{c}, nil)
	return string(replies[0])
}

func scriptOf(name, text string) request.Command {
	c := commandOf(name + " text 0")
	c.Args[1] = []byte(text)
	return c
}

// A cache that deletes its pages by a pattern must not read all its other pages, or pay for them with the limit of its script.
func TestScansReadOnlyTheValuesThatTheyNeed(t *testing.T) {
	const pages, size = 100, 20_000
	m, value := newMeteredTablet(t), strings.Repeat("x", size)
	for i := range pages {
		m.do(commandOf(fmt.Sprintf("SET page%d %s EX 100", i, value)))
	}
	m.do(commandOf("SET page7lasting " + value))
	m.do(commandOf("SET page7expired " + value + " PX 5"))
	for _, c := range []struct {
		script, want string
		read         int
	}{
		{"#redis.call('keys', 'page7*')", ":12\r\n", 12},
		{"#redis.call('keys', 'page1?') + #redis.call('keys', 'page7*')", ":22\r\n", 22},
		{"#redis.call('scan', 0, 'match', '*ge7*', 'count', 1000)[2]", ":12\r\n", 12},
		{"redis.call('randomkey'):sub(1, 4)", "$4\r\npage\r\n", 1},
	} {
		store := &placedValues{Reader: m.store, place: inBlobs}
		if got := readOn(store, scriptOf("EVAL_RO", "return "+c.script)); got != c.want || store.read != c.read {
			t.Errorf("%s: a read returns %q after %d values", c.script, got, store.read)
		}
		store.read = 0
		got, work := writeOn(store, format.MatchedScans.Since, scriptOf("EVAL", "return "+c.script))
		if got != c.want || store.read != c.read || work > 2*(c.read+2)*size {
			t.Errorf("%s: a write returns %q after %d values and the work %d", c.script, got, store.read, work)
		}
		store.read = 0
		got, work = writeOn(store, format.MatchedScans.Since-1, scriptOf("EVAL", "return "+c.script))
		if got != c.want || store.read <= c.read || work < store.read*size {
			t.Errorf("%s: the format before returns %q after %d values and the work %d", c.script, got, store.read, work)
		}
	}

	store := &placedValues{Reader: m.store, place: inBlobs}
	v := readView{view: view{data: NewData(slot.All)}, r: &ReadContext{State: store}}
	listed := v.find(&txn.Want{Kind: txn.Listing, Key: txn.Key{Name: "page1"}, Bytes: maxAnswer}).Elements
	if len(listed) != pages+2 || store.read != 11 {
		t.Errorf("the listing for the coordinator has %d keys after %d values", len(listed), store.read)
	}
}

// Long values in tables are read with their keys. One SCAN must count them, or it could read gigabytes.
func TestAScanEndsAfterManyValuesInTables(t *testing.T) {
	const keys = 400
	m := newMeteredTablet(t)
	for i := range keys {
		m.do(commandOf(fmt.Sprintf("SET k%d %s", i, strings.Repeat("x", 50_000))))
	}
	for place := range valuePlaces {
		next, _, err := command.ParseScanReply([]byte(readOn(&placedValues{Reader: m.store, place: place}, commandOf("_scan 0 match x* count 1000"))))
		if err != nil || (next != 0) != (place == inTables) {
			t.Errorf("place %d: the cursor is %d: %v", place, next, err)
		}
	}
}

// Replicas have their values in different places. A script must find the live keys on each of them with the same work, or they diverge
// at its limit.
func TestScansDoNotDependOnWhereValuesLie(t *testing.T) {
	key := rapid.StringMatching(`[ab]:[xy][12]?`)
	length := rapid.OneOf(rapid.Just(1), rapid.IntRange(longRecord-2*record.Overhead, longRecord), rapid.Just(3000))
	pattern := rapid.SampledFrom([]string{"a:x*", "a:y*", "a:x1", "a:?1", "b:*", "*1", "*"})
	rapid.Check(t, func(rt *rapid.T) {
		m := newMeteredTablet(t)
		for range rapid.IntRange(0, 12).Draw(rt, "keys") {
			expiry := rapid.SampledFrom([]string{"", " PX 5", " EX 100"}).Draw(rt, "expiry")
			m.do(commandOf("SET " + key.Draw(rt, "key") + " " + strings.Repeat("x", length.Draw(rt, "length")) + expiry))
		}
		name, steps := "EVAL_RO", 4
		if rapid.Bool().Draw(rt, "writes") {
			name, steps = "EVAL", 7
		}
		text := "local r, all = redis.call, {} local function add(t) table.sort(t) all[#all+1] = t end\n"
		for range rapid.IntRange(1, 8).Draw(rt, "steps") {
			line := []string{
				"add(r('keys', 'PATTERN'))",
				"add(r('scan', 0, 'match', 'PATTERN', 'count', 100)[2])",
				"add(r('scan', 0, 'match', 'PATTERN', 'count', 100, 'type', 'string')[2])",
				"local k = r('randomkey') add{k and r('exists', k) or 0}",
				"r('del', 'KEY')",
				"r('set', 'KEY', string.rep('y', 2000), 'ex', 100)",
				"r('lpush', 'KEY' .. ':list', 1)",
			}[rapid.IntRange(0, steps-1).Draw(rt, "step")]
			text += strings.NewReplacer("PATTERN", pattern.Draw(rt, "pattern"), "KEY", key.Draw(rt, "key")).Replace(line) + "\n"
		}
		c := scriptOf(name, text+"return all")
		want, _ := writeOn(m.store, format.MatchedScans.Since-1, c)
		if _, _, err := resp.Elements([]byte(want)); err != nil {
			rt.Fatalf("%s\nreturns %q", text, want)
		}
		_, wantWork := writeOn(m.store, format.MatchedScans.Since, c)
		for place := range valuePlaces {
			store := &placedValues{Reader: m.store, place: place}
			if got, work := writeOn(store, format.MatchedScans.Since, c); got != want || work != wantWork {
				rt.Fatalf("%s\nplace %d: got %q with the work %d, want %q with %d", text, place, got, work, want, wantWork)
			}
			if name == "EVAL_RO" && readOn(store, c) != want {
				rt.Fatalf("%s\nplace %d: a read returns %q, want %q", text, place, readOn(store, c), want)
			}
		}
	})
}

// RANDOMKEY skips keys without reading them. It must reach each one, also after it has gone round a small tablet.
func TestRandomKeyReachesAllLongValues(t *testing.T) {
	m := newMeteredTablet(t)
	for i := range 10 {
		m.do(commandOf(fmt.Sprintf("SET k%d %s EX 100", i, strings.Repeat("x", longRecord))))
	}
	for skip := range command.RandomSpread {
		store, c := &placedValues{Reader: m.store, place: inBlobs}, commandOf(fmt.Sprint("_random ", command.Cursor(8000, 0), " ", skip))
		want, _ := writeOn(m.store, format.MatchedScans.Since-1, c)
		if got := readOn(store, c); got != want || want[0] != '$' || store.read != 1 {
			t.Errorf("skip %d: got %q after %d values, want %q", skip, got, store.read, want)
		}
	}
}

// A replica that cannot read a matching value must neither answer nor apply the entry: it does not know whether the key has expired.
func TestAScanFailsAtAnUnreadableValue(t *testing.T) {
	m := newMeteredTablet(t)
	m.do(commandOf("SET page " + strings.Repeat("x", longRecord) + " PX 5"))
	store, c := &placedValues{Reader: m.store, place: inBlobs, err: kv.ErrUnreadable}, scriptOf("EVAL_RO", "return redis.pcall('keys', 'p*')")
	if got := readOn(store, c); got[0] != '-' {
		t.Errorf("a read returns %q", got)
	}
	tx := &Tx{store: store, maxCommand: maxCommandBytes}
	NewData(slot.All).newWriteView(&ApplyContext{Tx: tx, Index: 2, Format: format.Newest}).evaluateAt(&c, scanTime)
	if !errors.Is(tx.err, kv.ErrUnreadable) {
		t.Errorf("a write ends with the error %v", tx.err)
	}
}

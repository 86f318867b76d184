package statemachine

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/pages"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"pgregory.net/rapid"
)

// content returns all pairs of the tablet.
func (p *part) content() map[string]string {
	p.flush()
	all := map[string]string{}
	err := p.store.Scan(nil, nil, func(key, value []byte) bool {
		all[string(key)] = string(value)
		return true
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return all
}

// do applies a write without a Flush, and returns its replies.
func (p *part) do(commands ...request.Command) [][]byte {
	w := write{number: p.index + 1, commands: commands}
	return p.apply(w.entry(someTime)).Replies
}

// drawPagedWrite draws a command on large collections, and some that delete, copy or move all their pages.
func drawPagedWrite(t *rapid.T) []string {
	k, n := rapid.SampledFrom(strayKeys).Draw(t, "key"), fmt.Sprint(rapid.IntRange(1, 200).Draw(t, "count"))
	switch rapid.IntRange(0, 24).Draw(t, "kind") {
	case 0:
		return []string{"_clear"}
	case 1:
		return []string{"_swap", "0", "1"}
	case 7, 8, 9:
		return []string{"RENAME", k, rapid.SampledFrom(strayKeys).Draw(t, "name")}
	case 2:
		return []string{"ZPOPMIN", k, n}
	case 3:
		return []string{"LMOVE", k, k, "LEFT", "RIGHT"}
	case 4:
		return []string{"LINSERT", k, "BEFORE", "element" + n, strings.Repeat(n, 500)}
	case 5:
		return []string{"XADD", k, "MAXLEN", n, "*", "f", strings.Repeat(n, 300)}
	case 6:
		return []string{"ZUNIONSTORE", k, "1", rapid.SampledFrom(strayKeys).Draw(t, "source")}
	}
	return drawCollectionWrite(t)
}

// Replicas end their turns after different entries, and keep different pages. Their replies, refusals, checksums and stored bytes must not show it. The limit of
// a command is so low that many are undone in the middle of a change.
func TestPagesDoNotDependOnTurns(t *testing.T) {
	short.AllCases(t)
	refused, settled := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		eager, lazy := newPart(t), newPart(t)
		eager.applier.KeepPages(&pages.Cache{Bytes: rapid.SampledFrom([]int{64 << 20, 64 << 20, 100 << 10}).Draw(t, "cache")})
		for range rapid.IntRange(10, 60).Draw(t, "entries") {
			limit := rapid.SampledFrom([]int{maxCommandBytes, maxCommandBytes, 3000, 30_000}).Draw(t, "limit")
			eager.applier.maxChanged, lazy.applier.maxChanged = limit, limit
			var commands []request.Command
			for range rapid.IntRange(1, 4).Draw(t, "commands") {
				commands = append(commands, words(drawPagedWrite(t)...))
			}
			want, got := eager.do(commands...), lazy.do(commands...)
			if !equal(got, want) {
				t.Fatalf("%.300q, want %.300q", got, want)
			}
			refused += strings.Count(fmt.Sprintf("%.60s", got), "has no effect")
			eager.flush()
			before := len(lazy.applier.tx.pages.settled)
			if rapid.Bool().Draw(t, "move") {
				moved := rapid.IntRange(1, 8000).Draw(t, "bytes")
				for _, p := range []*part{eager, lazy} {
					p.applier.maxMoved = moved
					p.apply(Entry{Kind: MoveElements})
				}
				eager.flush()
			}
			if lazy.state.Changes != eager.state.Changes {
				t.Fatal("the checksums differ")
			}
			settled += len(lazy.applier.tx.pages.settled) - before
			if rapid.IntRange(0, 9).Draw(t, "flush") == 9 {
				lazy.flush()
			}
		}
		if !maps.Equal(eager.content(), lazy.content()) {
			t.Fatal("the replicas store different data")
		}
	})
	if refused < 20 || settled < 20 {
		t.Errorf("%d commands were undone, %d files were settled: the test checks too little", refused, settled)
	}
}

// longList returns a tablet with a list of several pages.
func longList(t *testing.T) *part {
	p := newPart(t)
	push := commandOf("rpush l")
	for i := range 1000 {
		push.Args = append(push.Args, fmt.Append(nil, "element", i))
	}
	p.do(push)
	p.flush()
	return p
}

func TestUndoRestoresPages(t *testing.T) {
	p, want := longList(t), longList(t)
	for _, p := range []*part{p, want} {
		p.do(commandOf("lset l 500 pending"))
	}
	p.applier.maxChanged = 20_000
	script := "redis.call('ltrim', 'l', 100, 600) for i = 1, 500 do redis.call('lpush', 'l', i) end"
	if reply := p.do(words("eval", script, "1", "l"))[0]; !strings.Contains(string(reply), "has no effect") {
		t.Fatalf("the script replies %q", reply)
	}
	if !maps.Equal(p.content(), want.content()) {
		t.Error("the script has left changes")
	}
}

func TestATurnWritesAPageOnce(t *testing.T) {
	p := longList(t)
	for range 50 {
		p.do(commandOf("rpop l"), commandOf("rpush l other"), commandOf("lpush l x"))
	}
	ops, err := p.applier.Flush(nil)
	written := 0
	for _, op := range ops {
		if area, _, _ := record.AreaOf(op.Key); area == record.Element {
			written++
		}
	}
	if err != nil || written != 4 {
		t.Errorf("%d pages are written, want the root, both ends and a new first leaf: %v", written, err)
	}
}

// The checksum of a replica covers the changes of pages, although it does not cover their writes.
func TestTheChecksumCoversChangesOfPages(t *testing.T) {
	a, b := longList(t), longList(t)
	a.do(commandOf("lset l 500 elementAAA"))
	b.do(commandOf("lset l 500 elementBBB"))
	if a.state.Changes == b.state.Changes {
		t.Error("different changes have the same checksum")
	}
}

func TestADamagedOrMissingPageIsNoticed(t *testing.T) {
	for _, kind := range []kv.OpKind{kv.Set, kv.Delete} {
		p := longList(t)
		var first []byte
		lower, upper := record.Range(record.Element, 0, 0, SlotsOf(p.machine).Last())
		if err := p.store.Scan(lower, upper, func(key, _ []byte) bool { first = append(first, key...); return false }); err != nil {
			t.Fatal(err)
		}
		if _, err := p.store.Apply(&kv.Write{State: []kv.Op{{Kind: kind, Key: first, Value: []byte("damaged")}}}, false); err != nil {
			t.Fatal(err)
		}
		r := ReadContext{State: p.store, Time: someTime}
		p.machine.Read(&r, []request.Command{commandOf("lrange l 0 -1")}, nil)
		p.do(commandOf("lpop l"))
		if _, err := p.applier.Flush(nil); !errors.Is(err, kv.ErrCorrupt) || !errors.Is(r.Corruption, kv.ErrCorrupt) {
			t.Errorf("the write has the error %v, the read %v", err, r.Corruption)
		}
	}
}

var _, _ jsondoc.Replica = (*elements)(nil), (*movingElements)(nil)

func TestAMissingPieceOfADocumentIsDamage(t *testing.T) {
	damaged := func() *part {
		p := newPart(t)
		if reply := p.do(commandOf("json.set d $ [" + strings.Repeat("0,", 5000) + "0]"))[0]; string(reply) != "+OK\r\n" {
			t.Fatalf("%q", reply)
		}
		p.flush()
		var first []byte
		lower, upper := record.Range(record.Element, 0, 0, SlotsOf(p.machine).Last())
		if err := p.store.Scan(lower, upper, func(key, _ []byte) bool { first = append(first, key...); return false }); err != nil {
			t.Fatal(err)
		}
		if _, err := p.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Delete, Key: first}}}, false); err != nil {
			t.Fatal(err)
		}
		return p
	}
	p := damaged()
	for _, line := range []string{"dump d", "json.get d", "json.type d $[0]"} {
		r := ReadContext{State: p.store, Time: someTime}
		if replies, _ := p.machine.Read(&r, []request.Command{commandOf(line)}, nil); !errors.Is(r.Corruption, kv.ErrCorrupt) {
			t.Errorf("%s: %.100q, %v", line, replies, r.Corruption)
		}
	}
	if _, _, err := p.applier.Freeze().Page(p.store, parts.Cursor{}, nil); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("a backup has the error %v", err)
	}
	for _, line := range []string{"dump d", "json.del d $[0]", "json.mset d $[0] 1", "json.set d $ [" + strings.Repeat("1,", 5000) + "1]"} {
		p := damaged()
		p.do(commandOf(line))
		if _, err := p.applier.Flush(nil); !errors.Is(err, kv.ErrCorrupt) {
			t.Errorf("%.20s in an entry has the error %v", line, err)
		}
	}
}

// A page that a replica keeps must not outlive its changes, if these are discarded, nor its place, if it is deleted or moved.
func TestKeptPagesAreDiscardedWithTheirChanges(t *testing.T) {
	for name, discard := range map[string]func(p *part){
		"a failed Flush": func(p *part) {
			stored := *p.state
			p.do(commandOf("lset l 500 lost"))
			p.applier.tx.fail(kv.ErrCorrupt)
			if _, err := p.applier.Flush(nil); err == nil {
				t.Fatal("Flush returns no error")
			}
			*p.state = stored
			p.applier.Restore(p.state)
			p.do(commandOf("lset l 501 next"))
		},
		"DEL":     func(p *part) { p.do(commandOf("del l")) },
		"FLUSHDB": func(p *part) { p.do(commandOf("_clear")) },
		"a move": func(p *part) {
			for _, rename := range []string{"rename l other", "rename other l"} {
				p.do(commandOf(rename))
				p.apply(Entry{Kind: MoveElements})
				p.flush()
				p.do(commandOf("lset other 500 moved"))
				p.flush()
			}
			p.do(commandOf("lset l 501 back"))
		},
	} {
		p, want := longList(t), longList(t)
		p.applier.KeepPages(&pages.Cache{Bytes: 1 << 20})
		for _, p := range []*part{p, want} {
			p.do(commandOf("lset l 499 kept"))
			p.flush()
		}
		prefix := record.AppendElements(nil, 0, slot.Of([]byte("l")), 1)
		if f := p.applier.tx.pages.shelf.Remove(prefix); f != nil {
			p.applier.tx.pages.shelf.Put(f)
		} else {
			t.Fatal("the replica keeps no page")
		}
		discard(p)
		discard(want)
		if !maps.Equal(p.content(), want.content()) {
			t.Errorf("after %s, the kept pages have changed the data", name)
		}
		if p.state.Keys.Total() == 0 && p.applier.tx.pages.shelf.Remove(prefix) != nil {
			t.Errorf("after %s, the pages are still kept", name)
		}
	}
}

package statemachine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// formatTablet is a tablet that begins with format 1.
type formatTablet struct {
	store   *memstore.Store
	state   State
	applier *Applier
	index   uint64
}

func newFormatTablet() *formatTablet {
	f := &formatTablet{store: memstore.New(), state: NewState(slot.All, someTime)}
	f.applier = NewApplier(0, NewData(slot.All), f.store, &f.state, nil, nil)
	return f
}

func (f *formatTablet) apply(kind Kind, commands ...request.Command) (Result, error) {
	f.index++
	e := Entry{Kind: kind, ID: RequestID{Boot: 1, Number: f.index}, Time: someTime, MaxValue: 1 << 20, Commands: commands}
	decoded, err := DecodeEntry(e.Encode(), new(CommandBuffer))
	if err != nil {
		return Result{}, err
	}
	r, err := f.applier.Apply(f.index, &decoded, false)
	if err != nil {
		return r, err
	}
	ops, err := f.applier.Flush(nil)
	if err == nil {
		_, err = f.store.Apply(&kv.Write{State: ops}, false)
	}
	return r, err
}

func (f *formatTablet) raise(t *testing.T, to format.Number) {
	t.Helper()
	if _, err := f.apply(SetFormat, FormatCommands(to)...); err != nil {
		t.Fatal(err)
	}
}

func commandOf(line string) request.Command {
	var args [][]byte
	for _, word := range strings.Fields(line) {
		args = append(args, []byte(word))
	}
	return request.NewCommand(args...)
}

// The old version calls a head with further bytes corrupt, so there is no way back if format 1 stores one more.
func TestTheHeadKeepsTheFormat(t *testing.T) {
	f := newFormatTablet()
	before := f.state.AppendPartition(nil)
	f.raise(t, format.Oldest)
	if after := f.state.AppendPartition(nil); string(after) != string(before) {
		t.Errorf("format 1 has changed the partition from %x to %x", before, after)
	}
	f.raise(t, format.Number(2))
	f.raise(t, format.Oldest)
	var decoded State
	r := codec.NewReader(f.state.AppendPartition(nil))
	decoded.DecodePartition(&r)
	if !r.Done() || decoded.Format() != format.Number(2) {
		t.Errorf("the decoded state has format %d, want 2, which never decreases", decoded.Format())
	}
}

// A replica that skips an entry of a newer version loses an acknowledged write.
func TestAReplicaStopsAtWhatItDoesNotKnow(t *testing.T) {
	transaction := eval.Transaction{Commands: []eval.Command{{Args: commandOf("newset k v").Args}}}
	for name, apply := range map[string]func(*formatTablet) (Result, error){
		"format":  func(f *formatTablet) (Result, error) { return f.apply(SetFormat, FormatCommands(format.Newest+1)...) },
		"kind":    func(f *formatTablet) (Result, error) { return f.apply(lastKind + 1) },
		"command": func(f *formatTablet) (Result, error) { return f.apply(Write, commandOf("newset k v")) },
		"transaction": func(f *formatTablet) (Result, error) {
			return f.apply(Write, request.NewCommand(transaction.Encode(true)...))
		},
		"record": func(f *formatTablet) (Result, error) {
			key := record.AppendKey(nil, 0, slot.Of([]byte("k")), []byte("k"))
			r := record.Record{Kind: record.LastKind + 1}
			if _, err := f.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: key, Value: r.Append(nil, key)}}}, false); err != nil {
				t.Fatal(err)
			}
			return f.apply(Write, commandOf("append k v"))
		},
	} {
		f := newFormatTablet()
		f.raise(t, format.Number(2))
		_, err := apply(f)
		if !errors.Is(err, format.ErrUnknown) || errors.Is(err, kv.ErrCorrupt) || !strings.Contains(err.Error(), fmt.Sprint("format ", format.Newest+1)) {
			t.Errorf("an unknown %s: %v; want an error that asks for a version with the next format", name, err)
		}
	}
}

// No client may stop the replicas.
func TestAnUnknownCommandInAScriptGetsAnError(t *testing.T) {
	f := newFormatTablet()
	f.raise(t, format.Number(2))
	r, err := f.apply(Write, commandOf("eval return(redis.call('newset')) 0"))
	if err != nil || !strings.Contains(string(r.Replies[0]), "Unknown Redis command") {
		t.Errorf("replies %q, error %v", r.Replies, err)
	}
}

// Replicas compare their replies, and the texts of Go's runtime change between its versions.
func TestAnInternalErrorNamesItsCauseOnlyInFormat1(t *testing.T) {
	panics := request.Command{Args: [][]byte{[]byte("boom")}, Spec: &eval.Spec{
		Name: "boom", Arity: 1, Eval: func(_ eval.View, args [][]byte, _ []byte) []byte { return args[len(args)] },
	}}
	for _, n := range []format.Number{format.Oldest, format.Number(2)} {
		f := newFormatTablet()
		f.raise(t, n)
		r, err := f.applier.Apply(2, &Entry{Kind: Write, ID: RequestID{Boot: 1, Number: 2}, Commands: []request.Command{panics}}, false)
		if err != nil || r.Failure == nil || !strings.Contains(r.Failure.Error(), "index out of range") {
			t.Fatalf("format %d: failure %v, error %v", n, r.Failure, err)
		}
		if named := strings.Contains(string(r.Replies[0]), "runtime error"); named != (n == format.Oldest) {
			t.Errorf("format %d: %q", n, r.Replies[0])
		}
	}
}

// A transaction that misses an exchange of databases overwrites a value that it has never read.
func TestWatchNoticesAnExchangeOfKeysFromOneEntry(t *testing.T) {
	for swaps, aborts := range map[string]bool{"0 1": true, "0 1,0 1": true, "1 2": false, "0 0": false} {
		f := newFormatTablet()
		f.raise(t, format.Number(2))
		must := func(commands ...request.Command) string {
			r, err := f.apply(Write, commands...)
			if err != nil {
				t.Fatal(err)
			}
			return string(r.Replies[0])
		}
		other := commandOf("set k other")
		other.Database = 1
		must(commandOf("set k own"), other)
		watch := eval.Transaction{Watched: []eval.WatchedKey{{Key: []byte("k"), Version: f.index}}}
		for pair := range strings.SplitSeq(swaps, ",") {
			swap := eval.Transaction{Commands: []eval.Command{{Args: commandOf("swapdb " + pair).Args}}}
			must(request.NewCommand(swap.Encode(true)...))
		}
		if got := must(request.NewCommand(watch.Encode(true)...)); (got == "*-1\r\n") != aborts {
			t.Errorf("EXEC after SWAPDB %s: %q", swaps, got)
		}

		var stored State
		r := codec.NewReader(f.state.AppendPartition(nil))
		stored.DecodePartition(&r)
		read := ReadContext{State: f.store, Databases: f.state.Databases, Sizes: &f.state.Sizes, Removed: f.state.Removed, Swaps: stored.Swaps}
		replies, _ := NewData(slot.All).Read(&read, []request.Command{commandOf("_versions k")}, nil)
		if _, err := fmt.Sscanf(string(replies[0]), "*1\r\n:%d", &watch.Watched[0].Version); err != nil || !r.Done() {
			t.Fatalf("%q: %v", replies, err)
		}
		if got := must(request.NewCommand(watch.Encode(true)...)); got != "*0\r\n" {
			t.Errorf("EXEC with a WATCH after SWAPDB %s: %q", swaps, got)
		}
	}
}

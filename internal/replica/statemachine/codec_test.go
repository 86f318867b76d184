package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/txn"
	"pgregory.net/rapid"
)

const someTime = 1_700_000_000_000

func nodeID(i int) (id ident.NodeID) {
	binary.BigEndian.PutUint64(id[:], uint64(i))
	return id
}

var sameSpec = cmp.Options{cmp.Comparer(func(a, b *eval.Spec) bool { return a == b }), cmpopts.IgnoreUnexported(request.Command{})}

func words(args ...string) request.Command {
	c := make([][]byte, len(args))
	for i, a := range args {
		c[i] = []byte(a)
	}
	return request.NewCommand(c...)
}

// Decoders may allocate a bounded number of bytes per byte of input, plus a constant. A frame that claims to be
// larger than it is must not use up a node's memory.
const (
	allocPerByte = 128
	allocAlways  = 128 << 10
)

// bounded calls decode and fails if it allocates more than the size of the input allows.
func bounded(t testing.TB, size int, decode func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	decode()
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > uint64(allocPerByte*size+allocAlways) {
		t.Fatalf("%d bytes of input cost %d bytes of memory", size, took)
	}
}

var (
	drawBlob = rapid.SliceOfN(rapid.Byte(), 0, 40)
	drawNode = rapid.Custom(func(t *rapid.T) (id ident.NodeID) {
		copy(id[:], rapid.SliceOfN(rapid.Byte(), ident.Size, ident.Size).Draw(t, "node"))
		return id
	})
)

func someState() *State {
	return &State{Time: someTime, TimeSets: 1, Changes: 1 << 31, CrossSlot: someTime, Databases: DatabaseOrder(0).swap(2, 9), Sizes: Sizes{Keys: Counts{17, 0, 3}}, dedup: dedupTable{sessions: []session{
		{node: nodeID(1), boot: 2, low: 3, used: 299, results: []result{{3, []byte("\x01\x05+OK\r\n")}, {4, nil}}},
		{node: nodeID(2), boot: 1},
	}}}
}

func diffStates(a, b *State) string {
	return cmp.Diff(a, b, cmp.AllowUnexported(State{}, hintState{}, dedupTable{}, session{}, result{}, upperCount{}, batchState{}, txn.Locks{}, backlog.State{}))
}

func decodeState(b []byte) (*State, error) {
	r, s := codec.NewReader(b), &State{}
	s.Decode(&r)
	if !r.Done() {
		return nil, errors.New("damaged")
	}
	return s, nil
}

func FuzzState(f *testing.F) {
	f.Add(someState().Append(nil))
	f.Add((&State{}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var s *State
		var err error
		bounded(t, len(b), func() { s, err = decodeState(b) })
		if err != nil {
			return
		}
		again, err := decodeState(s.Append(nil))
		if err != nil || diffStates(s, again) != "" {
			t.Fatalf("%v: %s", err, diffStates(s, again))
		}
	})
}

func FuzzEntry(f *testing.F) {
	e := Entry{Kind: Write, ID: RequestID{nodeID(1), 2, 300, 299}, Time: someTime, Seed: 7, MaxValue: 1 << 20}
	e.Commands = []request.Command{words("SET", "a", "1"), words("INCR", "n")}
	f.Add(e.Encode())
	e.Commands = []request.Command{words("SET", "a", "1"), words("GET", "a"), words("INCR", "n")}
	e.Commands[1].Enclosed = 2
	f.Add(e.Encode())
	e.Publishing = Publishing{Receivers: Receivers{1 << 63: 300, 5: 1}, Counted: command.GivenCounted, Messages: []byte("m")}
	f.Add(e.Encode())
	e.Info = &command.InfoSettings{Version: "8.2.0", MaxMemory: 1 << 30, Policy: "allkeys-lru"}
	f.Add(e.Encode())
	e.Kind, e.Publishing, e.Info = Expiry, Publishing{}, nil
	e.Commands = []request.Command{words("a", "b")}
	f.Add(e.Encode())
	e.Kind = Dismissal
	e.Commands = []request.Command{words("\x00\x00\x00\x00\x00\x00\x00\x09")}
	f.Add(e.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		var e Entry
		var err error
		bounded(t, len(b), func() { e, err = DecodeEntry(b, new(CommandBuffer)) })
		if err != nil {
			return
		}
		again, err := DecodeEntry(e.Encode(), new(CommandBuffer))
		if diff := cmp.Diff(e, again, sameSpec); err != nil || diff != "" {
			t.Fatalf("%v: %s", err, diff)
		}
	})
}

func FuzzCommands(f *testing.F) {
	f.Add(AppendCommands(nil, []request.Command{words("SET", "a", ""), words("GET", "a")}))
	f.Add([]byte{1, 0xff, 0xff, 0xff, 0xff, 0x0f, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		var commands []request.Command
		var err error
		bounded(t, len(b), func() { commands, err = DecodeCommands(b) })
		if err != nil {
			return
		}
		again, err := DecodeCommands(AppendCommands(nil, commands))
		if diff := cmp.Diff(commands, again, sameSpec); err != nil || diff != "" {
			t.Fatalf("%v: %s", err, diff)
		}
		for _, c := range commands {
			if len(c.Args) == 0 {
				t.Fatal("a command without a name")
			}
		}
	})
}

func FuzzReplies(f *testing.F) {
	f.Add(AppendReplies(nil, [][]byte{[]byte("+OK\r\n"), {}, []byte("$-1\r\n")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var replies [][]byte
		var err error
		bounded(t, len(b), func() { replies, err = DecodeReplies(b) })
		if err != nil {
			return
		}
		again, err := DecodeReplies(AppendReplies(nil, replies))
		if diff := cmp.Diff(replies, again); err != nil || diff != "" {
			t.Fatalf("%v: %s", err, diff)
		}
	})
}

// Every encoder and decoder round-trips. Otherwise replicas would diverge, or a restart would change the state.
func TestWhatIsWrittenIsRead(t *testing.T) {
	t.Run("entry", func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			u := rapid.Uint64()
			e := Entry{
				Kind: rapid.SampledFrom([]Kind{Write, Expiry, Dismissal, SetTime, CountSplit, Split}).Draw(t, "kind"),
				ID:   RequestID{drawNode.Draw(t, "node"), u.Draw(t, "boot"), u.Draw(t, "number"), u.Draw(t, "low")},
				Time: rapid.Int64().Draw(t, "time"), Seed: u.Draw(t, "seed"), MaxValue: u.Draw(t, "max"), Full: rapid.Bool().Draw(t, "full"),
				TimeSets: u.Draw(t, "sets"),
			}
			e.Commands = drawCommands(t)
			got, err := DecodeEntry(e.Encode(), new(CommandBuffer))
			if diff := cmp.Diff(e, got, sameSpec); err != nil || diff != "" {
				t.Fatalf("%v: %s", err, diff)
			}
		})
	})
	t.Run("replies", func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			replies := rapid.SliceOf(drawBlob).Draw(t, "replies")
			got, err := DecodeReplies(AppendReplies(nil, replies))
			if diff := cmp.Diff(replies, got); err != nil || diff != "" {
				t.Fatalf("%v: %s", err, diff)
			}
		})
	})
	t.Run("partition", func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			u, first := rapid.Uint64(), rapid.Uint16Range(0, slot.Count-1).Draw(t, "first")
			s := State{slots: slot.Range{First: first, End: rapid.Uint16Range(first+1, slot.Count).Draw(t, "end")}}
			s.upper = upperCount{u.Draw(t, "begun"), rapid.Uint16Range(0, slot.Count).Draw(t, "middle"), Sizes{Counts{rapid.Int64().Draw(t, "keys"), 0, 4}, Counts{2: -1}, Counts{3: -200}}, rapid.Uint16().Draw(t, "cleared")}
			for n := range rapid.Uint16Range(0, 3).Draw(t, "kept") {
				s.kept = append(s.kept, KeptSlot{Slot: n * 5000, Keys: Counts{2: rapid.Int64().Draw(t, "kept keys")}, Bytes: Counts{0: -1}})
			}
			r, got := codec.NewReader(s.AppendPartition(nil)), State{}
			got.DecodePartition(&r)
			if diff := diffStates(&s, &got); !r.Done() || diff != "" {
				t.Fatal(diff)
			}
		})
	})
	t.Run("order to split", func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			u := rapid.Uint64()
			o := SplitOrder{rapid.Uint16().Draw(t, "upper"), u.Draw(t, "count"), u.Draw(t, "epoch"), Sizes{Counts{5: rapid.Int64().Draw(t, "keys")}, Counts{5: rapid.Int64().Draw(t, "expiring")}, Counts{5: rapid.Int64().Draw(t, "bytes")}}, quota.Found{}}
			got, err := (&Entry{Commands: o.Commands()}).SplitOrder()
			if err != nil || !reflect.DeepEqual(got, o) {
				t.Fatalf("%v became %v: %v", o, got, err)
			}
		})
	})
	t.Run("state", func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			u := rapid.Uint64()
			s := State{Time: rapid.Int64().Draw(t, "time"), TimeSets: u.Draw(t, "sets"), Sizes: Sizes{Counts{15: rapid.Int64Min(0).Draw(t, "keys")}, Counts{15: 1}, Counts{15: 300}}}
			for range rapid.IntRange(0, 4).Draw(t, "origins") {
				o := session{node: drawNode.Draw(t, "origin"), boot: u.Draw(t, "boot"), low: u.Draw(t, "low"), used: u.Draw(t, "used")}
				for range rapid.IntRange(0, 4).Draw(t, "results") {
					r := result{number: u.Draw(t, "number")}
					if b := drawBlob.Draw(t, "replies"); len(b) > 0 {
						r.replies = b
						s.dedup.inline += len(b)
					}
					o.results = append(o.results, r)
				}
				s.dedup.sessions = append(s.dedup.sessions, o)
			}
			got, err := decodeState(s.Append(nil))
			if diff := diffStates(&s, got); err != nil || diff != "" {
				t.Fatalf("%v: %s", err, diff)
			}
		})
	})
}

func drawCommands(t *rapid.T) []request.Command {
	commands := []request.Command{}
	for range rapid.IntRange(0, 5).Draw(t, "commands") {
		var c [][]byte
		for range rapid.IntRange(1, 5).Draw(t, "args") {
			c = append(c, drawBlob.Draw(t, "arg"))
		}
		commands = append(commands, request.NewCommand(c...))
	}
	return commands
}

// Missing or additional bytes are an error. They never yield a smaller valid value.
func TestNothingFollowsAndNothingIsMissing(t *testing.T) {
	e := Entry{Kind: Write, ID: RequestID{nodeID(1), 2, 300, 299}, Commands: []request.Command{words("GET", "a")}}
	decoders := map[string]struct {
		whole  []byte
		decode func([]byte) error
	}{
		"commands": {AppendCommands(nil, []request.Command{words("GET", "a")}), func(b []byte) error { _, err := DecodeCommands(b); return err }},
		"entry":    {e.Encode(), func(b []byte) error { _, err := DecodeEntry(b, new(CommandBuffer)); return err }},
		"replies":  {AppendReplies(nil, [][]byte{[]byte("+OK\r\n")}), func(b []byte) error { _, err := DecodeReplies(b); return err }},
		"state":    {someState().Append(nil), func(b []byte) error { _, err := decodeState(b); return err }},
	}
	for name, d := range decoders {
		if err := d.decode(d.whole); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for n := range len(d.whole) {
			if d.decode(d.whole[:n]) == nil {
				t.Errorf("%s: %d of %d bytes were taken for all", name, n, len(d.whole))
			}
		}
		if d.decode(append(bytes.Clone(d.whole), 0)) == nil {
			t.Errorf("%s: a byte too many went unnoticed", name)
		}
	}
}

// A count that exceeds the input causes no allocation.
func TestLargePromisesCostNothing(t *testing.T) {
	huge := binary.AppendUvarint(nil, 1<<40)
	for name, in := range map[string][]byte{
		"commands":  huge,
		"arguments": append([]byte{1}, huge...),
		"argument":  append([]byte{1, 1}, huge...),
		"many":      append(binary.AppendUvarint(nil, 60_000), bytes.Repeat([]byte{0xff}, 60_000)...),
	} {
		bounded(t, len(in), func() {
			if _, err := DecodeCommands(in); err == nil {
				t.Errorf("%s: was taken", name)
			}
			if _, err := DecodeReplies(in); err == nil && name != "argument" {
				t.Errorf("%s: was taken as replies", name)
			}
		})
	}
}

// After any exchanges of databases, each one still has its own keys.
func TestDatabaseOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var order DatabaseOrder
		var want [record.Databases]record.Database
		for i := range want {
			want[i] = record.Database(i)
		}
		for range rapid.IntRange(0, 40).Draw(t, "swaps") {
			a, b := rapid.Uint8Range(0, 15).Draw(t, "a"), rapid.Uint8Range(0, 15).Draw(t, "b")
			order = order.swap(a, b)
			want[a], want[b] = want[b], want[a]
		}
		for i, db := range want {
			if got := order.Stored(uint8(i)); got != db || !order.valid() {
				t.Fatalf("database %d is stored as %d, want %d", i, got, db)
			}
		}
	})
	if DatabaseOrder(1).valid() {
		t.Error("two databases with the same keys are valid")
	}
}

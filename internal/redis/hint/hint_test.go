package hint_test

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
)

func parse(line string) request.Command { return request.NewCommand(bytes.Fields([]byte(line))...) }

func sampleRun() hint.Run {
	other := parse("sadd cart:2 a b")
	other.Database = 15
	return hint.Run{Stream: hint.Stream{Origin: ident.NodeID{1, 2}, Boot: 3, Serial: 4}, Hints: []hint.Hint{
		{Number: 1, Command: parse("set cart:1 v"), Time: 5},
		{Number: 7, Command: other},
		{Number: 8, Command: parse("incr cart:3"), Time: 1500, Role: 2},
	}}
}

// The reply to a command with a condition would be a guess that a program relies on.
func TestOnlyUnconditionalWritesToOneKeyCanBeHints(t *testing.T) {
	for want, lines := range map[hint.Kind][]string{
		hint.Set:            {"SET k v", "set k v EX 1", "set k v pxat 1", "set k v KeepTTL", "setex k 1 v", "psetex k 1 v", "quord.put k v"},
		hint.Delete:         {"del k", "unlink k", "quord.del k"},
		hint.Increment:      {"incr k", "decr k", "incrby k 2", "decrby k 2"},
		hint.Expire:         {"expire k 1", "pexpire k 1", "expireat k 1", "pexpireat k 1"},
		hint.IncrementField: {"hincrby k f 1"},
		hint.SetFields:      {"hset k f v", "hmset k f v g w"},
		hint.EditMembers:    {"hdel k f g", "sadd k m", "srem k m n"},
		hint.None: {
			"set k v nx", "set k v xx", "set k v get", "set k v ifeq x", "set k v ex 1 nx", "set k", "setnx k v", "getset k v", "del a b",
			"expire k 1 nx", "quord.put k v w 2", "quord.del k w 2", "hset k f v g", "hsetnx k f v", "spop k", "lpush k v", "get k", "mset k v",
			"eval x 0", "nothing k", "incr", "config set a b",
		},
	} {
		for _, line := range lines {
			c := parse(line)
			if got := hint.KindOf(&c); got != want {
				t.Errorf("%s has the kind %d, want %d", line, got, want)
			}
		}
	}
}

func TestTheTimeOfAHint(t *testing.T) {
	const now = 10_000
	for name, c := range map[string]struct{ time, previous, want int64 }{
		"its own time":            {7000, 0, 7000},
		"after the previous hint": {7000, 9000, 9000},
		"never in the future":     {2 * now, 0, now},
		"unknown":                 {0, 0, now},
	} {
		if got := (&hint.Hint{Time: c.time}).TimeIn(c.previous, now); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestMessagesSurviveTheirEncoding(t *testing.T) {
	merge := hint.Merge{Slots: slot.Range{First: 8192, End: slot.Count}, Run: sampleRun()}
	r := merge.Request(3)
	if got, err := hint.DecodeMerge(r.Commands[0].Args[1]); err != nil || !reflect.DeepEqual(got, merge) || !hint.IsMerge(r.Commands) {
		t.Errorf("the merge became %+v: %v", got, err)
	}
	preview := hint.Preview{Runs: []hint.Run{sampleRun(), sampleRun()}, Command: parse("get k")}
	preview.Command.RESP3 = true
	if got, err := hint.DecodePreview(preview.Encode().Args[1]); err != nil || !reflect.DeepEqual(got, preview) {
		t.Errorf("the preview became %+v: %v", got, err)
	}
	merged := hint.Merged{Mark: 7, Time: 8, Stop: hint.NoRoom}
	if got, err := hint.ParseMerged(merged.Append(nil)); err != nil || got != merged {
		t.Errorf("the reply to a merge became %+v: %v", got, err)
	}
	previewed := hint.Previewed{Marks: []uint64{0, 9}, Reply: []byte("-ERR no\r\n")}
	if got, err := hint.ParsePreviewed(previewed.Append(nil)); err != nil || !reflect.DeepEqual(got, previewed) {
		t.Errorf("the reply to a preview became %+v: %v", got, err)
	}
}

// A mark would cover a hint that comes after a later one.
func TestAMergeWithHintsOutOfOrderIsRefused(t *testing.T) {
	m := hint.Merge{Slots: slot.All, Run: sampleRun()}
	slices.Reverse(m.Hints)
	if _, err := hint.DecodeMerge(m.Request(0).Commands[0].Args[1]); err == nil {
		t.Error("the merge was decoded")
	}
}

func TestAMergeIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: hint.MaxMergeHints, hint.MaxMergeBytes / 2: 2, 2 * hint.MaxMergeBytes: 1} {
		m := hint.Merge{Slots: slot.All}
		c := request.NewCommand([]byte("set"), []byte("k"), make([]byte, size))
		for n := uint64(1); m.Add(hint.Hint{Number: n, Command: c}); n++ {
		}
		if got, err := hint.DecodeMerge(m.Request(0).Commands[0].Args[1]); err != nil || len(got.Hints) != want {
			t.Errorf("values of %d bytes: %d hints, want %d: %v", size, len(got.Hints), want, err)
		}
	}
}

func FuzzDecodeMerge(f *testing.F) {
	f.Add((&hint.Merge{Slots: slot.All, Run: sampleRun()}).Request(0).Commands[0].Args[1])
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := hint.DecodeMerge(b)
		if err != nil {
			return
		}
		again, err := hint.DecodeMerge(m.Request(0).Commands[0].Args[1])
		if err != nil || !reflect.DeepEqual(again, m) || hint.MergeSlots(b) != m.Slots {
			t.Fatalf("%+v became %+v: %v", m, again, err)
		}
		for i := range m.Hints {
			if h := &m.Hints[i]; len(h.Append(nil)) > h.Size() || h.TimeIn(0, 1000) > 1000 || hint.KindOf(&h.Command) > hint.EditMembers {
				t.Fatalf("%+v has a wrong size, time or kind", h)
			}
		}
	})
}

func FuzzDecodePreview(f *testing.F) {
	f.Add((&hint.Preview{Runs: []hint.Run{sampleRun()}, Command: parse("get k")}).Encode().Args[1])
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := hint.DecodePreview(b)
		if err != nil {
			return
		}
		if again, err := hint.DecodePreview(p.Encode().Args[1]); err != nil || !reflect.DeepEqual(again, p) {
			t.Fatalf("%+v became %+v: %v", p, again, err)
		}
	})
}

func FuzzParseReplies(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := hint.ParseMerged(b); err == nil {
			if again, err := hint.ParseMerged(m.Append(nil)); err != nil || again != m {
				t.Fatalf("%+v became %+v: %v", m, again, err)
			}
		}
		if p, err := hint.ParsePreviewed(b); err == nil {
			if again, err := hint.ParsePreviewed(p.Append(nil)); err != nil || !reflect.DeepEqual(again, p) {
				t.Fatalf("%+v became %+v: %v", p, again, err)
			}
		}
	})
}

func FuzzDecodeRejections(f *testing.F) {
	run := sampleRun()
	f.Add((&hint.Rejection{Serial: 1, Time: 2, Reason: "ERR no", Stream: run.Stream, Hint: run.Hints[1]}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := hint.DecodeRejections(b)
		if err != nil {
			return
		}
		var encoded []byte
		for i := range list {
			encoded = list[i].Append(encoded)
		}
		if again, err := hint.DecodeRejections(encoded); err != nil || !reflect.DeepEqual(again, list) {
			t.Fatalf("%+v became %+v: %v", list, again, err)
		}
	})
}

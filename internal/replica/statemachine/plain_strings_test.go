package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
	"pgregory.net/rapid"
)

// lengthStore returns only the length of each plain string.
type lengthStore struct {
	kv.Store
	lengths *int
}

func (s lengthStore) GetOrLength(key []byte) ([]byte, int, error) {
	value, err := s.Get(key)
	if err != nil || !IsPlainString(key, value) {
		return value, 0, err
	}
	*s.lengths++
	return nil, len(value), nil
}

func drawStringCommand(t *rapid.T) request.Command {
	line := rapid.SampledFrom([]string{
		"set K V", "set K V", "set K V", "set K V px 1", "set K V pxat 1", "set K V get", "set K V keepttl", "setex K 9 V", "mset K V b V", "get K", "append K V",
		"del K", "rename K b", "copy K b replace", "pexpire K 1", "sadd K V", "sunionstore K b", "bitop or K a b", "incr K",
	}).Draw(t, "command")
	value := strings.Repeat("7", rapid.SampledFrom([]int{1, 800, 5000, maxPlainBytes - 14, maxPlainBytes - 13, maxPlainBytes}).Draw(t, "length"))
	return commandOf(strings.NewReplacer("K", rapid.SampledFrom([]string{"a", "b"}).Draw(t, "key"), "V", value).Replace(line))
}

// One replica may know only the length of a string that another one has read. Both must have the same replies, work, sizes and changes,
// also if a write is undone.
func TestALengthChangesNoResult(t *testing.T) {
	lengths := 0
	rapid.Check(t, func(t *rapid.T) {
		stores := [2]kv.Store{lengthStore{memstore.New(), &lengths}, memstore.New()}
		rules := rapid.SampledFrom([]format.Number{format.Oldest, format.Newest}).Draw(t, "format")
		for index := range uint64(12) {
			commands := rapid.SliceOfN(rapid.Custom(drawStringCommand), 1, 4).Draw(t, "commands")
			limits := rapid.SliceOfN(rapid.SampledFrom([]int{maxCommandBytes, maxCommandBytes, 1, 3000}), 4, 4).Draw(t, "limits")
			unwatched := rapid.IntRange(0, 5).Draw(t, "unwatched") == 0
			moment := rapid.SampledFrom([]record.Moment{{}, {Moves: 1, Position: 300}}).Draw(t, "moment")
			var results [2]string
			for i, store := range stores {
				m := &ApplyContext{Tx: &Tx{store: store}, Index: 1 + index, Time: someTime + int64(index), MaxValue: 1 << 20, Format: rules, Notify: ^eval.EventClasses(0)}
				v := NewData(slot.All).newWriteView(m)
				v.moment, v.change = moment, moment.Position
				for j := range commands {
					m.Tx.maxCommand, v.unwatched = limits[j], unwatched
					results[i] += fmt.Sprintf("%.200q, work %d; ", v.evaluateAt(&commands[j], m.Time), v.work)
				}
				results[i] += fmt.Sprintf("sizes %v, events %v, changes %x, error %v", m.Sizes, m.Events, m.Tx.checksum(0, 0), m.Tx.err)
				if _, err := store.Apply(&kv.Write{State: m.Tx.ops}, false); err != nil {
					t.Fatal(err)
				}
			}
			if results[0] != results[1] {
				t.Fatalf("with lengths: %s\nwith values: %s", results[0], results[1])
			}
		}
	})
	if lengths == 0 {
		t.Error("no write has asked for a length")
	}
}

// After the first move of any keys, each record has a moment. That must not end the use of lengths in the whole cluster.
func TestAStringWithAMomentIsPlain(t *testing.T) {
	key := record.AppendKey(nil, 0, 0, []byte("k"))
	for _, c := range []struct {
		record.Record
		plain bool
	}{
		{record.Record{Kind: record.String, Moves: 1, Written: 2, Change: 3}, true},
		{record.Record{Kind: record.String, ExpireAt: 1}, false},
		{record.Record{Kind: record.String, Elements: record.Elements{Number: 1}}, false},
		{record.Record{Kind: record.Hash}, false},
	} {
		if IsPlainString(key, c.Append(nil, key)) != c.plain {
			t.Errorf("%+v counts as plain: %v", c.Record, !c.plain)
		}
	}
}

package txn

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A tablet must never evaluate a command that may need the data of another one.
func TestDivisible(t *testing.T) {
	for line, want := range map[string]bool{
		"SET a 1": true, "MSET a 1 b 2": true, "DEL a b": true, "MGET a b": true, "ZADD a 1 x": true, "XGROUP CREATE a g 0": true, "BLPOP a 0": true,
		"MSET a 1 b": false, "MSETNX a 1 b 2": false, "RENAME a b": false, "MOVE a 1": false, "SORT a": false, "BLPOP a b 0": false,
		"ZUNIONSTORE a 1 b": false, "EVAL text 1 a": false, "SPUBLISH a b": false, "FLUSHDB": false, "NOTHING a": false,
	} {
		c := request.NewCommand(bytes.Fields([]byte(line))...)
		tx := eval.Transaction{Commands: []request.Command{c}}
		if alone, inside := Divisible(tx.Commands), Divisible([]request.Command{request.NewCommand(tx.Encode(true)...)}); alone != want || inside != want {
			t.Errorf("%s is divisible: %t, and in a transaction: %t", line, alone, inside)
		}
		if tx.Watched = []eval.WatchedKey{{Key: []byte("a")}}; Divisible([]request.Command{request.NewCommand(tx.Encode(true)...)}) {
			t.Errorf("%s is divisible after WATCH", line)
		}
	}
}

// The carrier stores its changes in parts, and would lose them if these did not fit together.
func TestChangesAroundTheirHistory(t *testing.T) {
	for _, writer := range []uint64{0, 7} {
		c := Changes{Time: 1, Keys: []Change{{Key: Key{Name: "a"}}, {Key: Key{Name: "b"}, Writer: writer}}}
		before, after := c.AroundHistory()
		c.History = bytes.Repeat([]byte("h"), 300)
		if got := slices.Concat(before, codec.AppendBlob(nil, c.History), after); !bytes.Equal(got, c.Append(nil)) {
			t.Errorf("with the writer %d: %q", writer, got)
		}
	}
}

func FuzzShares(f *testing.F) {
	commands := AppendShared(nil, Origin{true, true, 9}, 15, []byte("SET"), [][]byte{[]byte("k"), []byte("v")})
	output := (&Output{[]byte("+OK\r\n"), []byte("h"), []eval.Event{{Database: 15, Name: "set", Key: []byte("k")}}}).Append(nil)
	f.Add((&Fetch{Share: &Share{6, 1, 2, 3, true, 4, 5, 6, 7, 8, []byte("mark"), commands}}).Append(nil))
	f.Add((&Result{1, 2, 3, 4, output, []byte("rest")}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := DecodeFetch(b); err == nil && m.Share != nil {
			if again, err := DecodeFetch(m.Append(nil)); err != nil || !reflect.DeepEqual(m, again) {
				t.Fatalf("%+v has become %+v, %v", m.Share, again.Share, err)
			}
			list, _ := m.Share.Decode()
			if slices.ContainsFunc(list, func(c Shared) bool { return c.Command.UsesOtherKeys() }) {
				t.Fatalf("a share has the commands %v", list)
			}
		}
		if m, err := DecodeResult(b); err == nil {
			r := codec.NewReader(m.Outputs)
			first := DecodeOutput(&r)
			second := codec.NewReader(first.Append(nil))
			if again := DecodeOutput(&second); !r.Failed() && !reflect.DeepEqual(first, again) {
				t.Fatalf("%+v has become %+v", first, again)
			}
		}
	})
}

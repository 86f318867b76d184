package history

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/resp"
)

func del(key string, cause Cause, value []byte) Command {
	return Command{Database: 15, Cause: cause, Args: [][]byte{[]byte("DEL"), []byte(key)}, Value: value}
}

var replyWithCauses = Reply{"cursor", 12, []Transaction{{Position{0, 5}, 10, false, []Command{
	del("a", NoCause, nil), del("b", Expired, []byte("v")), del("c", Expired, []byte{}), del("d", Expired, nil), del("e", Evicted, nil),
}}}}

// Programs rely on the form of the causes. Those that do not ask for them get the reply of earlier versions.
func TestTheFormOfCauses(t *testing.T) {
	const common = "[cursor 12 [[0-5 10 0 [[15 DEL a] [15 DEL b] [15 DEL c] [15 DEL d] [15 DEL e]]"
	v, _, _ := resp.Parse(replyWithCauses.Append(nil))
	if got := fmt.Sprint(plain(v)); got != common+"]]]" {
		t.Errorf("without the option, the reply is %s", got)
	}
	v, _, _ = resp.Parse(replyWithCauses.AppendWithCauses(nil))
	if got := fmt.Sprint(plain(v)); got != common+" [[1 expired v] [2 expired ] [3 expired] [4 evicted]]]]]" {
		t.Errorf("with the option, the reply is %s", got)
	}
	if got, err := ParseReply(plain(v)); err != nil || !reflect.DeepEqual(got, replyWithCauses) {
		t.Errorf("parsed as %+v, %v", got, err)
	}
}

func stored(c Command) []byte {
	b := BeginCommand(nil, c.Database, c.Args[0], len(c.Args)-1)
	for _, arg := range c.Args[1:] {
		b = codec.AppendBlob(b, arg)
	}
	return AddCause(b, 0, c.Cause, c.Value)
}

// Every later version reads the records that a tablet has stored.
func TestStoredCauses(t *testing.T) {
	for text, want := range map[string]Command{
		"\x0f\x02\x03DEL\x01k":      del("k", NoCause, nil),
		"\x1f\x02\x03DEL\x01k":      del("k", Expired, nil),
		"\x9f\x02\x03DEL\x01k\x00":  del("k", Expired, []byte{}),
		"\x9f\x02\x03DEL\x01k\x01v": del("k", Expired, []byte("v")),
		"\x2f\x02\x03DEL\x01k":      del("k", Evicted, nil),
		"\x3f\x02\x03DEL\x01k":      del("k", Damaged, nil),
	} {
		r := codec.NewReader([]byte(text))
		if got, _ := ReadCommand(&r, nil); !r.Done() || !reflect.DeepEqual(got, want) || string(stored(want)) != text {
			t.Errorf("%q is read as %+v, and %+v is stored as %q", text, got, want, stored(want))
		}
	}
}

func FuzzReadCommand(f *testing.F) {
	f.Add(stored(del("k", Expired, []byte("v"))))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := codec.NewReader(b)
		c, _ := ReadCommand(&r, nil)
		if r.Failed() {
			return
		}
		r = codec.NewReader(stored(c))
		again, _ := ReadCommand(&r, nil)
		if again.Args[0] = c.Args[0]; !r.Done() || !reflect.DeepEqual(again, c) { // a name is stored in upper case
			t.Errorf("%+v became %+v", c, again)
		}
	})
}

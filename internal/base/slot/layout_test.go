package slot

import (
	"reflect"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
)

// A key is where the longest of its prefixes says, so that keyspaces can be within others.
func TestLayout(t *testing.T) {
	var kept []Keyspace
	for _, k := range []Keyspace{{Database: 3}, {Prefix: "bull:"}, {Prefix: "bull:mail:"}, {Prefix: "{a}"}} {
		kept = With(kept, k, true)
	}
	if err := CheckKept(kept); err != nil {
		t.Fatal(err)
	}
	l := &Layout{Version: 1, Kept: kept}
	for _, c := range []struct {
		database uint8
		key      string
		want     uint16
	}{
		{0, "bull:1", Of([]byte("bull:"))},
		{0, "bull:{x}1", Of([]byte("bull:"))},
		{3, "bull:1", Of([]byte("bull:"))},
		{0, "bull:mail:1", Of([]byte("bull:mail:"))},
		{0, "{a}:1", Of([]byte("a"))},
		{3, "other", Of([]byte("3"))},
		{0, "other", Of([]byte("other"))},
		{0, "bull", Of([]byte("bull"))},
	} {
		if got := l.Slot(c.database, []byte(c.key)); got != c.want {
			t.Errorf("%s in database %d has slot %d, want %d", c.key, c.database, got, c.want)
		}
	}
	if got := (*Layout)(nil).Slot(3, []byte("bull:1")); got != Of([]byte("bull:1")) {
		t.Errorf("without a layout: slot %d", got)
	}
	if !l.Keeps(3) || l.Keeps(0) {
		t.Error("database 3 is kept together, and database 0 is not")
	}
	next := With(kept, Keyspace{Prefix: "bull:"}, false)
	change := &Layout{Version: 2, Kept: kept, Next: next, Changing: true}
	for key, want := range map[string]bool{"bull:1": true, "bull:mail:1": false, "other": false} {
		if change.Moves(0, []byte(key)) != want {
			t.Errorf("the change moves %s: %t", key, !want)
		}
	}
}

// Every node must decode the layout of another one, and refuse a damaged one.
func FuzzLayout(f *testing.F) {
	kept := []Keyspace{{Prefix: "bull:"}, {Prefix: "s:"}, {Database: 15}}
	for _, l := range []*Layout{nil, {Version: 7}, {Version: 8, Kept: kept}, {Version: 9, Kept: kept, Next: kept[:1], Changing: true}} {
		f.Add(l.Append(nil))
	}
	f.Add((*Layout)(nil).WithPhase(kept[0], Open).WithPhase(kept[2], Draining).Append(nil))
	f.Add(moving(f, moving(f, nil, kept, families(f, "queue", "que")).Arrived(), nil, families(f, "bull:a:")).Append(nil))
	f.Add([]byte("\x01\x02\x00"))
	f.Add([]byte("\x01\x00\x02\x00\x01a\x00\x02ab"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := codec.NewReader(b)
		l := DecodeLayout(&r)
		if !r.Done() {
			return
		}
		again := codec.NewReader(l.Append(nil))
		if got := DecodeLayout(&again); !again.Done() || !reflect.DeepEqual(got, l) {
			t.Fatalf("%v becomes %v", l, got)
		}
	})
}

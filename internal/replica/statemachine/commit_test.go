package statemachine

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/replica/txn"
)

func FuzzCommit(f *testing.F) {
	c := Commit{txn.ID{Term: 1, Serial: 2}, []uint32{0, 1024}, []CommitResult{{RequestID{nodeID(1), 2, 4, 3}, [][]byte{[]byte("+OK\r\n"), {0}}}}, []Script{{[]byte("return 1"), true}}, 0, nil}
	f.Add(c.Append(nil))
	c.Carrier, c.Tail = 1024, []byte("tail")
	f.Add(c.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var c Commit
		var err error
		bounded(t, len(b), func() { c, err = decodeCommit(b) })
		if err != nil {
			return
		}
		if again, err := decodeCommit(c.Append(nil)); err != nil || !bytes.Equal(again.Append(nil), c.Append(nil)) {
			t.Fatalf("%+v has become %+v, %v", c, again, err)
		}
	})
}

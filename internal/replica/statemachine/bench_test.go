package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// BenchmarkRead measures GET of a 100-byte value without the store.
func BenchmarkRead(b *testing.B) {
	key := []byte("key:000000001234")
	stored := record.AppendKey(nil, 0, slot.Of(key), key)
	r := record.Record{Kind: record.String, Version: 1, Value: make([]byte, 100)}
	state := &flatState{values: map[string][]byte{string(stored): r.Append(nil, stored)}}
	commands := []request.Command{request.NewCommand([]byte("GET"), key)}
	d := NewData(slot.All)
	var replies [][]byte
	b.ReportAllocs()
	for b.Loop() {
		replies, _ = d.Read(&ReadContext{State: state}, commands, replies[:0])
	}
	if len(replies) != 1 || len(replies[0]) != len("$100\r\n")+100+2 {
		b.Fatalf("%q", replies)
	}
}

package wire

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// BenchmarkDecode decodes the messages of one forwarded command: the request, the leader's Raft message and the
// response.
func BenchmarkDecode(b *testing.B) {
	frame := framed(
		&Request{ID: 300, Tablet: 700, Write: true, Boot: 1 << 60, Number: 9000, Low: 8990, Commands: make([]byte, 120)},
		Raft{Tablet: 700, Body: make([]byte, 200)},
		&Response{ID: 300, Outcome: request.Done, Leader: nodeID(1), Epoch: 4, Replies: []byte("+OK\r\n")},
	)
	b.ReportAllocs()
	for b.Loop() {
		if err := Each(frame, func(any) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
}

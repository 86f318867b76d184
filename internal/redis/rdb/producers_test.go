package rdb_test

import (
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// Parse takes no memory for the messages of producers, of which each may have only three bytes in a payload.
func TestMessagesStayInThePayload(t *testing.T) {
	want := make([]rdb.Message, 30_000)
	for i := range want {
		want[i] = rdb.Message{Producer: []byte{'a' + byte(i/10_000)}, Name: []byte("m"), ID: rdb.StreamID{Time: uint64(i % 60)}}
	}
	p := rdb.NewProducers()
	p.Messages = slices.Values(want)
	payload := rdb.AppendStream(nil, &rdb.StreamInfo{Producers: p}, func(func(rdb.StreamEntry) bool) {})

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	v, err := rdb.Parse(payload, len(payload))
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}
	if took := after.TotalAlloc - before.TotalAlloc; took > uint64(len(payload)) {
		t.Errorf("a payload of %d bytes took %d", len(payload), took)
	}
	for range 2 {
		if got := slices.Collect(v.Stream().Producers.Messages); !reflect.DeepEqual(got, want) {
			t.Errorf("the payload has other messages: %d of %d", len(got), len(want))
		}
	}
}

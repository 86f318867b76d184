package redisfile

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
)

func TestStreamRefusesAWrongID(t *testing.T) {
	s := stream{key: rdb.Record{Key: []byte("events")}}
	if err := s.add([]string{"XADD", "7-3", "f", "v"}, 0); err != nil || s.entries[0].ID != (rdb.StreamID{Time: 7, Number: 3}) {
		t.Fatalf("entries %v, error %v", s.entries, err)
	}
	for _, words := range [][]string{
		{"XADD", "7-x", "f", "v"},
		{"XSETID", "7-x", "ENTRIESADDED", "1", "MAXDELETEDID", "0-0"},
		{"XGROUP", "CREATE", "g", "7-x"},
	} {
		if err := s.add(words, 0); err == nil || !strings.Contains(err.Error(), `key "events": "7-x"`) {
			t.Errorf("%v: got %v, want an error that names the key and the ID", words, err)
		}
	}
}

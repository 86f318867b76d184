package collection_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// A queue that was made in format 1 lives for years, so it must not keep stepping over its deleted elements.
func TestWritesConvertCollectionsOfFormat1(t *testing.T) {
	for _, c := range []struct{ setup, add, read string }{
		{"PING", "RPUSH k %d", "LRANGE k 0 -1"},
		{"PING", "SADD k %d", "SMEMBERS k"},
		{"PING", "ZADD k 1 %d", "ZRANGE k 0 -1 WITHSCORES"},
		{"PING", "HSETEX k EX 100 FIELDS 1 %d v", "HGETALL k"},
		{"XGROUP CREATE k g 0 MKSTREAM", "XADD k 1-%d f v", "XINFO STREAM k FULL COUNT 0"},
	} {
		for length, want := range map[int]bool{300: true, 5000: false} {
			stays, raised := &memview.View{Rules: format.Oldest, Time: 1}, &memview.View{Rules: format.Oldest, Time: 1}
			run := func(v *memview.View, line string) string {
				var args [][]byte
				for _, w := range strings.Fields(line) {
					args = append(args, []byte(w))
				}
				if line == "PING" {
					return ""
				}
				v.Spend(-v.Spend(0)) // each command is a log entry
				return string(command.Evaluate(v, command.Resolve(args), args, nil))
			}
			for _, v := range []*memview.View{stays, raised} {
				run(v, c.setup)
				for i := range length + 256 {
					if v == raised && i == length {
						v.Rules = format.Number(2)
					}
					run(v, fmt.Sprintf(c.add, i+1))
				}
			}
			if got, want := run(raised, c.read), run(stays, c.read); got != want || len(got) < length {
				t.Errorf("%s: %.200q, want %.200q", c.read, got, want)
			}
			r, _ := raised.Get([]byte("k"))
			old, _ := stays.Get([]byte("k"))
			if collection.IsPaged(&r) != want || collection.IsPaged(&old) {
				t.Errorf("%s, %d times: paged: %t, and in format 1: %t", c.add, length, collection.IsPaged(&r), collection.IsPaged(&old))
			}
			if got, want := collection.ElementBytes(&r), collection.ElementBytes(&old); got != want {
				t.Errorf("%s: %d bytes are counted, want %d", c.add, got, want)
			}
		}
	}
}

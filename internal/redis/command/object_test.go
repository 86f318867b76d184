package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The size of a large collection includes its elements, which are not part of the key's record.
func TestMemoryUsageIncludesElements(t *testing.T) {
	v, long := &memview.View{}, []byte(strings.Repeat("x", 10_000))
	usage := func(key string) int64 {
		reply := run(v, [][]byte{[]byte("MEMORY"), []byte("USAGE"), []byte(key)})
		n, ok := resp.ParseInt([]byte(strings.Trim(string(reply), ":\r\n")))
		if !ok {
			t.Fatalf("MEMORY USAGE %s answers %q", key, reply)
		}
		return n
	}
	for _, c := range [...]struct{ command, key, member string }{{"RPUSH", "list", ""}, {"HSET", "hash", "field"}} {
		args := [][]byte{[]byte(c.command), []byte(c.key)}
		if c.member != "" {
			args = append(args, []byte(c.member))
		}
		run(v, append(args, long))
		if n := usage(c.key); n < 10_000 || n > 10_200 {
			t.Errorf("a %s with one value of 10000 bytes takes %d", c.key, n)
		}
		run(v, [][]byte{[]byte("COPY"), []byte(c.key), []byte("copy"), []byte("REPLACE")})
		if n, m := usage(c.key), usage("copy"); m < n-1 || m > n+1 {
			t.Errorf("the copy of a %s takes %d bytes instead of %d", c.key, m, n)
		}
	}
}

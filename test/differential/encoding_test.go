package differential

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Tools that choose a way to read a value by its encoding find that of Redis.
func TestEncodingsAgreeWithRedis(t *testing.T) {
	redis, view := newTestRedis(t), &memview.View{}
	long := strings.Repeat("x", 65)
	for i, command := range []string{"SET k %s", "RPUSH k %s", "SADD k %s", "HSET k %s v", "HSET k f %s", "ZADD k 1 %s", "XADD k * f %s"} {
		for _, elements := range [][]string{{"1"}, {"-9223372036854775808"}, {"9223372036854775808"}, {"+1"}, {"01"}, {"a"}, {long[1:]}, {"1", long}, numbers(128), numbers(129), numbers(512), numbers(513)} {
			both := func(args ...string) (want, got string) {
				parts := make([][]byte, len(args))
				for i, a := range args {
					parts[i] = []byte(a)
				}
				return string(do(t, redis, args...)), string(evaluate(view, parts))
			}
			both("DEL", "k")
			for _, e := range elements {
				both(strings.Fields(fmt.Sprintf(command, e))...)
			}
			if want, got := both("OBJECT", "ENCODING", "k"); got != want {
				t.Errorf("command %d, %d elements, the last one %.20s: %q, Redis replies %q", i, len(elements), elements[len(elements)-1], got, want)
			}
		}
	}
}

// numbers returns n different numbers.
func numbers(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint(i))
	}
	return texts
}

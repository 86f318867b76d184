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
			both(t, redis, view, "DEL", "k")
			for _, e := range elements {
				both(t, redis, view, strings.Fields(fmt.Sprintf(command, e))...)
			}
			if want, got := both(t, redis, view, "OBJECT", "ENCODING", "k"); got != want {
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

// both sends a command to Redis and to the evaluation, and returns the replies.
func both(t *testing.T, redis *Redis, view *memview.View, args ...string) (want, got string) {
	parts := make([][]byte, len(args))
	for i, a := range args {
		parts[i] = []byte(a)
	}
	return string(do(t, redis, args...)), string(evaluate(view, parts))
}

// Programs show the members of a small set of integers without sorting them.
func TestSmallSetsOfIntegersHaveTheOrderOfRedis(t *testing.T) {
	redis, view := newTestRedis(t), &memview.View{}
	for _, members := range [][]string{{"10", "9", "100"}, {"0", "9223372036854775807", "-1", "-9223372036854775808", "-20"}, numbers(129), numbers(512)} {
		both(t, redis, view, append([]string{"SADD", "k"}, members...)...)
		both(t, redis, view, "SADD", "other", "9", "10", "0", "-1", "77")
		for _, line := range []string{
			"SMEMBERS k", "SSCAN k 0", "SSCAN k 0 COUNT 1 MATCH 1*", "SRANDMEMBER k 600", "SINTER k other", "SUNION other k", "SDIFF k other",
			"SORT k BY nosort", "SORT k BY nosort LIMIT 1 2", "SPOP k 600",
		} {
			if len(members) == 512 && strings.HasPrefix(line, "SUNION") {
				continue // the result is no small set
			}
			if want, got := both(t, redis, view, strings.Fields(line)...); got != want {
				t.Errorf("%s, with %d members: %.80q, Redis replies %.80q", line, len(members), got, want)
			}
		}
	}
}

// A stream that is trimmed with ~ takes no more room than in Redis if its entries are large, and can be emptied.
func TestApproximateTrimmingAgreesWithRedis(t *testing.T) {
	redis, view := newTestRedis(t), &memview.View{Max: 1 << 20}
	agree := func(format string, args ...any) {
		t.Helper()
		if want, got := both(t, redis, view, strings.Fields(fmt.Sprintf(format, args...))...); got != want {
			t.Fatalf("%.60s: %q, Redis replies %q", fmt.Sprintf(format, args...), got, want)
		}
	}
	for _, entries := range []int{1, 99, 100, 250} {
		for i := range entries {
			agree("XADD s %d-%d f v", entries, i)
		}
		if entries < 100 {
			agree("XTRIM s MAXLEN ~ 1")
		}
		agree("XTRIM s MAXLEN ~ 0")
		agree("XLEN s")
	}
	for _, size := range []int{3000, 100_000} {
		for i := range 20 {
			agree("XADD s%d MAXLEN ~ 5 1-%d f %s", size, i, strings.Repeat("x", size))
			agree("XLEN s%d", size)
		}
	}
}

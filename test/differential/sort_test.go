package differential

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Weights that are texts sort as in Redis. The random sequences cannot have them: Redis gives no order to equal weights.
func TestSortByTextsAgreesWithRedis(t *testing.T) {
	redis, view := newTestRedis(t), &memview.View{Max: maxValue}
	for _, line := range []string{
		"RPUSH l 1 2 3 4", "MSET w1 pear w2 Apple w4 apple", "HSET h1 f d", "HSET h2 f c", "HSET h3 f b", "HSET h4 f a",
		"SORT l BY w* ALPHA", "SORT l BY w* ALPHA DESC LIMIT 1 2", "SORT l BY h*->f ALPHA GET # GET h*->f", "SORT l BY w*",
		"SORT l BY h*->f ALPHA STORE s", "LRANGE s 0 -1", "SORT w1", "SORT_RO l STORE x", "SORT l BY", "SORT l LIMIT 1", "SORT l GET",
	} {
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		want, err := redis.Do(args)
		if err != nil {
			t.Fatal(err)
		}
		if got := evaluate(view, args); string(got) != string(want) {
			t.Errorf("%s\nredis: %q\nquord: %q", line, want, got)
		}
	}
}

// clearErrno has Redis parse a number, without an effect. Its SORT refuses all numbers while errno is ERANGE from an earlier command.
func clearErrno(t *testing.T, redis *Redis) {
	do(t, redis, "ZADD", "no such key", "XX", "1.5", "member")
}

func TestSortAfterANumberOutOfRange(t *testing.T) {
	redis, view := newTestRedis(t), &memview.View{Max: maxValue}
	for _, line := range []string{"RPUSH huge 1.19e4932", "RPUSH l 2.5 1.5", "SORT huge", "SORT l"} {
		clearErrno(t, redis)
		if want, got := do(t, redis, strings.Fields(line)...), evaluate(view, bytes.Fields([]byte(line))); string(got) != string(want) {
			t.Errorf("%s\nredis: %q\nquord: %q", line, want, got)
		}
	}
}

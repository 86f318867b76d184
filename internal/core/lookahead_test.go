package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// A script that adds up something for each name of a list fails at every key that is not fetched yet. It must not need a pass for each.
func TestTheKeysOfAListAreFetchedTogether(t *testing.T) {
	const names = 300
	w := newRing(t, 1, 1)
	n := w.nodes[0]
	ids := []string{}
	var writes []request.Command
	for i := range names {
		id := fmt.Sprint(i)
		ids = append(ids, id)
		writes = append(writes, line("SET", "v2:price:"+id, "2"), line("SET", "text:"+id+":en", strings.Repeat("x", 5000+i)),
			line("HSET", "user:"+id, "n", "3", "about", strings.Repeat("x", 5000)), line("SADD", "ids", id), line("ZADD", "ranks", id, id))
	}
	for len(writes) > 0 {
		call := n.Coordinate(writes[:100]...)
		w.want("the first write", w.reply(call), "+OK\r\n")
		writes = writes[100:]
	}
	sum := func(list, term string) string {
		return fmt.Sprintf("local sum = 0 for _, id in ipairs(%s) do sum = sum + %s end return sum", list, term)
	}
	for name, row := range map[string]struct {
		script string
		want   int
	}{
		"SCAN":      {sum("redis.call('scan', 0, 'count', 5000, 'match', '*price*')[2]", "math.min(redis.call('memory', 'usage', id), 1)"), names},
		"a set":     {sum("redis.call('smembers', 'ids')", "redis.call('get', 'v2:price:' .. id)"), 2 * names},
		"arguments": {sum("ARGV", "redis.call('get', 'v2:price:' .. id)"), 2 * names},
		"values":    {sum("redis.call('zrange', 'ranks', 0, -1)", "#redis.call('get', 'text:' .. id .. ':en')"), 5000*names + names*(names-1)/2},
		"elements":  {sum("redis.call('zrange', 'ranks', 0, -1)", "redis.call('hget', 'user:' .. id, 'n') + #redis.call('hgetall', 'user:' .. id)"), 7 * names},
	} {
		before := w.coordinatorStats().Passes
		w.want(name, w.coordinated(n, append([]string{"EVAL", row.script, "0"}, ids...)...), fmt.Sprintf(":%d\r\n", row.want))
		if passes := w.coordinatorStats().Passes - before; passes > 20 {
			t.Errorf("%s: %d passes for %d keys", name, passes, names)
		}
	}
}

// A script that follows a long chain of keys takes a round trip for each. The clients that wait for it must get their replies.
func TestAScriptDoesNotHoldUpOthersUntilTheyFail(t *testing.T) {
	cfg := over(36, 2, sim.Path{RoundTrip: 50 * time.Millisecond})
	cfg.RequestTimeout, cfg.Quiet = 4*time.Second, true
	w := farCluster(t, cfg, 3)
	n, links := w.nodes[0], []string{"MSET"}
	for i := range 400 {
		links = append(links, fmt.Sprint("link", i), fmt.Sprint("link", i+1))
	}
	w.want("the chain", w.coordinated(n, links...), "+OK\r\n")
	const follow = `local k = 'link0' while redis.call('exists', k) == 1 do k = redis.call('getdel', k) end return k`
	slow := n.Coordinate(line("EVAL", follow, "0"))
	w.run(200 * time.Millisecond)
	across, plain := w.nodes[1].Coordinate(line("MSET", "a", "1", "b", "2")), w.client(w.nodes[2], "APPEND", "link0", "!")
	w.want("a write to a reserved key", plain, ":6\r\n")
	w.want("MSET", w.reply(across), "+OK\r\n")
	if got := w.reply(slow); !strings.HasPrefix(got, "-ERR the command has no effect") {
		t.Errorf("the script: %q", got)
	}
}

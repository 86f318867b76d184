package server

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// During CLIENT PAUSE WRITE, a script waits unless it declares that it does not write. The clients that wait count as blocked.
func TestPauseHoldsOnlyScriptsThatMayWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reads, writes = "#!lua flags=no-writes\nreturn 1", "#!lua\nreturn 1"
		s := newPipedServer(t, Config{}, newFakeNode(t, 1))
		c := s.patient()
		c.do("SCRIPT", "LOAD", reads)
		c.do("SCRIPT", "LOAD", writes)
		c.want(`"l"`, "FUNCTION", "LOAD", "#!lua name=l\nlocal function one() return 1 end\nredis.register_function('writes', one)\n"+
			"redis.register_function{function_name='reads', callback=one, flags={'no-writes'}}")
		c.want(`"OK"`, "CLIENT", "PAUSE", "600000", "WRITE")
		var waiting []*client
		for name, scripts := range map[string][2]string{
			"EVAL": {reads, writes}, "FCALL": {"reads", "writes"},
			"EVALSHA": {script.DigestOf([]byte(reads)).String(), script.DigestOf([]byte(writes)).String()},
		} {
			c.want("(integer) 1", name, scripts[0], "0")
			c.want(`"OK"`, "MULTI")
			c.want(`"QUEUED"`, name, scripts[0], "0")
			c.want("[(integer) 1]", "EXEC")
			other := s.patient()
			other.send(resp.AppendCommand(nil, name, scripts[1], "0"))
			waiting = append(waiting, other)
		}
		synctest.Wait()
		if info := c.do("INFO", "clients"); !strings.Contains(info, "blocked_clients:3") || !strings.Contains(info, "paused_timeout_milliseconds:600000") {
			t.Errorf("three clients wait, and no time has passed: %s", info)
		}
		c.want("(integer) 0", "CLIENT", "UNBLOCK", "2")
		c.want(`"OK"`, "CLIENT", "UNPAUSE")
		for _, other := range waiting {
			other.told("(integer) 1")
		}
		if info := c.do("INFO", "clients"); !strings.Contains(info, "blocked_clients:0") || !strings.Contains(info, "paused_actions:none") {
			t.Errorf("after the pause: %s", info)
		}
	})
}

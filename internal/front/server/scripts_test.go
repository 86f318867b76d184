package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/redis/script"
)

const (
	countCalls = "return redis.call('incr', KEYS[1])"
	getKey     = "return redis.call('get', KEYS[1])"
	noScript   = "(error) NOSCRIPT No matching script. Please use EVAL."
)

func sha(text string) string { return script.DigestOf(text).String() }

// Clients send a script once, and then only its SHA1. This must work for all keys, at every node, and after SCRIPT FLUSH.
func TestScriptsAreKnownForAllKeys(t *testing.T) {
	node := newFakeNode(t, 16)
	here, there := newTestServer(t, Config{}, node).dial(), newTestServer(t, Config{}, node).dial()
	for range 2 {
		here.want("[(integer) 0 (integer) 0]", "SCRIPT", "EXISTS", sha(countCalls), "no SHA1")
		here.want(noScript, "EVALSHA", sha(countCalls), "1", "a")
		here.want(noScript, "EVALSHA_RO", sha(getKey), "1", "a")
		here.want(`"`+sha(getKey)+`"`, "SCRIPT", "LOAD", getKey)
		for _, c := range []*client{here, there} {
			for i := range 40 {
				key := fmt.Sprint("a", i)
				c.want("(integer) 1", "EVAL", countCalls, "1", key)
				c.want("(integer) 2", "EVALSHA", sha(countCalls), "1", key)
				c.want(`"2"`, "EVALSHA_RO", sha(getKey), "1", key)
			}
			c.want("[(integer) 0 (integer) 1]", "SCRIPT", "EXISTS", sha("unknown"), strings.ToUpper(sha(countCalls)))
			c.want(`"OK"`, "FLUSHALL")
		}
		there.want(`"OK"`, "SCRIPT", "FLUSH", "SYNC")
	}
}

// A script of a transaction is known for all keys too.
func TestScriptsOfTransactionsAreKnownForAllKeys(t *testing.T) {
	node := newFakeNode(t, 16)
	here, there := newTestServer(t, Config{}, node).dial(), newTestServer(t, Config{}, node).dial()
	for i := range 12 {
		text, reply := fmt.Sprint("return ", i), fmt.Sprint("(integer) ", i)
		here.want(`"OK"`, "MULTI")
		here.want(`"QUEUED"`, []string{"EVAL", "EVAL_RO"}[i%2], text, "1", "a")
		if i%3 == 0 { // the session executes it
			here.want(`"QUEUED"`, "ECHO", "x")
			here.want("["+reply+` "x"]`, "EXEC")
		} else {
			here.want("["+reply+"]", "EXEC")
		}
		there.want(reply, "EVALSHA", sha(text), "1", "b")
	}
}

// The commands of a pipeline are executed in order, also if the tablet needs the text of a script in the middle.
func TestUnknownScriptKeepsThePlaceInItsPipeline(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	c := s.dial()
	c.want(`"`+sha(countCalls)+`"`, "SCRIPT", "LOAD", countCalls)
	c.want(`"`+sha(getKey)+`"`, "SCRIPT", "LOAD", getKey)
	for i := range 20 {
		c.raw(fmt.Sprintf("SET a%d 5\r\nEVALSHA %s 1 a%d\r\nGET a%d\r\nEVALSHA %s 1 a%d\r\nEVALSHA_RO %s 1 a%d\r\nDEL a%d\r\n",
			i, sha(countCalls), i, i, sha(countCalls), i, sha(getKey), i, i), "+OK\r\n:6\r\n$1\r\n6\r\n:7\r\n$1\r\n7\r\n:1\r\n")
	}
	// A transaction is executed once, and only as a whole.
	for i := range 20 {
		c.raw(fmt.Sprintf("MULTI\r\nINCR a%d\r\nEVALSHA %s 1 a%d\r\nEVALSHA %s 1 a%d\r\nEXEC\r\n", i, sha(countCalls), i, sha("unknown"), i),
			"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:1\r\n:2\r\n-"+strings.TrimPrefix(noScript, "(error) ")+"\r\n")
		c.raw(fmt.Sprintf("MULTI\r\nPING\r\nEVALSHA %s 1 a%d\r\nEXEC\r\n", sha(countCalls), i), "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+PONG\r\n:3\r\n")
	}
}

// Many programs declare no keys. Their scripts run in the tablet of the keys that they use, after all earlier commands.
func TestScriptWithoutDeclaredKeys(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 16)).dial()
	for i := range 20 {
		c.raw(fmt.Sprintf("SET a%d 5\r\nEVAL \"return redis.call('incr', ARGV[1])\" 0 a%d\r\nGET a%d\r\n", i, i, i), "+OK\r\n:6\r\n$1\r\n6\r\n")
		c.raw(fmt.Sprintf("EVAL \"return redis.call('incr', 'a' .. ARGV[1])\" 0 %d\r\nGET a%d\r\n", i, i), ":7\r\n$1\r\n7\r\n")
	}
	c.wantPrefix("(error) CROSSSLOT", "EVAL", "redis.call('del', 'a1') redis.call('del', 'a2')", "0")
	c.wantPrefix("(error) CROSSSLOT", "EVAL", "redis.call('del', KEYS[1]) redis.call('del', 'a2')", "1", "a1")
	c.want("(integer) 2", "EXISTS", "a1", "a2")
}

// A function can be called with any key as soon as its library was loaded, and nowhere any more after that was removed.
func TestFunctionsAreKnownForAllKeys(t *testing.T) {
	const library = "#!lua name=mine\nredis.register_function('count', function(keys) return redis.call('incr', keys[1]) end)"
	node := newFakeNode(t, 16)
	here, there := newTestServer(t, Config{}, node).dial(), newTestServer(t, Config{}, node).dial()
	here.want(`"mine"`, "FUNCTION", "LOAD", library)
	here.want("(error) ERR Library 'mine' already exists", "FUNCTION", "LOAD", library)
	for i := range 20 {
		there.want("(integer) 1", "FCALL", "count", "1", fmt.Sprint("a", i))
	}
	there.want(`"mine"`, "FUNCTION", "LOAD", "REPLACE", strings.Replace(library, "incr", "decr", 1))
	for i := range 20 {
		here.want("(integer) 0", "FCALL", "COUNT", "1", fmt.Sprint("a", i))
	}
	here.wantPrefix(`["running_script" (nil) "engines" ["LUA" ["libraries_count" (integer) 1`, "FUNCTION", "STATS")
	here.want(`"OK"`, "FUNCTION", "DELETE", "mine")
	for i := range 20 {
		there.want("(error) ERR Function not found", "FCALL", "count", "1", fmt.Sprint("a", i))
	}
}

// Subscribers get the messages of a script once, after its changes, and none from a script without an effect.
func TestScriptPublishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		c, p := s.patient(), s.patient()
		c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
		const publish = "redis.call('set', KEYS[1], 'v') redis.call('publish', 'a', 'x') redis.call('publish', 'a', KEYS[1]) "
		if got := p.do("EVAL", publish+"return 5", "1", "k"); got != "(integer) 5" {
			t.Errorf("got %s", got)
		}
		c.says(`*["message" "a" "x"]`, `*["message" "a" "k"]`)
		p.wantPrefix("(error) ERR the script takes too long", "EVAL", publish+"while true do end", "1", "k")
		p.wantPrefix("(error) CROSSSLOT", "EVAL", publish+"redis.call('get', 'k2')", "1", "k")
		p.want(`"OK"`, "MULTI")
		p.want(`"QUEUED"`, "EVAL", publish+"return redis.error_reply('x')", "1", "k3")
		p.want("[(error) ERR x]", "EXEC")
		c.says(`*["message" "a" "x"]`, `*["message" "a" "k3"]`)
		p.want(`"OK"`, "MULTI")
		p.want(`"QUEUED"`, "EVAL", publish+"return 5", "1", "k4")
		p.want(`"QUEUED"`, "PUBLISH", "nobody", "x")
		p.want("[(integer) 5 (integer) 0]", "EXEC")
		c.says(`*["message" "a" "x"]`, `*["message" "a" "k4"]`)
		c.asks("PING", `*["pong" ""]`)
	})
}

// A batch may publish more after it has waited for the answers to its first messages. Nobody waits for the answers to the later ones
// before the end of the batch, and they must not block whoever brings them.
func TestPublicationsAfterTheFirstAnswers(t *testing.T) {
	p := publications{task: (*loop.Loop)(nil).NewTask(loop.Client)}
	for range 3 {
		p.add()
		p.open.Add(1)
		p.Ended()
		if p.open.Load() == 0 {
			t.Fatal("an answer ends a wait that has not begun")
		}
		p.await()
	}
	p.clear()
}

package server

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// redis-py and Jedis cache values only from 7.4 on, and tools look for modules in INFO. Until the raise, all nodes report the same.
func TestTheVersionAndTheModulesFollowTheFormat(t *testing.T) {
	for f, version := range map[format.Number]string{2: "7.2.4", 3: "7.2.4", 4: "7.4.0"} {
		node := newFakeNode(t, 1)
		node.format = f
		c := newTestServer(t, Config{}, node).dial()
		c.wantPrefix(`["server" "redis" "version" "`+version+`"`, "HELLO")
		c.send(resp.AppendCommand(nil, "INFO"))
		reply, err := c.in.Read()
		has := func(line string) bool { return strings.Contains(string(reply.Text), "\r\n"+line) }
		if err != nil || !has("redis_version:"+version) || !has("# Modules") ||
			has("module:name=ReJSON,ver=") != f.Has(format.JSON) || has("module:name=bf,ver=") != f.Has(format.BloomFilters) {
			t.Errorf("INFO in format %d: %s, %v", f, reply.Text, err)
		}
	}
}

// Some programs refuse 7.4. Before the raise, older nodes would go on to report it.
func TestTheVersionCanBeChosen(t *testing.T) {
	old := newFakeNode(t, 1)
	old.format = format.ChosenVersion.Since - 1
	if got := newTestServer(t, Config{}, old).dial().do("CONFIG", "SET", "redis-version", "8.2.0"); !strings.Contains(got, "quord set format") {
		t.Errorf("before the raise: %s", got)
	}
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	for _, wrong := range []string{"8", "8.2", "6.0.0", "v8.2.0", "8.02.0", "8.2.100", "8.2.0\n", "8.2.0\r\nrole:slave"} {
		c.wantPrefix("(error) ERR CONFIG SET failed", "CONFIG", "SET", "redis-version", wrong)
	}
	for _, v := range []struct{ set, shown string }{{"8.10.0", "8.10.0"}, {"", "7.4.0"}} {
		c.want(`"OK"`, "CONFIG", "SET", "redis-version", v.set)
		c.wantPrefix(`["server" "redis" "version" "`+v.shown+`"`, "HELLO")
		if got := c.do("INFO", "server"); !strings.Contains(got, "redis_version:"+v.shown) {
			t.Errorf("want %s: %s", v.shown, got)
		}
	}
}

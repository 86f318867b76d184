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

package server

import (
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// A user who tries a new command during an upgrade learns of the step that is left, and a transaction with it has no effect.
func TestLaterCommandsNameTheRaise(t *testing.T) {
	const advice = " needs format 2, and the cluster uses format 1: when all nodes have this version, run `quord set format 8`"
	node := newFakeNode(t, 1)
	node.format = format.Oldest
	c := newTestServer(t, Config{}, node).dial()
	c.want("(error) ERR 'msetex'"+advice, "MSETEX", "1", "k", "v")
	c.want(`"OK"`, "MULTI")
	c.want(`"QUEUED"`, "SET", "k", "v")
	c.want("(error) ERR an option of 'hscan'"+advice, "HSCAN", "h", "0", "NOVALUES")
	c.wantPrefix("(error) EXECABORT", "EXEC")
	c.want("(nil)", "GET", "k")
	c.want(`"OK"`, "CLIENT", "CAPA", "redirect")
	c.want("(error) ERR CONFIG SET failed (possibly related to argument 'maxmemory-policy') - this policy"+advice,
		"CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	c.want(`"OK"`, "CONFIG", "SET", "maxmemory-policy", "volatile-ttl")
}

package server

import (
	"testing"
	"testing/synctest"
)

// Idle workers would push all slow commands out of the log.
func TestAWaitThatTheClientWantsIsNotSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFakeNode(t, 1)
		node.stored = func(_, out []byte) []byte { return append(out, "*2\r\n:700\r\n:2\r\n"...) }
		c := newPipedServer(t, Config{}, node).patient()
		c.want(`"OK"`, "CONFIG", "SET", "latency-monitor-threshold", "100")
		c.raw("BLPOP none 1\r\nXREAD BLOCK 1000 STREAMS none 0\r\nPING\r\n", "*-1\r\n*-1\r\n+PONG\r\n")
		c.want(`"OK"`, "SET", "k", "v")
		c.want("(integer) 2", "WAIT", "9", "1000")
		c.want("[]", "SLOWLOG", "GET")
		c.want("[]", "LATENCY", "LATEST")
	})
}

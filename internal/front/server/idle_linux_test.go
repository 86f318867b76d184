//go:build !portable

package server

import (
	"net"
	"runtime"
	"strings"
	"testing"
)

// --max-clients connections fit into a node's bound of memory, because one that waits for its client has no stack and no buffer.
func TestIdleConnectionsAreCheap(t *testing.T) {
	const connections, most = 2000, 5 << 10 // with the clients' ends
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	used := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc + m.StackInuse)
	}
	value := strings.Repeat("v", 1000)
	s.dial().want(`"OK"`, "SET", "k", value)
	before := used()
	all := make([]net.Conn, connections)
	for i := range all {
		c := s.dial()
		c.want(`"OK"`, "SET", "k", value)
		all[i] = c.conn
	}
	each := (used() - before) / connections
	if t.Logf("a connection takes %d bytes", each); each > most {
		t.Errorf("want at most %d", most)
	}
	for _, conn := range all {
		newClient(t, conn).want("(integer) 1000", "STRLEN", "k")
	}
}

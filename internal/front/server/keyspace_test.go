package server

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/allkeys"
)

// Every node compares a KEYS pattern with each of its keys, so a pattern of 20 MB would block the cluster for seconds.
func TestPatternsHaveABound(t *testing.T) {
	node := newFakeNode(t, 16)
	c := newTestServer(t, Config{}, node).dial()
	long := strings.Repeat("x", eval.MaxPattern+1)
	for _, words := range [][]string{{"KEYS", long}, {"SCAN", "0", "MATCH", long}} {
		c.want("(error) ERR the pattern has 1025 bytes; at most 1024 are allowed", words...)
	}
	if node.requests != 0 {
		t.Errorf("%d tablets were asked", node.requests)
	}
	c.want("[]", "KEYS", long[1:])
}

// KEYS queries no further tablets after its client has disconnected.
func TestKeysEndsWhenItsClientHasGone(t *testing.T) {
	node := newFakeNode(t, 1024)
	asked, left := make(chan struct{}, 2048), make(chan struct{})
	node.async, node.remote = true, func(uint32) bool { return true }
	node.fail = func(*request.Request) *request.Failure {
		node.mu.Unlock() // the other tablets may be queried meanwhile
		defer node.mu.Lock()
		asked <- struct{}{}
		<-left
		return nil
	}
	s := newTestServer(t, Config{}, node)
	c := s.dial()
	c.send(resp.AppendCommand(nil, "KEYS", "*"))
	<-asked
	c.conn.Close()
	close(left)
	for deadline := time.Now().Add(eventTimeout); len(s.all()) > 0; runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatal("the session goes on")
		}
	}
	if n := len(asked) + 1; n > allkeys.Width {
		t.Errorf("%d of 1024 tablets were asked, %d are asked at a time", n, allkeys.Width)
	}
}

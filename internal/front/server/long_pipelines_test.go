package server

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Only the writes count that a split would bring to the coordinator.
func TestLongPipelinesAreCounted(t *testing.T) {
	for _, test := range []struct {
		name, commands string
		ordered        bool
		want           uint64
	}{
		{"four writes", "SET a 1;GET a;SET b 1;INCR c;SADD d 1", true, 4},
		{"three writes", "SET a 1;GET a;SET b 1;INCR c", true, 0},
		{"one slot", "SET {a}1 1;SET {a}2 1;SET {a}3 1;SET {a}4 1", true, 0},
		{"parallel", "SET a 1;SET b 1;SET c 1;SET d 1", false, 0},
	} {
		node, counted := newFakeNode(t, 1), &growth.Pipelines{}
		node.rules = pipeline.Rules{Coordinator: true, Ordered: test.ordered}
		c := newTestServer(t, Config{Pipelines: counted}, node).dial()
		c.send([]byte(strings.ReplaceAll(test.commands+";", ";", "\r\n")))
		c.reply()
		if counted.Measure(time.Second); counted.Rate() != test.want {
			t.Errorf("%s: %d writes are counted, want %d", test.name, counted.Rate(), test.want)
		}
	}
}

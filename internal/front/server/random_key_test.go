package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Programs that sample the keys with RANDOMKEY would misjudge the data if some tablets were preferred.
func TestRandomKeyIsFair(t *testing.T) {
	const keys, draws = 2000, 8000
	node := newFakeNode(t, 4)
	c := newTestServer(t, Config{}, node).dial()
	c.want("(nil)", "RANDOMKEY")
	set, there := []string{"MSET"}, make([]int, 4)
	for i := 0; i < keys; i++ {
		key := fmt.Sprintf("key:%d", i)
		tablet, _ := node.slots.Index(node.slots.Tablet(slot.Of([]byte(key))))
		if tablet == 3 && there[3] >= 100 {
			continue // one tablet has few keys
		}
		there[tablet]++
		set = append(set, key, "x")
	}
	c.want(`"OK"`, set...)
	c.want(fmt.Sprintf("(integer) %d", len(set)/2), "DBSIZE")
	drawn, distinct := make([]int, 4), map[string]int{}
	for range draws {
		key := strings.Trim(c.do("RANDOMKEY"), `"`)
		tablet, _ := node.slots.Index(node.slots.Tablet(slot.Of([]byte(key))))
		drawn[tablet]++
		distinct[key]++
	}
	for tablet, n := range drawn {
		want := draws * there[tablet] / (len(set) / 2)
		if n < want*2/3 || n > want*3/2 {
			t.Errorf("tablet %d was drawn %d times; %d of %d keys are there", tablet, n, there[tablet], len(set)/2)
		}
	}
	if len(distinct) < len(set)/2*9/10 {
		t.Errorf("only %d of %d keys were ever drawn", len(distinct), len(set)/2)
	}
	c.want(`"OK"`, "FLUSHALL")
	c.want("(nil)", "RANDOMKEY")
	c.want(`"OK"`, "SET", "new", "1")
	c.want(`"new"`, "RANDOMKEY")
}

// A tablet is split after its keys were counted, and one half is empty. RANDOMKEY must not conclude that the database is.
func TestRandomKeyLooksInBothHalvesOfASplitTablet(t *testing.T) {
	for range 16 {
		node := newFakeNode(t, 2)
		c := newTestServer(t, Config{}, node).dial()
		c.want(`"OK"`, "SET", "key", "x")
		asked := 0
		node.mu.Lock()
		node.splitting = func() {
			if asked++; asked == 3 {
				node.split(slot.Of([]byte("key")))
			}
		}
		node.mu.Unlock()
		c.want(`"key"`, "RANDOMKEY")
	}
}

// Tools read the memory of a node with MEMORY; every subcommand gives a well-formed answer.
func TestMemory(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.want(`"No memory of this node is short."`, "MEMORY", "DOCTOR")
	c.want(`"OK"`, "MEMORY", "PURGE")
	c.want(`"OK"`, "MEMORY", "PURGE")
	c.wantPrefix(`"heap/objects`, "MEMORY", "MALLOC-STATS")
	c.want(`"OK"`, "SET", "key", "value")
	c.want("(integer) 1", "DBSIZE")
	c.do("HELLO", "3")
	c.send(resp.AppendCommand(nil, "MEMORY", "STATS"))
	stats, err := c.in.Read()
	if err != nil {
		t.Fatal(err)
	}
	for field, least := range map[string]int64{"total.allocated": 1000, "peak.allocated": 1000, "keys.count": 1} {
		v, _ := stats.Lookup(field)
		if n, ok := v.Int(); !ok || n < least {
			t.Errorf("%s is %v", field, v)
		}
	}
	c.wantPrefix("(error) ERR unknown subcommand", "MEMORY", "NOPE")
}

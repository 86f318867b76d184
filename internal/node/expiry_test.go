package node

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// Redis never returns a longer TTL than the client set. If client and node use the same clock, neither does Quord, for
// absolute and for relative expiry times.
func TestTTLsAreNotLongerThanAsked(t *testing.T) {
	short.Skip(t, short.RealTime)
	const ttl, tries = 10_000, 1000
	m := newMachine(t)
	m.start("--init")
	others := []*machine{newMachine(t), newMachine(t)}
	check := func(nodes string) {
		c := m.client()
		over := 0
		for i := range tries {
			key := "k" + strconv.Itoa(i%50)
			if i%2 == 0 {
				c.must("+OK", "SET", key, "v", "PXAT", strconv.FormatInt(time.Now().UnixMilli()+ttl, 10))
			} else {
				c.must("+OK", "SET", key, "v", "PX", strconv.Itoa(ttl))
			}
			got, err := c.do("PTTL", key)
			if err != nil {
				t.Fatal(err)
			}
			if left, err := strconv.Atoi(got[1:]); err != nil || left > ttl {
				over++
			}
		}
		if over > 0 {
			t.Errorf("%s: %d of %d TTLs are longer than asked", nodes, over, tries)
		}
	}
	check("one node")
	for _, o := range others {
		o.start("--join", m.peer)
	}
	m.healthy(3)
	check("three nodes")
}

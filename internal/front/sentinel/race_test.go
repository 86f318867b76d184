package sentinel

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

func TestOnlyAKeptSentinelOfGoRedisSendsItAway(t *testing.T) {
	self := ident.NodeID{2}
	replica, alone, master := view{State: stateOf(0), self: self}, view{State: stateOf(1), self: self}, view{State: stateOf(1), self: self}
	master.Nodes[0].Up = true
	now := time.Unix(1, 0)
	for name, c := range map[string]struct {
		goRedis, keeps bool
		first, later   view
		delay          time.Duration
		away           bool
	}{
		"it has become the master":   {true, true, replica, master, 0, true},
		"it is still a replica":      {true, true, replica, replica, 0, false},
		"no other Sentinel is up":    {true, true, replica, alone, 0, false},
		"it has won despite its lag": {true, true, master, master, headStart, false},
		"a program asks by itself":   {true, false, replica, master, 0, false},
		"another library":            {false, true, replica, master, 0, false},
	} {
		r := race{goRedis: c.goRedis}
		delay := r.delay(c.first)
		if c.keeps {
			r.noteDiscovery()
		}
		if first, second := r.sendsAway(c.later, now), r.sendsAway(c.later, now); delay != c.delay || first != c.away || second != c.away {
			t.Errorf("%s: a delay of %v; errors: %t, %t", name, delay, first, second)
		}
		if r.sendsAway(c.later, now.Add(sendAwayFor)) || r.delay(c.later) != 0 {
			t.Errorf("%s: a client that stays is still hindered", name)
		}
	}
}

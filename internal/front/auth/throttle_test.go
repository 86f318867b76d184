package auth

import (
	"net/netip"
	"testing"
	"time"
)

// The table of addresses is bounded: an attacker with many addresses replaces the oldest ones.
func TestGuessesAreBounded(t *testing.T) {
	var g Throttle
	now := time.Now()
	for i := range 2 * MaxThrottled {
		a := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		g.Wrong(netip.PrefixFrom(a, 32), now)
	}
	if g.Addresses() != MaxThrottled || len(g.byAddr) != MaxThrottled {
		t.Errorf("%d addresses in the list, %d in the map", g.Addresses(), len(g.byAddr))
	}
}

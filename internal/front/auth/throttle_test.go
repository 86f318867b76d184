package auth

import (
	"net/netip"
	"strconv"
	"testing"
	"time"
)

// The table of addresses is bounded: an attacker with many addresses replaces the oldest ones.
func TestGuessesAreBounded(t *testing.T) {
	var g Throttle
	now := time.Now()
	for i := range 2 * MaxThrottled {
		a := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		g.Wrong(Attempt{From: netip.PrefixFrom(a, 32)}, now)
	}
	if g.Addresses() != MaxThrottled || len(g.byAddr) != MaxThrottled {
		t.Errorf("%d addresses in the list, %d in the map", g.Addresses(), len(g.byAddr))
	}
}

// A program with an old password does not delay the other programs behind its proxy, and no order of guesses is quick.
func TestOnlyGuessesDelayOtherPasswords(t *testing.T) {
	number := strconv.Itoa
	for _, c := range []struct {
		name                  string
		wrong                 func(i int) (user, password string)
		sameUser, anotherUser time.Duration
	}{
		{"one old password", func(int) (string, string) { return "shop", "old" }, 0, 0},
		{"three old passwords", func(i int) (string, string) { return "shop", number(i % 3) }, 0, 0},
		{"guesses for one name", func(i int) (string, string) { return "shop", number(i) }, LastDelay, 0},
		{"guesses between repetitions", func(i int) (string, string) { return "shop", number(i * (i % 2)) }, LastDelay, 0},
		{"one password for many names", func(i int) (string, string) { return number(i), "123456" }, LastDelay, LastDelay},
	} {
		var g Throttle
		begun := time.Unix(0, 0)
		now := begun
		for i := range 200 {
			var a Attempt
			a.User, a.Password = c.wrong(i)
			now = now.Add(g.Delay(a, now))
			g.Wrong(a, now)
		}
		if took := now.Sub(begun); took < 150*LastDelay {
			t.Errorf("%s: 200 wrong passwords took %v", c.name, took)
		}
		same, other := g.Delay(Attempt{User: "shop", Password: "right"}, now), g.Delay(Attempt{User: "mail", Password: "right"}, now)
		if same != c.sameUser || other != c.anotherUser {
			t.Errorf("%s: the same user waits %v and another one %v, want %v and %v", c.name, same, other, c.sameUser, c.anotherUser)
		}
	}
}

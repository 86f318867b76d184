package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// INFO counts a key that has expired once, also if a write replaces it before the sweep, and the lookup that misses it too.
func TestAnExpiredKeyCountsOnce(t *testing.T) {
	p, lookups := newPart(t), new(Lookups)
	p.applier.Leads, p.applier.Lookups = true, lookups
	p.do(words("MSETEX", "4", "a", "1", "b", "1", "c", "1", "d", "1", "PX", "10"))
	p.flush()
	later := p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index + 1}, Time: someTime + 11, Commands: []request.Command{
		words("GETSET", "a", "2"), words("INCR", "b"), words("INCR", "b"),
		words("EVAL", "redis.call('set', 'c', 2) local s = 'x' while true do s = s .. s end", "0"), // it is undone
	}})
	if hits := lookups.OfWrites(); later.FoundExpired != 2 || hits != (Hits{Missed: 1}) {
		t.Errorf("the writes count %d expired keys and %+v", later.FoundExpired, hits)
	}
	p.flush()

	// The read is repeated after an Expiry entry, also if it has the time of the last entry.
	for _, repeated := range []bool{false, true} {
		r := ReadContext{State: p.store, Time: someTime + 11, Recorded: someTime + 11, AfterExpiry: repeated, Lookups: lookups}
		p.machine.Read(&r, []request.Command{words("GET", "d")}, nil)
	}
	if _, missed := lookups.Load(); missed != 1 {
		t.Errorf("a read counts %d misses", missed)
	}
	if sweep := p.apply(Entry{Kind: Expiry, Commands: []request.Command{words("a", "b", "c", "d")}}); sweep.Expired != 2 {
		t.Errorf("the sweep counts %d expired keys", sweep.Expired)
	}
}

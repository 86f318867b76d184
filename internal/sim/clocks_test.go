package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// withWrongClocks has no restarts: a replica that restarts while all clocks are wrong may follow them (doc/consistency.md).
const withWrongClocks = "jump,jump,isolate,split,pause,delay,slow"

// Clocks that are wrong for a while, on any number of machines, cost no key, whatever happens on the network: keys with an
// expiry live for their whole TTL, also those with an absolute expiry.
func TestWorldsWithWrongClocks(t *testing.T) {
	for i := range uint64(max(*seeds/8, 1)) {
		opts := Options{
			Config: Config{Seed: *firstSeed + i, Quiet: true}, Nodes: 3, Length: time.Duration(short.Choose(*minutes, 0.25) * float64(time.Minute)),
			Mix: newMix(t, withWrongClocks),
		}
		if i%4 == 3 {
			opts.Nodes = 1
		}
		for _, v := range newRun(t, opts).Violations {
			t.Errorf("%v\nsee it with: quordsim world --seed %d --nodes %d --minutes %v --faults %s",
				v, opts.Seed, opts.Nodes, opts.Length.Minutes(), withWrongClocks)
		}
	}
}

// After all machines were off, keys live for their whole TTL, although no clock is synchronised at first.
func TestWorldsAfterANight(t *testing.T) {
	const faults = "night,night,night,kill,stop,isolate,divide"
	for i := range uint64(max(*seeds/8, 1)) {
		opts := Options{Config: Config{Seed: *firstSeed + i, Quiet: true}, Nodes: []int{3, 5, 1}[i%3], Length: time.Minute / 2, Mix: newMix(t, faults)}
		for _, v := range newRun(t, opts).Violations {
			t.Errorf("%v\nsee it with: quordsim world --seed %d --nodes %d --minutes 0.5 --faults %s", v, opts.Seed, opts.Nodes, faults)
		}
	}
}

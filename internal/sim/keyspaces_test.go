package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// Operators keep keys together, and end that, while clients use these keys, tablets are split and nodes fail. No key may be lost:
// a tablet that served one in its old slot too long would hide it.
func TestKeyspacesChange(t *testing.T) {
	short.Skip(t, short.Size)
	opts := Options{Config: Config{Seed: 9300, Quiet: true}, Nodes: 4, Length: time.Minute, Mix: newMix(t, "gather,gather,gather,kill,pause,delay,divide")}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("%v\nfaults: %v", v, res.Faults)
	}
	if res.Faults["gather"] == 0 {
		t.Error("no keyspace was changed")
	}
}

// Keys move while clients use them in commands, transactions and scans, tablets are split, nodes die and the format is raised. All histories are strictly
// serializable, SCAN misses no key, and each is stored once.
func TestKeysMove(t *testing.T) {
	for seed := range uint64(short.Choose(4, 1)) {
		opts := Options{
			Config: Config{Seed: 9399 + *firstSeed + seed, Quiet: true, Tablets: []int{1, 4, 16, 4}[seed]}, Nodes: 4, Length: 40 * time.Second, Transactors: 4, Collections: true,
			Mix: newMix(t, "relocate,relocate,relocate,kill,pause,divide"), Upgrade: seed == 3,
		}
		for !slices.ContainsFunc(Draw(opts), func(f Fault) bool { return f.Kind == "relocate" }) { // such as the plan of seed 799501
			opts.Seed += 4
		}
		res := newRun(t, opts)
		for _, v := range res.Violations {
			t.Errorf("seed %d: %v\nfaults: %v", opts.Seed, v, res.Faults)
		}
		if res.Faults["relocate"] == 0 {
			t.Errorf("seed %d: no keys were moved", opts.Seed)
		}
	}
}

// Keyspaces overflow their limits while these change, tablets are split, keys move and nodes die. The replicas agree, no key of another
// keyspace is lost, and each node ends with the true sizes.
func TestKeyspacesAreLimited(t *testing.T) {
	opts := Options{Config: Config{Seed: 9500, Quiet: true, Tablets: 4}, Nodes: 3, Length: 40 * time.Second, Mix: newMix(t, "ration,ration,ration,ration,kill,divide,relocate")}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("%v\nfaults: %v", v, res.Faults)
	}
	if res.Faults["ration"] < 3 {
		t.Errorf("%d limits were set", res.Faults["ration"])
	}
}

package main

import (
	"context"
	"math/rand/v2"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/test/cluster"
)

// beginWithRelease lets the first nodes start with the last release. It returns the fault that gives them the binary with these tags.
func (r *round) beginWithRelease(tags []string) (*fault, error) {
	today, err := cluster.Binary(tags...)
	if err != nil {
		return nil, err
	}
	release, err := cluster.Release(cluster.LastRelease)
	if err != nil {
		return nil, err
	}
	use := func(binary string) {
		for _, n := range r.cluster.Nodes {
			n.Use(binary)
		}
	}
	use(release)
	return &fault{name: "upgrade", run: func(ctx context.Context, r *round, rng *rand.Rand) error {
		use(today)
		return upgrade(ctx, r, rng)
	}}, nil
}

// upgrade restarts one node, splits tablets in the mixed cluster, and restarts all. A move is asked for while the format is raised.
func upgrade(ctx context.Context, r *round, rng *rand.Rand) error {
	for _, f := range []*fault{{name: "kill", run: kill}, {name: "divide", run: divide}, {name: "roll", run: roll}} {
		if err := r.inject(ctx, f, rng); err != nil {
			return err
		}
	}
	r.several = true
	defer func() { r.several = false }()
	return atOnce(ctx, r, rng, []*fault{{run: raise}, {run: relocate}})
}

func raise(ctx context.Context, r *round, _ *rand.Rand) error {
	ctx, cancel := within(ctx, "raising the format")
	defer cancel()
	return r.cluster.Raise(ctx, r.others(nil)[0], int(format.Newest))
}

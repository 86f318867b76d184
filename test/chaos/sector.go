package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// sectorsOf returns the path of the file that lists the unreadable sectors of a node's disk.
func sectorsOf(n *cluster.Node) string { return n.Dir + ".sectors" }

// badSector makes one sector of a table or a blob file unreadable, and restarts the node half of the time, because much of the data is
// cached. The node must continue, because other replicas have the data. It may refuse to start only if the sector holds
// state that no other node has.
func badSector(ctx context.Context, r *round, rng *rand.Rand) error {
	victims, release, err := r.claim(rng, 1)
	if err != nil {
		return err
	}
	defer release()
	n := victims[0]
	table, size := largestFile(n, []string{"*.sst", "*.blob"}[rng.IntN(2)])
	if size == 0 {
		table, size = largestFile(n, "*.sst")
	}
	if size == 0 {
		return errNotNow
	}
	at := size/4 + rng.Int64N(size-size/4) // the logs and hard states are at the beginning
	if err := os.WriteFile(sectorsOf(n), fmt.Appendf(nil, "%d %s\n", at, table), 0o600); err != nil {
		return err
	}
	again := rng.IntN(2) == 0
	r.say("           %s cannot read byte %d of %d of %s; started again: %t", n.Name, at, size, filepath.Base(table), again)
	if again {
		r.setDamaged(n)
		defer r.setDamaged(nil)
		if err := errors.Join(r.kill(n), r.launch(n)); err != nil {
			return err
		}
	}
	err = workload.Sleep(ctx, between(rng, 5*time.Second, 15*time.Second))
	if err = errors.Join(err, os.Remove(sectorsOf(n))); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case n.Running():
		return nil
	case again && strings.Contains(n.Tail(5), "start the node"):
		r.say("           %s did not start with that and is started again", n.Name)
		return n.Start()
	}
	return fmt.Errorf("%s has ended for one bad sector\n%s", n.Name, n.Tail(20))
}

func (r *round) setDamaged(n *cluster.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.damaged = n
}

// largestFile returns the path and the size of the largest file of a node's store that matches, or the size 0 if none exceeds 64 KiB.
func largestFile(n *cluster.Node, pattern string) (path string, size int64) {
	names, _ := filepath.Glob(filepath.Join(n.Dir, "store", pattern)) // the only possible error is an invalid pattern
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Size() > size && info.Size() > 64<<10 {
			path, size = name, info.Size()
		}
	}
	return path, size
}

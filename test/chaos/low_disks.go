package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

const (
	// floor is the free space below which a node with a small disk is low. It takes writes again a quarter above it.
	floor = smallDisk / 16
	// The garbage of lowDisks consists of so many values.
	garbageValues, garbageBytes = 256, 256 << 10
)

// lowDisks brings all small disks just below their floor, and deletes some data. Each node that had much of it must get above the floor
// by itself, before the disks are freed.
func lowDisks(ctx context.Context, r *round, rng *rand.Rand) (err error) {
	before := map[*cluster.Node]int64{}
	for _, n := range r.others(nil) {
		if r.small[n] == "" {
			continue
		}
		release, err := r.claimThis(n)
		if err != nil {
			return err
		}
		defer release()
		before[n] = storedBytes(n)
	}
	if len(before) == 0 {
		return errNotNow
	}
	r.trimmed.Store(true)
	value, keys := make([]byte, garbageBytes), make([]string, garbageValues)
	random := rand.NewChaCha8([32]byte{byte(rng.Uint32())})
	for i := range keys {
		keys[i] = fmt.Sprintf("g:%d", i)
		_, _ = random.Read(value) // never fails
		if err := r.send(ctx, "SET", keys[i], value); err != nil {
			return err
		}
	}
	var holders []*cluster.Node
	for n, was := range before {
		if storedBytes(n)-was >= garbageValues*garbageBytes/3 {
			holders = append(holders, n)
		}
		defer func() { err = errors.Join(err, os.Remove(r.small[n])) }()
		if err := fill(r.small[n], floor-1<<20); err != nil {
			return err
		}
	}
	r.say("           the small disks are just below their floor; %q must free deleted values", names(holders))
	for _, key := range keys {
		if err := r.send(ctx, "DEL", key); err != nil {
			return err
		}
	}
	within, cancel := context.WithTimeout(ctx, healWithin)
	defer cancel()
	for _, n := range holders {
		for freeBytes(r.small[n]) < floor+floor/4 {
			if workload.Sleep(within, 200*time.Millisecond) != nil {
				return fmt.Errorf("%s has only %d KiB free %s after the deletions\n%s", n.Name, freeBytes(r.small[n])>>10, healWithin, n.Tail(20))
			}
		}
	}
	return nil
}

// storedBytes returns the size of a node's tables and blob files.
func storedBytes(n *cluster.Node) (size int64) {
	names, _ := filepath.Glob(filepath.Join(n.Dir, "store", "0*")) // the pattern is valid
	for _, name := range names {
		if info, err := os.Stat(name); err == nil { // the node may have removed it since
			size += info.Size()
		}
	}
	return size
}

// freeBytes returns the free space on the disk of a file, or 0 after an error.
func freeBytes(file string) int64 {
	var fs syscall.Statfs_t
	if syscall.Statfs(filepath.Dir(file), &fs) != nil {
		return 0
	}
	return int64(fs.Bavail) * int64(fs.Bsize)
}

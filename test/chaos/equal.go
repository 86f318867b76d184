package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/test/cluster"
)

// replica is one node's copy of one tablet.
type replica struct {
	node    string
	applied uint64 // index of the last applied log entry
	sum     uint64 // checksum of the state
	records int
}

// quiet is the time without writes before the comparison, so that all replicas have applied the last entries.
const quiet = 1500 * time.Millisecond

// compare opens the stores of stopped nodes and compares the replicas of each tablet. Replicas that have applied the
// same entries must have the same bytes: the head (descriptor, time, remembered results), the records and the expiries.
// It returns the number of replicas that were compared with another one.
func compare(nodes []*cluster.Node, slots *slot.Map) (compared int, err error) {
	byTablet := make([][]replica, slots.Len())
	for _, n := range nodes {
		if err := readReplicas(n, slots, byTablet); err != nil {
			return 0, fmt.Errorf("read the store of %s: %w", n.Name, err)
		}
	}
	var errs []error
	for i, replicas := range byTablet {
		same := mostAtOneIndex(replicas)
		if len(same) > 1 {
			compared += len(same)
		}
		if slices.ContainsFunc(same, func(r replica) bool { return r.sum != same[0].sum }) {
			var b strings.Builder
			for _, r := range same {
				fmt.Fprintf(&b, "\n  %s: %d records, sum %016x", r.node, r.records, r.sum)
			}
			errs = append(errs, fmt.Errorf("the replicas of tablet %d differ, all having applied entry %d:%s", slots.At(i).Tablet(), same[0].applied, b.String()))
		}
	}
	return compared, errors.Join(errs...)
}

// mostAtOneIndex returns the largest set of replicas that have applied the same entries. A leader may add an entry while it stops.
func mostAtOneIndex(replicas []replica) (most []replica) {
	for _, r := range replicas {
		if same := slices.DeleteFunc(slices.Clone(replicas), func(o replica) bool { return o.applied != r.applied }); len(same) > len(most) {
			most = same
		}
	}
	return most
}

// readReplicas adds the replicas of a node to those of each tablet, by its position in slots.
func readReplicas(n *cluster.Node, slots *slot.Map, byTablet [][]replica) (err error) {
	s, err := store.Open(store.Config{Dir: filepath.Join(n.Dir, "store"), CacheBytes: 4 << 20, ValueCacheBytes: -1})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for i := range byTablet {
		own := slots.At(i)
		// Package tablet: a head begins with the applied index.
		head, err := s.Get(binary.BigEndian.AppendUint32([]byte{'m'}, own.Tablet()))
		if errors.Is(err, kv.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		applied, used := binary.Uvarint(head)
		if used <= 0 {
			return fmt.Errorf("the head of tablet %d does not begin with an index", own.Tablet())
		}
		r := replica{node: n.Name, applied: applied}
		sum := fnv.New64a()
		sum.Write(head)
		for _, bounds := range statemachine.NewData(own).Ranges() {
			n, err := addRange(sum, s, bounds[0], bounds[1])
			if err != nil {
				return err
			}
			r.records += n
		}
		r.sum = sum.Sum64()
		byTablet[i] = append(byTablet[i], r)
	}
	return nil
}

func addRange(sum hash.Hash64, s kv.Reader, lower, upper []byte) (count int, err error) {
	err = s.Scan(lower, upper, func(key, value []byte) bool {
		count++
		for _, b := range [][]byte{key, value} {
			sum.Write(binary.BigEndian.AppendUint32(nil, uint32(len(b))))
			sum.Write(b)
		}
		return true
	})
	return count, err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/test/workload"
)

const (
	scannedKeys = 150 // of each of movedPrefixes, so that a scan has several pages
	scanPause   = 300 * time.Millisecond
)

// newScans writes the keys that each scan has to find, also while they move.
func (r *round) newScans(ctx context.Context) (*workload.Scans, error) {
	var keys []string
	for _, prefix := range movedPrefixes {
		for i := range scannedKeys {
			key := fmt.Sprint(prefix, "scanned", i)
			if err := r.all.Random().Set(ctx, key, "x", 0).Err(); err != nil {
				return nil, fmt.Errorf("write %s: %w", key, err)
			}
			keys = append(keys, key)
		}
	}
	return workload.NewScans(r.all, "*scanned*", keys), nil
}

// scan scans until ctx ends or a key is missed.
func (r *round) scan(ctx context.Context, scans *workload.Scans) error {
	for workload.Sleep(ctx, scanPause) == nil {
		if err := scans.Once(ctx); err != nil {
			return err
		}
	}
	if r.say("SCAN: %s", scans); scans.Walks() == 0 {
		return errors.New("no scan has come to its end")
	}
	return nil
}

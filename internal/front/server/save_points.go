package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/front/operator"
)

// SavePoint asks for a save after some time, if there were some writes.
type SavePoint struct{ Seconds, Changes uint64 }

const (
	// restFactor is how much longer than an unasked save the pause after it lasts. So these take at most a twentieth of the time.
	restFactor = 19
	// checkPointsEvery is the interval at which the save points are checked.
	checkPointsEvery = 200 * time.Millisecond
	// repeatSkipAfter is the time after which the log repeats the same reason for a failed save.
	repeatSkipAfter = 10 * time.Minute
)

// isDue reports whether a point is reached. rested is the time since the end of the latest save, and took the duration of the latest
// unasked one.
func isDue(points []SavePoint, changes uint64, rested, took time.Duration) bool {
	return changes > 0 && rested >= restFactor*took && slices.ContainsFunc(points, func(p SavePoint) bool {
		return changes >= p.Changes && uint64(rested/time.Second) >= p.Seconds
	})
}

// FollowPoints saves at the save points, until ctx ends. d may be nil.
func (d *Dump) FollowPoints(ctx context.Context) {
	if d == nil || len(d.cfg.Points) == 0 {
		return
	}
	s, ticker := d.srv, time.NewTicker(checkPointsEvery)
	defer ticker.Stop()
	var warned string
	var warnedAt time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		d.mu.Lock()
		rested, took := time.Since(d.ended), d.took
		d.mu.Unlock()
		_, busy := s.cfg.Saver.Running(operator.ForSave, operator.ForBGSave, operator.ForRewrite)
		if busy || !d.cfg.Unsaved() || !isDue(d.cfg.Points, s.lastSave().changes, rested, took) {
			continue
		}
		save, err := s.cfg.Saver.Begin(operator.Unasked, s.savedAt)
		if err != nil { // the node stops
			return
		}
		err = save.Wait(ctx)
		switch {
		case err == nil:
			warned = ""
		case errors.Is(err, context.Canceled):
		case err.Error() != warned || time.Since(warnedAt) >= repeatSkipAfter:
			warned, warnedAt = err.Error(), time.Now()
			s.cfg.Log.Warn("the save at a save point has failed, so the files of Redis lack the latest writes", "reason", err)
		}
	}
}

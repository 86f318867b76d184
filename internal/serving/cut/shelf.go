package cut

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// Silence is the time without a sign of life after which a backup counts as dead.
	Silence = time.Minute
	// maxSnapshots bounds the snapshots of one tablet. Requests may be repeated, so the confirmed Cut need not be the latest one.
	maxSnapshots = 2 * maxAttempts
	// maxEnded bounds the ends of backups that a node remembers.
	maxEnded = 64
)

// shelf holds the snapshots of this node's replicas at their Cuts.
type shelf struct {
	store   kv.Store
	tablets map[uint32][]*snapshot // the oldest first

	running      uint64 // the backup that has given the latest sign of life
	runningUntil time.Duration
	ended        []uint64      // the latest backups that have ended; a replica that lags opens no snapshot for them
	checkAt      time.Duration // when expire looks at the snapshots again
}

// snapshot is the state of a tablet at a Cut.
type snapshot struct {
	*tablet.Cut
	view  *view
	until time.Duration
}

// view is a snapshot of the store. The Cuts of one Write share it, with the reads that are under way.
type view struct {
	kv.Snapshot
	users int
}

func (v *view) release() {
	v.users--
	if v.users == 0 {
		_ = v.Close() // nothing was written
	}
}

func (s *shelf) open(now time.Duration, cuts []*tablet.Cut) {
	store, err := s.store.Snapshot()
	if err != nil {
		return // the node is stopping, and other replicas have the Cuts
	}
	v := &view{store, 1}
	defer v.release()
	for _, c := range cuts {
		if c.Backup == 0 || slices.Contains(s.ended, c.Backup) {
			continue
		}
		if all := s.tablets[c.Tablet]; len(all) == maxSnapshots {
			oldest := all[0]
			s.drop(c.Tablet, func(o *snapshot) bool { return o == oldest })
		}
		v.users++
		s.tablets[c.Tablet] = append(s.tablets[c.Tablet], &snapshot{c, v, now + Silence})
	}
}

func (s *shelf) find(backup uint64, t uint32, index uint64) *snapshot {
	for _, o := range s.tablets[t] {
		if o.Backup == backup && o.Index == index {
			return o
		}
	}
	return nil
}

// drop closes those snapshots of a tablet for which unwanted is true.
func (s *shelf) drop(t uint32, unwanted func(*snapshot) bool) {
	s.tablets[t] = slices.DeleteFunc(s.tablets[t], func(o *snapshot) bool {
		if !unwanted(o) {
			return false
		}
		o.view.release()
		return true
	})
	if len(s.tablets[t]) == 0 {
		delete(s.tablets, t)
	}
}

func (s *shelf) dropAll(unwanted func(*snapshot) bool) {
	for t := range s.tablets {
		s.drop(t, unwanted)
	}
}

// note takes note of the progress of a backup.
func (s *shelf) note(now time.Duration, m *wire.BackupNotice) {
	belongs := func(o *snapshot) bool { return o.Backup == m.Backup }
	switch {
	case m.State == wire.BackupRuns && !slices.Contains(s.ended, m.Backup):
		s.running, s.runningUntil = m.Backup, now+Silence
		for _, all := range s.tablets {
			for _, o := range all {
				if belongs(o) {
					o.until = s.runningUntil
				}
			}
		}
	case m.State == wire.TabletCopied:
		s.drop(m.Tablet, belongs)
	case m.State == wire.BackupEnded:
		s.dropAll(belongs)
		if s.running == m.Backup {
			s.runningUntil = 0
		}
		if !slices.Contains(s.ended, m.Backup) {
			s.ended = append(s.ended[max(len(s.ended)+1-maxEnded, 0):], m.Backup)
		}
	}
}

// expire closes the snapshots of dead backups, and all if the disk is almost full.
func (s *shelf) expire(now time.Duration, diskLow bool) {
	if now >= s.checkAt || diskLow {
		s.checkAt = now + time.Second
		s.dropAll(func(o *snapshot) bool { return diskLow || now >= o.until })
	}
}

package node

import (
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/disks"
)

// healthMetrics emits the state of the whole cluster, as `quord status` reports it at this node.
func (n *Node) healthMetrics(e httpd.Emitter) {
	var s admin.Status
	var slow []ident.NodeID
	inOneZone := 0
	stuck := n.worker.doUnlessStuck(n.ctx, func(c *core.Core) {
		s = c.StatusInfo()
		slow, _ = disks.Slow(c.Membership())
		if c.Membership().Registry() != nil {
			inOneZone, _ = c.Remedies().InOneZone()
		}
	})
	if stuck != nil {
		return
	}
	e.Gauge("quord_disk_slow", "1 while most syncs of this node take at least 50 ms, and ten times as long as those of the fastest member.", gauge(slices.Contains(slow, n.self)))
	e.Gauge("quord_cluster_healthy", "1 while this node finds the cluster healthy.", gauge(s.Healthy))
	e.Gauge("quord_cluster_tablets", "Tablets of the cluster.", float64(s.Tablets.Total))
	e.Gauge("quord_cluster_tablets_leaderless", "Tablets of the cluster for which this node knows no leader.", float64(s.Tablets.Unavailable))
	e.Gauge("quord_cluster_tablets_in_one_zone", "Tablets of the cluster whose majority belongs in one zone, because another zone has been down for --replace-after.", float64(inOneZone))
	e.Gauge("quord_cluster_history_bytes", "Size of the changes that all tablets keep, without their other replicas.", float64(s.HistoryBytes))
	for state, count := range map[string]int{"up": s.Nodes.Up, "suspect": s.Nodes.Suspect, "down": s.Nodes.Down} {
		e.Gauge("quord_cluster_nodes", "Members of the cluster, by their state at this node.", float64(count), "state", state)
	}
	if r := s.Upgrade.Raise; r != nil {
		e.Gauge("quord_format_raise_seconds", "Time until the format rises by itself, which ends the way back; missing unless a raise is coming. It stays 0 while an old archiver reports.", float64(r.LeftMillis)/1000)
	}
	if b := s.Backups.Latest; b != nil {
		e.Gauge("quord_backup_time_seconds", "Moment of the latest backup, since 1970; missing without a backup.", float64(b.TimeMillis)/1000)
	}
	e.Gauge("quord_backup_failed", "1 if the latest attempt of a backup has failed.", gauge(s.Backups.Failed != nil))
	if a := s.Backups.Archive; a != nil {
		e.Gauge("quord_archive_time_seconds", "Latest moment that the archive of changes can restore, since 1970; missing without an archive.", float64(a.TimeMillis)/1000)
		e.Gauge("quord_archive_gap_time_seconds", "Time of the archive's latest gap, since 1970, or 0.", float64(a.GapMillis)/1000)
	}
	e.Gauge("quord_restore_unfinished", "1 from the start of a restore until it has succeeded or is given up.", gauge(s.Backups.Restore != nil))
	if b := s.Backups.Standby; b != nil {
		e.Gauge("quord_standby_time_seconds", "Moment of its source that this standby has, since 1970; 0 during the first copy, and missing unless it is a standby.", float64(b.TimeMillis)/1000)
		e.Gauge("quord_standby_incomplete", "1 while this standby lacks keys, users or keyspaces of that moment, its limits would evict keys, or its command has failed.", gauge(b.Problem != "" || b.Ended))
	}
}

// syncBounds are the bucket bounds of quord_fsync_seconds.
var syncBounds = [...]float64{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10}

// syncTimes is the distribution of the time that synced writes take. Any goroutine may use it.
type syncTimes struct {
	mu     sync.Mutex
	counts [len(syncBounds) + 1]uint64 // guarded by mu
	sum    time.Duration               // guarded by mu
}

func (s *syncTimes) add(took time.Duration) {
	bucket, _ := slices.BinarySearch(syncBounds[:], took.Seconds())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[bucket]++
	s.sum += took
}

func (s *syncTimes) metrics(e httpd.Emitter) {
	s.mu.Lock()
	counts, sum := s.counts, s.sum
	s.mu.Unlock()
	e.Histogram("quord_fsync_seconds", "Time to write a batch to the journal and sync it, until the node notices the end.",
		httpd.Histogram{Bounds: syncBounds[:], Counts: counts[:], Sum: sum.Seconds()})
}

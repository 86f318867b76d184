package admin

import (
	"fmt"
	"hash/crc32"
	"math"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
)

// SomeKeys is part of the name of a restore with --match or --db.
const SomeKeys = " (some keys, "

// IsWhole reports whether there is a restore, and whether it has all keys of its backup.
func (r *Restore) IsWhole() bool { return r != nil && !strings.Contains(r.Name, SomeKeys) }

// IsLoading reports whether there is a restore, and whether programs have to wait for its end.
func (r *Restore) IsLoading() bool { return r != nil && r.Loading }

// ErrLoading is the error reply to their commands on keys.
const ErrLoading = "LOADING a restore of all keys is unfinished: if it was interrupted, repeat its command, or give it up with `quord restore --abandon`"

// Standby describes the work of `quord standby follow` or `quord restore --follow` on this cluster.
type Standby struct {
	// Source is the beginning of the id of the cluster that the archive comes from.
	Source string `json:"source"`
	// TimeMillis is the moment of the source that this cluster has, since 1970. It is 0 until the first copy is complete.
	TimeMillis int64 `json:"time_ms"`
	// Problem tells what the cluster lacks of that moment, or is empty. It names no keys, because any user may read it.
	Problem string `json:"problem"`
	// Ended tells that the command has failed.
	Ended bool `json:"ended"`
	// Keyspaces tells that the keyspaces are copied too.
	Keyspaces bool `json:"keyspaces"`
	// WaitingMillis, if not 0, is when the command last found that the archive ends at TimeMillis, although later moments were due.
	// It is only for people, and earlier releases drop it.
	WaitingMillis int64 `json:"waiting_ms,omitempty"`

	// Period is that of the cluster's role as a standby. It is 0 for `quord restore --follow`, which sets none of the next fields.
	Period int64 `json:"period,omitempty"`
	// Users and NoIndexes are flags of the follower.
	Users     bool `json:"users,omitempty"`
	NoIndexes bool `json:"no_indexes,omitempty"`
	// StartedMillis is the start of the follower, since 1970. A follower ends if it finds a later one here.
	StartedMillis int64 `json:"started_ms,omitempty"`
	// CopyingMillis, if not 0, is a later moment of which the cluster may have some changes. The follower records it before it copies them.
	CopyingMillis int64 `json:"copying_ms,omitempty"`
	// Paused tells that the follower has ended.
	Paused bool `json:"paused,omitempty"`
}

// IsRole reports whether there is a standby, and whether it refuses the writes of clients.
func (s *Standby) IsRole() bool { return s != nil && s.Period > 0 }

// Latest returns the latest moment of which the cluster may have changes, in milliseconds since 1970.
func (s *Standby) Latest() int64 { return max(s.TimeMillis, s.CopyingMillis) }

// Waits reports whether the command runs, and has copied all of an archive that does not grow. now is in milliseconds since 1970.
func (s *Standby) Waits(now int64) bool {
	const renewedWithin = 30 * time.Second
	return s.WaitingMillis != 0 && !s.Paused && !s.Ended && now-s.WaitingMillis < renewedWithin.Milliseconds()
}

// StaleArchive is the advice for a standby that Waits.
const StaleArchive = "the archive has no later moment: check `quord backup --follow` at the source"

// Forgets reports whether the record lacks a moment that another follower of the same period has stored. If it replaced that one's record,
// an archive could set the standby back unnoticed.
func (s *Standby) Forgets(stored *Standby) bool {
	return s.IsRole() && stored.IsRole() && s.Period == stored.Period && s.StartedMillis != stored.StartedMillis && s.Latest() < stored.Latest()
}

// Promotion is a message of `quord standby promote` to the follower, or the follower's answer. Each side repeats its message with a higher
// Beat for as long as it lives, so a message that a crash has left has no effect.
type Promotion struct {
	// Request is a random number, which the answer repeats.
	Request int64 `json:"request"`
	Beat    int64 `json:"beat"`
	// Force asks for a promotion even if the cluster is not one whole moment.
	Force bool `json:"force,omitempty"`
	// Ended marks the last answer. The cluster then has the moment TimeMillis, and Whole tells that it lacks nothing of that.
	Ended      bool  `json:"ended,omitempty"`
	TimeMillis int64 `json:"time_ms,omitempty"`
	Whole      bool  `json:"whole,omitempty"`
	// Warning is for the user of `quord standby promote`. It names no keys or places, because any user may read it.
	Warning string `json:"warning,omitempty"`
}

// Leeway is the effect of a restore or a standby on maxmemory and on the limits of keyspaces. The zero value has none.
type Leeway struct {
	Cluster, Keyspaces Allowance

	onlyIn string // see Restore.ExcessOnlyIn
}

// Of returns the allowance of one keyspace.
func (l Leeway) Of(k slot.Keyspace) Allowance {
	if l.onlyIn != "" && !strings.Contains(l.onlyIn, KeyspaceDigest(k)) {
		return Allowance{}
	}
	return l.Keyspaces
}

// KeyspaceDigest stands for a keyspace in the record of a restore, which is short, and which any user may read.
func KeyspaceDigest(k slot.Keyspace) string {
	return fmt.Sprintf("%08x;", crc32.ChecksumIEEE([]byte(k.String())))
}

// Allowance changes how a limit is kept.
type Allowance struct {
	// NoEviction makes every policy act as noeviction.
	NoEviction bool
	// Bytes is how far the data may exceed the limit before writes answer OOM.
	Bytes int64
}

// Leeway returns the present one.
func (b Backups) Leeway() (l Leeway) {
	unlimited := Allowance{true, math.MaxInt64}
	if r := b.Restore; r != nil {
		l.Cluster = Allowance{r.IsWhole(), max(r.ClusterExcess, 0)}
		l.Keyspaces, l.onlyIn = Allowance{r.IsWhole(), max(r.KeyspaceExcess, 0)}, r.ExcessOnlyIn
	}
	if s := b.Standby; s != nil && s.Keyspaces && !s.Ended { // the source keeps these limits, and its evictions arrive as deletions
		l.Keyspaces, l.onlyIn = unlimited, ""
	}
	if b.Role.IsStandby() { // like a replica of Redis. The promotion checks the limits.
		l = Leeway{Cluster: unlimited, Keyspaces: unlimited}
	}
	return l
}

// maxStandbyLag is the lag above which the status warns. An idle source writes a file every ten seconds, and the record is as old.
const maxStandbyLag = time.Minute

// Explain adds an unfinished restore and the trouble of a standby to a status. now is in milliseconds since 1970.
func (b Backups) Explain(out *Status, now int64) {
	const advice = "the same command continues it, and `quord restore --abandon` gives it up"
	switch {
	case b.Restore.IsLoading():
		out.Why = append(out.Why, "a restore is unfinished, so commands on keys answer LOADING and backups are refused: "+advice)
	case b.Restore.IsWhole():
		out.Why = append(out.Why, "a restore is unfinished, so no key is evicted and backups are refused: "+advice)
	case b.Restore != nil:
		out.Warnings = append(out.Warnings, "a restore of some keys is unfinished: "+advice)
	}
	s := b.Standby
	if s == nil {
		return
	}
	var trouble string
	switch {
	case s.Ended:
		trouble = "has failed"
	case s.Paused:
		trouble = "is paused"
	case s.TimeMillis == 0:
		trouble = "has not finished its first copy"
	case now-s.TimeMillis > maxStandbyLag.Milliseconds() && s.Waits(now):
		out.Warnings = append(out.Warnings, "this standby is more than a minute behind, because "+StaleArchive)
		return
	case now-s.TimeMillis > maxStandbyLag.Milliseconds():
		trouble = "is more than a minute behind"
	case s.Problem != "":
		trouble = "is incomplete"
	default:
		return
	}
	if s.IsRole() {
		out.Warnings = append(out.Warnings, fmt.Sprintf("this standby %s: read the output of `quord standby follow`, and start it again if it has ended", trouble))
		return
	}
	out.Warnings = append(out.Warnings, fmt.Sprintf("this standby %s: read the output of `quord restore --follow`. "+
		"If that has ended for good, run `quord restore --abandon`", trouble))
}

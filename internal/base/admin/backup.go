package admin

import (
	"encoding/json"
	"strconv"

	"github.com/quorddb/quord/internal/base/role"
)

// Cut answers QUORD.BACKUP CUT: one moment of all tablets.
type Cut struct {
	Tablets []CutTablet `json:"tablets"`
	// Attempts is 1, unless the cut had to be repeated.
	Attempts int `json:"attempts"`
	// Cursor is the place of the cut in the feed of changes (package history). It is empty unless all tablets keep history.
	Cursor string `json:"cursor,omitempty"`
}

// CutTablet describes a tablet at a cut.
type CutTablet struct {
	Slots [2]int `json:"slots"` // the first and the last one
	// Index is the position in the tablet's log, and TimeMillis the tablet's time since 1970.
	Index      int64 `json:"index"`
	TimeMillis int64 `json:"time_ms"`
	// Keys and Bytes are as in Tablet. They include expired keys that were not deleted yet.
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
	// Nodes are the ids of the nodes with a replica, the leader last.
	Nodes []string `json:"nodes,omitempty"`
}

// Backups is the cluster's record of backups and restores.
type Backups struct {
	// Latest is the latest backup of all keys; nil if there was none.
	Latest *Backup `json:"latest"`
	// Failed is an attempt since then that has failed, or nil.
	Failed *Backup `json:"failed"`
	// Restore is a restore that has not finished, or nil.
	Restore *Restore `json:"restore"`
	// Archive is nil unless changes have been written to an archive.
	Archive *Archive `json:"archive,omitempty"`
	// Standby is set from the start of `quord restore --follow` on this cluster until its success, or from that of `quord standby follow`
	// until the promotion.
	Standby *Standby `json:"standby,omitempty"`
	// Promotion is set while `quord standby promote` waits for the follower. Promoting is the follower's answer.
	Promotion *Promotion `json:"promotion,omitempty"`
	Promoting *Promotion `json:"promoting,omitempty"`
	// Role is one that all tablets have reached. It is 0 unless the cluster is or was a standby of `quord standby follow`.
	Role role.Role `json:"role,omitempty"`
	// Discarded is the latest number with which `quord standby follow --discard-writes` was tried here, or 0.
	Discarded int64 `json:"discarded,omitempty"`
}

// Archive describes the archive of `quord backup --follow`.
type Archive struct {
	// TimeMillis is the latest moment that it can restore, since 1970. GapMillis is the time of its latest gap. Each is 0 if there is none.
	TimeMillis int64 `json:"time_ms"`
	GapMillis  int64 `json:"gap_ms"`
	// Format is the newest format that the archiver knows. Those before format 8 report none.
	Format int `json:"format,omitempty"`
}

// Backup describes a backup, or an attempt to make one.
type Backup struct {
	Name string `json:"name"`
	// TimeMillis is the moment of its content since 1970, and Millis how long it took.
	TimeMillis int64 `json:"time_ms"`
	Millis     int64 `json:"took_ms"`
	Keys       int64 `json:"keys"`
	Bytes      int64 `json:"bytes"` // of its files
}

// Restore describes a restore that has begun.
type Restore struct {
	Name string `json:"name"` // of the backup
	// Chunk and Item are the position of the first key that may be missing, from 0 on. Chunks is their number.
	Chunk  int `json:"chunk"`
	Item   int `json:"item"`
	Chunks int `json:"chunks"`
	// Stored and Expired count the keys before that position, and Lasting those that cannot expire.
	Stored  int64 `json:"stored"`
	Expired int64 `json:"expired"`
	Lasting int64 `json:"lasting"`
	// ShiftTTL is the option with which it began.
	ShiftTTL bool `json:"shift_ttl"`
	// Loading makes the commands of programs answer ErrLoading. A restore of all keys sets it in an empty cluster, from format 8 on.
	Loading bool `json:"loading,omitempty"`
	// ClusterExcess and KeyspaceExcess are the bytes by which the data may meanwhile exceed maxmemory, and the limit of a keyspace.
	ClusterExcess  int64 `json:"cluster_excess,omitempty"`
	KeyspaceExcess int64 `json:"keyspace_excess,omitempty"`
	// ExcessOnlyIn has the KeyspaceDigest of each keyspace for which KeyspaceExcess holds. If it is empty, that holds for all.
	ExcessOnlyIn string `json:"excess_only_in,omitempty"`
	// Earlier is a restore of other keys that is unfinished too, or nil. It takes the place of this one when that ends.
	Earlier *Restore `json:"earlier,omitempty"`
}

// The parameters of the registry that hold the fields of Backups as JSON. An empty one stands for nil.
const (
	LatestBackupParameter = "backup-latest"
	FailedBackupParameter = "backup-failed"
	RestoreParameter      = "backup-restore"
	ArchiveParameter      = "backup-archive"
	StandbyParameter      = "backup-standby"
	PromotionParameter    = "backup-promotion"
	PromotingParameter    = "backup-promoting"
	RoleParameter         = "backup-role"
	DiscardedParameter    = "backup-discarded"
)

// BackupsOf returns the record in the parameters of the registry.
func BackupsOf(parameters map[string]string) Backups {
	discarded, _ := strconv.ParseInt(parameters[DiscardedParameter], 10, 64) // 0 without the parameter
	return Backups{
		Latest:  recorded[Backup](parameters[LatestBackupParameter]),
		Failed:  recorded[Backup](parameters[FailedBackupParameter]),
		Restore: recorded[Restore](parameters[RestoreParameter]),
		Archive: recorded[Archive](parameters[ArchiveParameter]),
		Standby: recorded[Standby](parameters[StandbyParameter]),

		Promotion: recorded[Promotion](parameters[PromotionParameter]),
		Promoting: recorded[Promotion](parameters[PromotingParameter]),

		Role: RoleIn(parameters), Discarded: discarded,
	}
}

// RoleIn returns Backups.Role from the parameters of the registry.
func RoleIn(parameters map[string]string) role.Role {
	text := parameters[RoleParameter]
	if text == "" {
		return 0
	}
	n, _ := strconv.ParseInt(text, 10, 64) // only nodes set it
	return role.Role(n)
}

func recorded[T any](text string) (v *T) {
	if json.Unmarshal([]byte(text), &v) != nil {
		return nil
	}
	return v
}

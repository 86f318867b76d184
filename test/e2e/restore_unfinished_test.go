package e2e

import (
	"strings"
	"testing"
	"time"
)

// A backup that a timer takes during a restore of some keys neither deletes nor replaces the one that has them.
func TestABackupDuringARestoreOfSomeKeys(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the restores")
	fillBlobs(ctx, t, s.db, "blob:", 8)
	good, _, _ := strings.Cut(expect(ctx, t, s.Node, 0, "", "backup", s.dest), " has ")
	s.do(ctx, t, "FLUSHALL", "CONFIG SET maxmemory 1mb")
	expect(ctx, t, s.Node, 1, "is unfinished", "restore", s.dest, "--db", "0", "--replace")
	s.do(ctx, t, "CONFIG SET maxmemory 0")
	expect(ctx, t, s.Node, 0, "no earlier backup is deleted", "backup", s.dest, "--keep", "1")
	expect(ctx, t, s.Node, 1, "name the folder "+good, "restore", s.dest, "--db", "0", "--replace")
	expect(ctx, t, s.Node, 0, "restored 256 keys", "restore", good, "--db", "0", "--replace")
	expect(ctx, t, s.Node, 0, "deleted 2 older backups", "backup", s.dest, "--keep", "1")
}

// A restore of other keys neither ends the protection of an unfinished one's backup, nor keeps that one from continuing.
func TestSeveralUnfinishedRestores(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the restores")
	fillBlobs(ctx, t, s.db, "blob:", 8)
	s.do(ctx, t, "SET other 1")
	good, _, _ := strings.Cut(expect(ctx, t, s.Node, 0, "", "backup", s.dest), " has ")
	s.do(ctx, t, "FLUSHALL", "CONFIG SET maxmemory 1mb")
	for _, pattern := range []string{"b*", "bl*", "blo*"} {
		expect(ctx, t, s.Node, 1, "the same command continues it", "restore", good, "--match", pattern, "--replace")
	}
	s.do(ctx, t, "CONFIG SET maxmemory 0")
	expect(ctx, t, s.Node, 1, "at most 3 restores", "restore", good, "--match", "other", "--replace")
	expect(ctx, t, s.Node, 0, "is still unfinished", "restore", "--abandon")
	expect(ctx, t, s.Node, 0, "restored 1 key", "restore", good, "--match", "other", "--replace")
	if status := expect(ctx, t, s.Node, 0, "", "status"); strings.Count(status, "\nrestore  of ") != 2 {
		t.Errorf("the status does not show two restores:\n%s", status)
	}
	for _, pattern := range []string{"b*", "bl*"} {
		expect(ctx, t, s.Node, 0, "no earlier backup is deleted", "backup", s.dest, "--keep", "1")
		expect(ctx, t, s.Node, 0, "restored 256 keys", "restore", good, "--match", pattern, "--replace")
	}
	expect(ctx, t, s.Node, 0, "deleted 3 older backups", "backup", s.dest, "--keep", "1")
}

// After --abandon programs use the target, so a supervisor that restarts the command must not overwrite their keys.
func TestAnAbandonedFirstCopyDoesNotContinue(t *testing.T) {
	t.Parallel()
	from, to := newSite(t), newSite(t, "--maxmemory", "1mb")
	ctx := within(t, 3*time.Minute, "the standby")
	fillBlobs(ctx, t, from.db, "blob:", 3)
	from.archive(ctx, t)
	expect(ctx, t, to.Node, 1, "the same command continues", "restore", from.dest, "--follow")
	expect(ctx, t, to.Node, 0, "no longer a standby", "restore", "--abandon")
	to.do(ctx, t, "CONFIG SET maxmemory 0", "SET blob:0:0 own")
	expect(ctx, t, to.Node, 1, "is not empty", "restore", from.dest, "--follow")
	awaitReply(ctx, t, to.db, "own", "GET", "blob:0:0")
}

// The users come only when all else is restored, because the same command must be able to log in again.
func TestAFailedRestoreLeavesTheUsersAlone(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the restores")
	fillBlobs(ctx, t, s.db, "job:", 8)
	s.do(ctx, t, "ACL SETUSER operator on >former ~* +@all")
	expect(ctx, t, s.Node, 0, "", "backup", s.dest)
	s.do(ctx, t, "FLUSHALL", "ACL SETUSER operator resetpass >present", "QUORD.KEYSPACE SET PREFIX job: MAXMEMORY 1mb MAXMEMORY-POLICY allkeys-lru")
	restore := []string{"restore", s.dest, "--users", "--user", "operator", "--password", "present"}
	expect(ctx, t, s.Node, 1, "raise the limit", restore...)
	s.do(ctx, t, "QUORD.KEYSPACE SET PREFIX job: MAXMEMORY 20mb")
	expect(ctx, t, s.Node, 0, "continues after 256 keys", restore...)
	s.do(ctx, t, "AUTH operator former")
}

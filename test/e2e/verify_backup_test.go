package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A restore passes over a later backup of some keys. So that one must not hide the damage of the backup with all keys.
func TestVerifyReadsTheBackupOfARestore(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx := within(t, 2*time.Minute, "the backups")
	s.do(ctx, t, "RPUSH jobs j", "SET other v")
	expect(ctx, t, s.Node, 0, " as of ", "backup", s.dest)
	chunks, err := filepath.Glob(filepath.Join(s.dest, "*", "*.chunk"))
	must(t, err)
	expect(ctx, t, s.Node, 0, " as of ", "backup", s.dest, "--match", "jobs")
	expect(ctx, t, nil, 0, "is intact: 1 key", "verify-backup", s.dest)
	must(t, os.Remove(chunks[0]))
	expect(ctx, t, s.Node, 1, chunks[0], "restore", s.dest, "--replace", "--dry-run")
	expect(ctx, t, nil, 1, chunks[0], "verify-backup", s.dest)
}

package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket"
)

// A backup is a letter: w is whole, m is made with --match, i is incomplete. Capitals are of another cluster.
func TestARestoreDoesNotGuess(t *testing.T) {
	for _, c := range []struct {
		backups string
		chosen  int
		says    string
	}{
		{"ww", 1, ""},
		{"wwmi", 1, "has only the keys that match"},
		{"wM", 0, "has only the keys that match"},
		{"wI", 0, "is incomplete"},
		{"wwW", -1, "has backups of 2 clusters"},
		{"Wwm", -1, "has backups of 2 clusters"},
		{"mm", -1, "has only backups of some keys"},
		{"i", -1, "is an incomplete backup"},
		{"", -1, "has no backup"},
	} {
		dir := bucket.Dir(t.TempDir())
		var all []*Backup
		for second, kind := range c.backups {
			b := newBackup(dir, second, map[bool]string{true: ownCluster, false: "fedcba9876543210"}[kind >= 'a'])
			if kind == 'm' || kind == 'M' {
				b.Match = `"user:*"`
			}
			must(t, writeFiles(b, nil, listPart("k", 0, true, "v")))
			if kind == 'i' || kind == 'I' {
				must(t, os.Remove(filepath.Join(b.Path(), manifestFile)))
			} else if named, err := Choose(t.Context(), bucket.Dir(b.Path()), nil, nil); err != nil || named.Name != b.Name {
				t.Errorf("%s: the folder of backup %d: %v", c.backups, second, err)
			}
			all = append(all, b)
		}
		var said strings.Builder
		b, err := Choose(t.Context(), dir, nil, &said)
		if err != nil {
			said.WriteString(err.Error())
		}
		if (err != nil) != (c.chosen < 0) || err == nil && b.Name != all[c.chosen].Name || !strings.Contains(said.String(), c.says) {
			t.Errorf("%s: %v, %q; want backup %d and %q", c.backups, b, said.String(), c.chosen, c.says)
		}
	}
}

func TestABackupFromTheFutureIsNotChosenSilently(t *testing.T) {
	for _, ahead := range []time.Duration{-time.Hour, time.Hour} {
		dir := bucket.Dir(t.TempDir())
		b := newBackup(dir, 0, ownCluster)
		b.Time = time.Now().Add(ahead)
		must(t, writeFiles(b, nil, listPart("k", 0, true, "v")))
		var said strings.Builder
		_, err := Choose(t.Context(), dir, nil, &said)
		if err != nil || strings.Contains(said.String(), "dated in the future") != (ahead > 0) {
			t.Errorf("%v ahead: %v, %q", ahead, err, &said)
		}
	}
}

func TestAnElementThatNoClusterTakesFailsTheBackup(t *testing.T) {
	err := writeFiles(newBackup(bucket.Dir(t.TempDir()), 0, ownCluster), nil, listPart("k", 0, true, strings.Repeat("x", 48<<20)))
	if err == nil || !strings.Contains(err.Error(), `key "k" in database 0 has an element of about 48 MiB`) {
		t.Errorf("got %v", err)
	}
}

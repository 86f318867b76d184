package standalone

import (
	"context"
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/front/server"
)

const fetchedFile = "fetched"

// Fetch is a server.PrepareRDB that records the mark of its file. `redis-cli --rdb dump.rdb` often runs in the directory of Redis, and
// that file then counts as the node's own.
func (d *Dir) Fetch(ctx context.Context, connect func() net.Conn, memory int64) (server.RDB, error) {
	mark := rand.Text()
	d.fetchIsCurrent.Store(true)
	file, err := rdbsave.PrepareMarked(ctx, connect, memory, mark)
	if err != nil {
		d.fetchIsCurrent.Store(false)
		return nil, err
	}
	// The file holds the cluster's only cut, so no save runs. A backup must also succeed if the disk is full.
	_ = d.record(fetchedFile, mark+"\n"+d.markIn(d.redis.RDB, fetchedFile))
	return file, nil
}

// fetchedEarlier returns the names of the fetched files that Redis would load, and that may lack writes. They may have been put back.
func (d *Dir) fetchedEarlier() []string {
	return slices.DeleteFunc(d.redis.loadable(), func(name string) bool { return !d.Unsaved() || d.markIn(name, fetchedFile) == "" })
}

// forgetFetched forgets the fetched files that lack writes of the save which has just ended.
func (d *Dir) forgetFetched() error {
	path := filepath.Join(d.Path, fetchedFile)
	marks, err := os.ReadFile(path)
	if err != nil || !d.fetchIsCurrent.Load() {
		return os.RemoveAll(path)
	}
	latest, _, _ := strings.Cut(string(marks), "\n")
	return d.record(fetchedFile, latest)
}

package standalone

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/storage/store"
)

// Save writes one moment of the node into the files that Redis loads, and returns its time. After an error, each of these files is still
// whole. Only one call may run at a time.
func (d *Dir) Save(ctx context.Context, connect func() net.Conn, log *slog.Logger) (time.Time, error) {
	cut, err := rdbsave.Open(ctx, connect)
	if err != nil {
		return time.Time{}, fmt.Errorf("save %s: %w", d.redis.RDB, err)
	}
	defer cut.Close()
	defer d.removeDrafts()
	dialect, loads := rdb.OfRedis, "Redis 7.4 and later"
	if d.redis.isOfValkey() {
		dialect, loads = rdb.OfValkey, "Valkey 9 and later"
	}
	var file rdbsave.Summary
	mark := fmt.Sprintf(markFormat, cut.At.Unix(), rand.Text())
	err = d.writeDraft(draftFile, func(out *draft) (err error) {
		file, err = cut.Write(ctx, out, mark, dialect)
		return err
	})
	if err == nil {
		err = d.publish(mark, log)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("save %s: %w", d.redis.RDB, err)
	}
	if file.Dialect == rdb.Common {
		loads = "Redis 7 and later, and Valkey"
	}
	log.Info("DB saved on disk", "file", d.redis.at(d.redis.RDB), "keys", file.Keys, "for", loads)
	if file.LacksIndexes {
		log.Warn("the RDB file has no search indexes: create them again after loading it")
	}
	if file.LacksProducers {
		log.Warn("the RDB file lacks the idempotent producers of streams")
	}
	return cut.At, nil
}

// Leave is like Save for a node that gets no further writes, because Redis takes over. If Redis then changes the files, the node no
// longer starts.
func (d *Dir) Leave(ctx context.Context, connect func() net.Conn, log *slog.Logger) error {
	if _, err := d.Save(ctx, connect, log); err != nil {
		return err
	}
	if old, _ := exists(d.redis.at(d.redis.AOF + keptSuffix)); old { // it is only for a warning
		log.Warn("go back to Redis 7 or later: Redis 6 ignores the new files, and would start without keys")
	}
	return d.record(leftFile, d.redis.listing())
}

// syncEvery is the number of bytes after which a draft is synced. A single sync at its end would hold up the node's journal.
const syncEvery = 8 << 20

// draft is a file that has not got its name yet. It takes no space that the node needs.
type draft struct {
	file     *os.File
	unsynced int
}

// writeDraft makes a durable file below the directory of Redis, which the user of Redis can read.
func (d *Dir) writeDraft(name string, fill func(*draft) error) error {
	f, err := os.OpenFile(d.redis.at(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o666)
	if err != nil {
		return err
	}
	d.redis.handOver(f)
	return errors.Join(fill(&draft{file: f}), f.Sync(), f.Close())
}

// removeDrafts removes the files of a save that has not finished.
func (d *Dir) removeDrafts() {
	for _, name := range []string{draftFile, filepath.Join(d.redis.AOFDir, draftFile), filepath.Join(d.redis.AOFDir, manifestDraft)} {
		_ = os.Remove(d.redis.at(name)) // the next save reports one that stays
	}
}

func (w *draft) Reset() error { return w.file.Truncate(0) }

func (w *draft) Write(b []byte) (int, error) {
	var disk unix.Statfs_t
	if err := unix.Fstatfs(int(w.file.Fd()), &disk); err == nil && disk.Blocks > 0 { // otherwise the node has no reserve either
		block := uint64(disk.Bsize)
		if err := checkRoom(uint64(len(b)), disk.Bavail*block, disk.Blocks*block); err != nil {
			return 0, err
		}
	}
	n, err := w.file.Write(b)
	w.unsynced += n
	if err == nil && w.unsynced >= syncEvery {
		w.unsynced, err = 0, w.file.Sync()
	}
	return n, err
}

// checkRoom refuses bytes that would bring the disk near the floor, at which the node refuses writes.
func checkRoom(bytes, free, total uint64) error {
	if reserve := store.MinFree(total) * 3 / 2; free < reserve+bytes {
		return fmt.Errorf("the disk has no room for the file beside the %d MiB that stay free for the node: free some space, "+
			"or write to another disk with `quord backup` or `quord export`", reserve>>20)
	}
	return nil
}

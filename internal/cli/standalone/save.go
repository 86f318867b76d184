package standalone

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/storage/store"
)

// Save writes one moment of the node into the files that Redis loads, and returns its time, also with an error after that moment.
// After an error, each of these files is still whole. Only one call may run at a time.
func (d *Dir) Save(ctx context.Context, connect func() net.Conn, job operator.Job, log *slog.Logger) (_ time.Time, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("save %s: %w", d.redis.RDB, err)
		}
	}()
	if _, err := d.planSave(job); err != nil { // before all the work
		return time.Time{}, err
	}
	cut, err := rdbsave.Open(ctx, connect, d.SaveMemory)
	if err != nil {
		return time.Time{}, err
	}
	defer cut.Close()
	dialect := rdb.OfRedis
	if d.redis.isOfValkey() {
		dialect = rdb.OfValkey
	}
	var file rdbsave.Summary
	err = d.store(ctx, cut.At, job, log, func(out rdbsave.Output, mark string) (err error) {
		file, err = cut.Write(ctx, out, mark, dialect)
		return err
	})
	if err != nil {
		return cut.At, err
	}
	log.Info("DB saved on disk", "file", d.redis.at(d.redis.RDB), "keys", file.Keys, "for", file.Servers())
	if file.LacksIndexes {
		log.Warn("the RDB file has no search indexes: create them again after loading it")
	}
	if file.LacksProducers {
		log.Warn("the RDB file lacks the idempotent producers of streams")
	}
	return cut.At, nil
}

// store makes the files of Redis from an RDB file of some time, which fill writes with a mark.
func (d *Dir) store(ctx context.Context, at time.Time, job operator.Job, log *slog.Logger, fill func(out rdbsave.Output, mark string) error) error {
	defer d.removeDrafts()
	w, mark := draftWriter{ctx: ctx, redis: d.redis}, fmt.Sprintf(markFormat, at.Unix(), rand.Text())
	if job.Unasked {
		w.spare = sizeOfTree(d.Path)
	}
	if err := w.write(draftFile, func(out *draft) error { return fill(out, mark) }); err != nil {
		return err
	}
	return d.publish(w, mark, job, log)
}

// sizeOfTree returns the bytes of the files below a directory, which may be a symbolic link.
func sizeOfTree(dir string) (bytes uint64) {
	// The store deletes files meanwhile, so errors are usual.
	_ = filepath.Walk(dir+"/", func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += uint64(info.Size())
		}
		return nil
	})
	return bytes
}

// Leave is like Save for a node that gets no further writes, because Redis takes over. If Redis then changes the files, the node no
// longer starts.
func (d *Dir) Leave(ctx context.Context, connect func() net.Conn, log *slog.Logger) error {
	c := client.New(client.Login{Addr: "this node", Protocol: 2, Through: connect}, 0)
	defer c.Close()
	d.takeNote(func(ifUnknown bool) bool { return isEmpty(ctx, c, ifUnknown) })
	if _, err := d.Save(ctx, connect, operator.Job{}, log); err != nil {
		return err
	}
	d.MarkSaved()
	if old, _ := exists(d.redis.at(d.redis.AOF + keptSuffix)); old { // it is only for a warning
		log.Warn("go back to Redis 7 or later: Redis 6 ignores the new files, and would start without keys")
	}
	return d.markLeft()
}

// markLeft records that Redis takes over. The files of other servers, which the save has left alone, stop no later start.
func (d *Dir) markLeft() error {
	if err := d.record(leftFile, d.redis.names()); err != nil {
		return err
	}
	d.lineage.Started(d.lookAtStart())
	return d.storeLineage()
}

// WarnOfSaves logs the space that the files of Redis take. It is for a disk that is almost full.
func (d *Dir) WarnOfSaves(log *slog.Logger) {
	r, names := d.redis, d.redis.loadable()
	for _, pattern := range []string{"*" + keptSuffix + "*", "*/*" + keptSuffix + "*"} {
		kept, _ := fs.Glob(os.DirFS(r.path), pattern) // the patterns are valid
		names = append(names, kept...)
	}
	for i := range names {
		names[i] = r.at(names[i])
	}
	if bytes := sized(names).size(); bytes > 0 {
		log.Warn("the disk is almost full, and these files of Redis take a part of it. The node does not need them: move them to another disk, "+
			"and set "+config.AutoSaveName+"=false to turn automatic saves off", "files", names, "bytes", bytes)
	}
}

// syncEvery is the number of bytes after which a draft is synced. A single sync at its end would hold up the node's journal.
const syncEvery = 8 << 20

// draftWriter makes the drafts of one save.
type draftWriter struct {
	ctx   context.Context // of the save
	redis redisDir
	spare uint64 // bytes that stay free on the disk, if that is more than the node's reserve
}

// draft is a file that has not got its name yet. It takes no space that the node needs.
type draft struct {
	draftWriter
	file     *os.File
	unsynced int
}

// write makes a durable file below the directory of Redis, which the user of Redis can read.
func (w draftWriter) write(name string, fill func(*draft) error) error {
	f, err := os.OpenFile(w.redis.at(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o666)
	if err != nil {
		return err
	}
	w.redis.handOver(f)
	return errors.Join(fill(&draft{draftWriter: w, file: f}), f.Sync(), f.Close())
}

// removeDrafts removes the files of a save that has not finished.
func (d *Dir) removeDrafts() {
	for _, name := range []string{draftFile, filepath.Join(d.redis.AOFDir, draftFile), filepath.Join(d.redis.AOFDir, manifestDraft)} {
		_ = os.Remove(d.redis.at(name)) // the next save reports one that stays
	}
}

func (w *draft) Reset() error { return w.file.Truncate(0) }

func (w *draft) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	if free, total := store.SpaceAt(w.file.Name()); total > 0 { // otherwise the node has no reserve either
		if err := checkRoom(uint64(len(b)), w.spare, free, total); err != nil {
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

// checkRoom refuses bytes that would bring the disk near the floor, at which the node refuses writes, or would leave no more than spare.
func checkRoom(bytes, spare, free, total uint64) error {
	if reserve := store.MinFree(total) * 3 / 2; free < reserve+bytes {
		return fmt.Errorf("the disk has no room for the file beside the %d MiB that stay free for the node: free some space, "+
			"or write to another disk with `quord backup` or `quord export`", reserve>>20)
	}
	if free <= spare+bytes {
		return fmt.Errorf("the file would leave less free space than %s takes: free some space", nodeDir)
	}
	return nil
}

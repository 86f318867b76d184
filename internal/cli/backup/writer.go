package backup

import (
	"cmp"
	"context"
	"fmt"
	"path"

	"github.com/quorddb/quord/internal/redis/parts"
)

// writer writes items to the files of a backup. It stores one chunk while the caller fills the next.
type writer struct {
	backup  *Backup
	to      Recipients
	further int // the chunks that may be stored beside that one

	items   []byte
	time    int64              // of the following keys
	noted   int64              // the latest time in the chunk, or 0
	storing []chan storedChunk // the oldest first
	err     error
}

// storedChunk is the outcome of storing a chunk.
type storedChunk struct {
	Chunk
	err error
}

// add adds an item.
func (w *writer) add(ctx context.Context, item parts.Item) error {
	if item.Kind == parts.KeyItem {
		k, h, err := headOf(item)
		if err != nil {
			return err
		}
		if len(k.Name)+len(k.Part) > maxPart { // a script can store it without format.RestorableElements
			return fmt.Errorf("%s has an element of about %d MiB, and no cluster could restore more than 48: shorten or delete it", describe(k), len(k.Part)>>20)
		}
		if h.Last {
			w.backup.Keys++
		}
		if w.noted != w.time {
			w.noted = w.time
			w.append(parts.Time(w.time))
		}
	}
	w.append(item)
	if len(w.items) < chunkSize {
		return nil
	}
	return w.flush(ctx)
}

func headOf(item parts.Item) (k parts.Key, h parts.Head, err error) {
	if k, err = item.Key(); err == nil {
		h, err = parts.ParseHead(k.Part)
	}
	return k, h, err
}

func (w *writer) append(item parts.Item) {
	w.items = item.Append(w.items)
	w.backup.Items++
}

// flush begins to store the items so far as a chunk.
func (w *writer) flush(ctx context.Context) error {
	if err := w.waitUntil(w.further); err != nil || len(w.items) == 0 {
		return err
	}
	items, name, stored := w.items, chunkFile(len(w.backup.Chunks)+len(w.storing)), make(chan storedChunk, 1)
	w.items, w.noted, w.storing = make([]byte, 0, chunkSize+parts.Size), 0, append(w.storing, stored)
	go func() {
		file, err := seal(items, w.to)
		if err == nil {
			err = w.put(ctx, name, file)
		}
		stored <- storedChunk{Chunk{int64(len(file)), checksum(file)}, err}
	}()
	return nil
}

// wait waits until all chunks are durable, or have failed.
func (w *writer) wait() error { return w.waitUntil(0) }

// waitUntil waits until at most n chunks are being stored. It returns the first error of any chunk.
func (w *writer) waitUntil(n int) error {
	for ; len(w.storing) > n; w.storing = w.storing[1:] {
		c := <-w.storing[0]
		w.err, w.backup.Chunks = cmp.Or(w.err, c.err), append(w.backup.Chunks, c.Chunk)
	}
	return w.err
}

func (w *writer) put(ctx context.Context, name string, file []byte) error {
	name = path.Join(w.backup.folder, name)
	if err := w.backup.bucket.Put(ctx, name, file); err != nil {
		return fmt.Errorf("write %s: %w", w.backup.bucket.Path(name), err)
	}
	return nil
}

// finish writes the last chunk, and then the manifest.
func (w *writer) finish(ctx context.Context) error {
	if err := w.flush(ctx); err != nil {
		return err
	}
	if err := w.wait(); err != nil {
		return err
	}
	manifest, err := w.backup.encode()
	if err == nil {
		err = checkReadable(manifest, maxManifest)
	}
	if err != nil {
		return err
	}
	return w.put(ctx, manifestFile, manifest)
}

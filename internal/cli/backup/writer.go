package backup

import (
	"context"
	"fmt"
	"path"

	"github.com/quorddb/quord/internal/redis/parts"
)

// writer writes items to the files of a backup. It stores one chunk while the caller fills the next.
type writer struct {
	backup *Backup
	to     Recipients

	items  []byte
	time   int64 // of the following keys
	noted  int64 // the latest time in the chunk, or 0
	stored chan storedChunk
}

// storedChunk is the outcome of storing a chunk.
type storedChunk struct {
	Chunk
	err error
}

// add adds an item.
func (w *writer) add(ctx context.Context, item parts.Item) error {
	if item.Kind == parts.KeyItem {
		k, err := item.Key()
		if err != nil {
			return err
		}
		h, err := parts.ParseHead(k.Part)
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

func (w *writer) append(item parts.Item) {
	w.items = item.Append(w.items)
	w.backup.Items++
}

// flush begins to store the items so far as a chunk.
func (w *writer) flush(ctx context.Context) error {
	if err := w.wait(); err != nil || len(w.items) == 0 {
		return err
	}
	items, name, stored := w.items, chunkFile(len(w.backup.Chunks)), make(chan storedChunk, 1)
	w.items, w.noted, w.stored = make([]byte, 0, chunkSize+parts.Size), 0, stored
	go func() {
		file, err := seal(items, w.to)
		if err == nil {
			err = w.put(ctx, name, file)
		}
		stored <- storedChunk{Chunk{int64(len(file)), checksum(file)}, err}
	}()
	return nil
}

// wait waits until the latest chunk is durable.
func (w *writer) wait() error {
	if w.stored == nil {
		return nil
	}
	c := <-w.stored
	w.stored, w.backup.Chunks = nil, append(w.backup.Chunks, c.Chunk)
	return c.err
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
	if err != nil {
		return err
	}
	return w.put(ctx, manifestFile, manifest)
}

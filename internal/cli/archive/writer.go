package archive

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/history"
)

const (
	// fileEvery is the shortest interval of files, unless they have fileSize bytes of entries. idleEvery is that of files without any.
	fileEvery = time.Second
	fileSize  = 8 << 20
	idleEvery = 10 * time.Second
	// setBack is how far the time of the feed must go back, in milliseconds, for the files to follow it: the clocks were wrong.
	setBack = 60_000
)

// writer writes the feed to files. It stores one while the caller fills the next.
type writer struct {
	*Archive
	cluster string
	to      backup.Recipients
	log     io.Writer
	// put stores a file. It returns an error only if the writer must end.
	put func(ctx context.Context, f file, data []byte) error

	next     file      // the file that is being filled
	from     string    // the cursor before its entries
	cursor   string    // that after them
	entries  []byte    // of next
	causes   causeList // of its commands
	previous *header   // nil at the beginning of a chain. The goroutine that stores it completes it
	stored   chan error
	due      time.Time // of a file without entries
	flushed  time.Time
	indexer  indexer
	indexing []chan struct{} // each is closed when the upload of an index has ended
}

// begin begins a run at a cursor, after a file or as a new chain.
func (w *writer) begin(cursor string, previous *header) {
	w.next.run, w.from, w.cursor, w.previous, w.due = rand.Uint32(), cursor, cursor, previous, time.Time{}
	w.indexer = indexer{first: w.next.number, known: map[string]struct{}{}}
}

// add adds a reply of the feed.
func (w *writer) add(r *history.Reply) error {
	c, err := history.ParseCursor(r.Cursor)
	if err != nil {
		return fmt.Errorf("the reply of the feed: %w", err)
	}
	for i := range r.Transactions {
		w.entries = appendTransaction(w.entries, &r.Transactions[i])
		for j := range r.Transactions[i].Commands {
			w.indexer.add(w.next.number, &r.Transactions[i].Commands[j])
			w.causes.add(r.Transactions[i].Commands[j].Cause)
		}
	}
	if w.cursor, w.next.more = r.Cursor, !c.Whole(); r.Until > w.next.until || r.Until > 0 && r.Until < w.next.until-setBack {
		w.next.until = r.Until
	}
	return nil
}

// isDue reports whether the next file should be stored.
func (w *writer) isDue(now time.Time) bool {
	return len(w.entries) >= fileSize || len(w.entries) > 0 && now.Sub(w.flushed) >= fileEvery || !now.Before(w.due)
}

// flush begins to store the next file, once the one before is durable.
func (w *writer) flush(ctx context.Context) error {
	if err := w.wait(); err != nil {
		return err
	}
	f, entries, stored := w.next, w.entries, make(chan error, 1)
	h := &header{Name: f.name(), Cluster: w.cluster, From: w.from, To: w.cursor}
	if len(w.causes.encoded) > 0 {
		var err error
		if h.Causes, err = backup.Seal(w.causes.encoded, w.to); err != nil {
			return fmt.Errorf("seal the causes of %s: %w", h.Name, err)
		}
	}
	w.causes = causeList{}
	if w.previous != nil {
		h.Previous, h.PreviousSum = w.previous.Name, w.previous.sum
	}
	w.next.number++
	w.from, w.entries, w.previous, w.stored, w.flushed = w.cursor, make([]byte, 0, min(len(entries), fileSize)), h, stored, time.Now()
	if w.due = w.flushed.Add(idleEvery); len(entries) > 0 { // its time may not be behind its last transaction yet
		w.due = w.flushed.Add(fileEvery)
	}
	if index, indexed := w.indexer.endFile(f); index != nil {
		w.beginIndex(ctx, *index, indexed)
	}
	go func() {
		data, err := h.encode(entries, w.to)
		if err == nil {
			err = w.put(ctx, f, data)
		}
		stored <- err
	}()
	return nil
}

// wait waits until the latest file is durable.
func (w *writer) wait() error {
	stored := w.stored
	if w.stored = nil; stored == nil {
		return nil
	}
	return <-stored
}

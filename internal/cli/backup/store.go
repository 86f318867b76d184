package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
)

const (
	// A pipeline is sent when it has this many bytes or commands.
	batchBytes    = 1 << 20
	batchCommands = 2000
	// recordEvery is the interval at which the cluster is told how far the restore has come. No pipeline begins meanwhile, so the
	// interval is up to ten times as long if the cluster answers slowly.
	recordEvery = time.Second
	// maxRestarts bounds how often one key is begun again.
	maxRestarts = 3
)

// A node takes a command of twice its --max-value and freeBytes, and at most a request of 48 MiB. maxPart bounds a part with the name
// of its key, and leaves room for the other arguments.
const (
	freeBytes  = 1 << 20
	otherBytes = 256
	maxPart    = 48<<20 - otherBytes
)

// maxValueFor returns the lowest --max-value with which a node takes the command that stores a part.
func maxValueFor(k parts.Key) int {
	return max(len(k.Name), (len(k.Name)+len(k.Part)+otherBytes-freeBytes)/2)
}

// memoryFor returns the lowest eval.MemoryLimit in MiB with which a cluster stores a part of a size. The command reads and writes it thrice.
func memoryFor(size int) int {
	size += otherBytes
	mib := (3*size + 1<<20 - 1) >> 20
	for eval.MostArguments(mib<<20) < size {
		mib++
	}
	return mib
}

// errNoPart means that the cluster lacks the earlier parts of a key: they were flushed or evicted, or its last command was sent twice.
var errNoPart = errors.New("its earlier parts are gone; does the cluster flush or evict keys?")

// storeAll stores the keys, scripts and libraries from r.done on. The cluster records how far it has come.
func (r *restoring) storeAll(ctx context.Context, keys int64) (err error) {
	if r.done.Chunk > 0 || r.done.Item > 0 {
		fmt.Fprintf(r.Log, "quord: the restore continues after %d keys\n", r.done.Stored+r.done.Expired)
	}
	if err := r.recordProgress(ctx, r.done); err != nil {
		return err
	}
	if err := r.checkStillEmpty(ctx); err != nil {
		return err
	}
	m := r.meter("restoring", r.done.Stored+r.done.Expired, keys)
	for restarts := 0; restarts < maxRestarts; restarts++ {
		before := r.done
		s := storer{restoring: r, meter: m, recordAt: time.Now().Add(recordEvery)}
		if err = s.run(ctx); !errors.Is(err, errNoPart) {
			break
		}
		if r.done != before {
			restarts = 0
		}
	}
	if err == nil {
		return nil
	}
	return r.fail(ctx, err)
}

// storer sends the items of a backup in pipelines.
type storer struct {
	*restoring
	meter    *meter
	recordAt time.Time

	time  int64 // of the following keys
	batch []write
	bytes int

	staged *parts.Key // the key that is being built under its parts.StagingName, or nil
	skips  bool       // the cluster has that key, and the restore spares it
	reply  any        // to the latest write on the first connection
	sends  int        // of batches on the first connection, including repeated ones

	flights []*flight // the oldest first
	idle    []*client.Client
	leaders leaders
}

// write is the command for an item.
type write struct {
	command []any
	key     parts.Key  // without a Part for a script or a library
	head    parts.Head // Last is set for those, too
	leaf    bool       // of a ledger
	slot    int        // only sortBySlot sets it
	// chunk and item are the position of the next item.
	chunk, item int
}

// run stores all items from the position of done on.
func (s *storer) run(ctx context.Context) error {
	defer s.discardStaged(ctx)
	defer s.closeLanes()
	from := s.done
	for i, chunk := range s.backup.chunksFrom(ctx, from.Chunk) {
		items, err := chunk.items, chunk.err
		for n := 0; len(items) > 0 && err == nil; n++ {
			var item parts.Item
			item, items, err = parts.Cut(items)
			if err == nil && hasKind(s.Only, item.Kind) && (i > from.Chunk || n >= from.Item || item.Kind == parts.TimeItem) {
				err = s.add(ctx, item, i, n+1)
			}
		}
		if err != nil {
			return err
		}
	}
	if err := s.endTurn(ctx); err != nil {
		return err
	}
	s.sortBySlot()
	return s.flush(ctx)
}

// add adds the command for an item, if it has one. chunk and next are the position after it.
func (s *storer) add(ctx context.Context, item parts.Item, chunk, next int) (err error) {
	w := write{head: parts.Head{Last: true}, chunk: chunk, item: next}
	switch item.Kind {
	case parts.TimeItem:
		if s.time, err = item.Time(); err != nil {
			return err
		}
		return s.endTurn(ctx)
	case parts.ScriptItem:
		w.command = []any{"SCRIPT", "LOAD", item.Body}
	case parts.LibraryItem:
		w.command = []any{"FUNCTION", "LOAD", "REPLACE", item.Body}
	case parts.LeafItem:
		return s.addLeaf(ctx, item, w)
	case parts.KeyItem:
		var chosen bool
		if w.key, err = item.Key(); err != nil {
			return err
		}
		if w.key, chosen = placed(s.Only, w.key); !chosen {
			return nil
		}
		if w.head, err = parts.ParseHead(w.key.Part); err != nil || hasExpired(w.head, s.time) {
			return err
		}
		w.command = append(make([]any, 0, 5), "QUORD.STORE", w.key.Name, "0")
		if s.ShiftTTL {
			w.command[2] = s.time
		}
		whole := w.head.Number == 0 && w.head.Last
		if whole && s.spares() {
			w.command = append(w.command, "NX")
		}
		for piece := range slices.Chunk(w.key.Part, s.maxValue) {
			w.command = append(w.command, piece)
		}
		if !whole {
			return s.addStaged(ctx, w, len(item.Body))
		}
	default:
		return nil
	}
	if len(s.batch) > 0 && s.batch[0].leaf { // see addLeaf
		if err := s.flush(ctx); err != nil {
			return err
		}
	}
	s.batch, s.bytes = append(s.batch, w), s.bytes+len(item.Body)
	if s.bytes >= batchBytes || len(s.batch) >= batchCommands {
		return s.dispatch(ctx)
	}
	return nil
}

// hasExpired reports whether a key had expired at a time. A backup has such keys while history is on, because changes may follow.
func hasExpired(h parts.Head, at int64) bool { return h.ExpireAt != 0 && h.ExpireAt <= at }

// flush executes the batch, after the pipelines under way. After a failure that may pass, it repeats all commands from the failed one
// on, so that the parts of a key stay in order.
func (s *storer) flush(ctx context.Context) error {
	for len(s.flights) > 0 {
		if err := s.land(ctx); err != nil {
			return err
		}
	}
	for len(s.batch) > 0 {
		err := target.Retry(ctx, s.cluster.Patience, func() (bool, error) { return s.advance(ctx) })
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("store %s: %w", s.batch[0].describe(), err)
		}
		if err != nil {
			return client.ErrInterrupted
		}
	}
	s.note(ctx, s.bytes)
	s.batch, s.bytes = nil, 0
	return nil
}

// advance sends the batch, and removes its first commands as far as they succeed. It asks for another call after a failure that counts
// against the patience.
func (s *storer) advance(ctx context.Context) (again bool, err error) {
	n, err := s.send(ctx)
	s.batch = s.batch[n:]
	switch kind := target.KindOf(err); {
	case client.Code(err) == "NOPART":
		return false, errNoPart
	case kind == target.Superseded: // a stalled node has begun an attempt too late
		s.cluster.Close()
	case kind != target.Passing:
		return false, err
	case s.keysMove(ctx): // other tablets may have taken their part
		return false, s.awaitMove(ctx)
	}
	if n > 0 {
		return false, client.Pause(ctx, target.RetryPause)
	}
	return true, err
}

// note tells the user and the cluster of a pipeline that has succeeded.
func (s *storer) note(ctx context.Context, bytes int) {
	s.meter.note(s.done.Stored+s.done.Expired, bytes)
	if began := time.Now(); began.After(s.recordAt) {
		_ = s.recordProgress(ctx, s.done) // a later one may succeed
		s.recordAt = time.Now().Add(min(max(recordEvery, 10*time.Since(began)), 10*recordEvery))
	}
}

func (w *write) describe() string {
	if w.leaf {
		return fmt.Sprintf("a leaf of the ledger %q", w.command[1])
	}
	if w.key.Part == nil {
		return "a script or a library"
	}
	return describe(w.key)
}

// pipeline returns the commands of a batch, and the write of each one, which is nil for SELECT.
func pipeline(batch []write) (commands [][]any, writes []*write) {
	commands, writes = make([][]any, 0, len(batch)+1), make([]*write, 0, len(batch)+1)
	for i := range batch {
		w := &batch[i]
		if i == 0 || w.key.Database != batch[i-1].key.Database {
			commands, writes = append(commands, []any{"SELECT", w.key.Database}), append(writes, nil)
		}
		commands, writes = append(commands, w.command), append(writes, w)
	}
	return commands, writes
}

// send sends the batch, and returns how many of its first commands have succeeded. The error is that of the next one.
func (s *storer) send(ctx context.Context) (n int, err error) {
	commands, writes := pipeline(s.batch)
	var replies []any
	err = s.cluster.Try(ctx, func(node *client.Client) (err error) {
		s.sends++
		replies, err = node.Exchange(ctx, commands)
		return err
	})
	for i, reply := range replies {
		if refusal, refused := reply.(client.ReplyError); refused {
			return n, refusal
		}
		if w := writes[i]; w != nil {
			n++
			s.reply = reply
			s.count(w, reply)
		}
	}
	return n, err
}

// The replies of QUORD.STORE.
const (
	kept    = int64(-1)
	expired = int64(0)
	stored  = int64(1)
)

// count adds a write that has succeeded to the state of the restore.
func (r *restoring) count(w *write, reply any) {
	if !w.head.Last {
		return
	}
	done := &r.done
	done.Chunk, done.Item = w.chunk, w.item
	switch reply {
	case kept:
		r.kept++
	case expired:
		done.Expired++
	case stored:
		done.Stored++
		if w.lasts() {
			done.Lasting++
		}
	}
}

// lasts reports whether the key cannot expire. A hash can, with its fields.
func (w *write) lasts() bool { return w.head.ExpireAt == 0 && w.head.Type != parts.Hash }

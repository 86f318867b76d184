package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/redis/parts"
)

// rehearsalBytes is the size of the items after which a rehearsal begins with an empty store, as soon as a key is complete.
const rehearsalBytes = 64 << 20

// rehearsal stores items as the target of a restore does, only to learn whether one is refused. The zero value is ready for use.
type rehearsal struct {
	store *scratch.Server // nil until an item needs it
	bytes int
}

// Rehearse is like Backup.Verify, and also returns an error if a cluster would refuse a key, a script, a library or an index.
func Rehearse(ctx context.Context, b *backup.Backup, p backup.Progress) (*backup.Content, error) {
	var r rehearsal
	content, err := b.VerifyWith(ctx, p, func(item parts.Item) error { return r.add(ctx, item) })
	if err = errors.Join(err, r.end()); lacksRoom(err) {
		fmt.Fprintf(p.Log, "quord: warning: the keys are decoded, but not stored, because that needs room in TMPDIR: %v\n", err)
		return b.Verify(ctx, p)
	}
	return content, err
}

// add stores an item, now or in a later call.
func (r *rehearsal) add(ctx context.Context, item parts.Item) (err error) {
	complete := true
	switch item.Kind {
	case parts.KeyItem:
		k, err := item.Key()
		if err != nil {
			return err
		}
		head, err := parts.ParseHead(k.Part)
		if err != nil || head.Type == parts.String { // a string may hold any bytes
			return err
		}
		complete = head.Last
	case parts.ScriptItem, parts.LibraryItem, parts.IndexesItem:
	default:
		return nil
	}
	if ctx.Err() != nil {
		return errInterrupted
	}
	if r.store == nil {
		if r.store, err = scratch.Open(); err != nil {
			return fmt.Errorf("%w: %w", errNoStore, err)
		}
	}
	if item.Kind == parts.ScriptItem {
		err = r.store.Replay(0, [][]byte{[]byte("SCRIPT"), []byte("LOAD"), item.Body})
	} else {
		err = load(r.store, item)
	}
	if r.bytes += len(item.Body); err == nil && complete && r.bytes >= rehearsalBytes {
		return r.end()
	}
	return err
}

// end stores the remaining items, and removes the store.
func (r *rehearsal) end() error {
	store := r.store
	if *r = (rehearsal{}); store == nil {
		return nil
	}
	return errors.Join(store.EndReplay(), store.Close())
}

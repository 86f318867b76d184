package archive

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// Build reads the changes twice. The first pass finds the keys that they touch. Only these go through the temporary store, and the others
// straight from the backup to the result. So its time follows the changes, and with a pattern only those of its keys.

// Built is a backup of the moment of a plan, in the directory for temporary files. Remove deletes it.
type Built struct {
	*backup.Draft
	// Changes counts the commands since the plan's backup.
	Changes int64
}

// Build returns a backup with the chosen keys at the moment.
func (p *Plan) Build(ctx context.Context, only backup.Selection, progress backup.Progress) (_ *Built, err error) {
	b := &builder{Plan: p, Progress: progress, only: only, touched: newNameSet()}
	for database := range b.place {
		b.place[database] = database
	}
	if err := p.eachFor(ctx, only, progress.Log, b.look); err != nil {
		return nil, err
	}
	if b.store, err = scratch.OpenForReplay(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.store.Close()) }()
	if b.draft, err = backup.NewDraft(p.Backup(), p.Time, p.archive.named); err != nil {
		return nil, err
	}
	if err := b.fill(ctx); err != nil {
		return nil, errors.Join(err, b.draft.Remove())
	}
	return &Built{b.draft, b.changes}, nil
}

type builder struct {
	*Plan
	backup.Progress
	only backup.Selection

	// The first pass sets these.
	touched  nameSet
	place    [record.Databases]int // the database that has the untouched keys of each one in the end, or flushed
	policies *policies             // nil if those of the backup hold
	changes  int64

	store   *scratch.Server
	draft   *backup.Draft
	ledgers map[string]slot.Ledger // by their prefixes
}

const flushed = -1

func (b *builder) fill(ctx context.Context) error {
	b.ledgers = map[string]slot.Ledger{}
	if b.policies != nil {
		if err := b.addItems(ctx, b.policies.items); err != nil {
			return err
		}
	}
	if err := b.Backup().Each(ctx, b.Progress, func(item parts.Item) error { return b.divide(ctx, item) }); err != nil {
		return err
	}
	if err := b.each(ctx, func(l *loaded) error { return b.replay(ctx, l) }); err != nil {
		return err
	}
	b.Show("collecting the keys that have changed")
	for at := (parts.Cursor{}); at.Section != parts.End; {
		items, next, err := b.store.Page(at)
		if err == nil {
			err = b.addItems(ctx, items)
		}
		if err != nil {
			return err
		}
		at = next
	}
	return b.draft.Finish(ctx)
}

// keysOf returns the keys of a change. A ledger has none.
func keysOf(c *history.Command) [][]byte {
	spec := command.Resolve(c.Args)
	if spec == nil || isOfLedger(c) || !spec.Takes(len(c.Args)) { // the replay reports it
		return nil
	}
	return spec.Keys(c.Args)
}

func is(c *history.Command, name string) bool {
	return len(c.Args[0]) == len(name) && strings.EqualFold(string(c.Args[0]), name)
}

func isOfLedger(c *history.Command) bool { return is(c, "QUORD.LEAF") || is(c, "QUORD.LEDGER") }

// look is the first pass over a file.
func (b *builder) look(l *loaded) error {
	b.Show("reading the changes until " + show(l.until))
	// The place of the file counts where a clock was wrong.
	afterBackup := !has(&b.base.cursor, &l.from)
	wasAhead := l.until > b.Time.UnixMilli()+setBack && l.file != b.files[len(b.files)-1]
	for _, p := range l.policies {
		if (afterBackup || p.time >= b.Backup().Time.UnixMilli()) && (wasAhead || p.time <= b.Time.UnixMilli()) {
			b.policies = &p
		}
	}
	for _, t := range l.transactions {
		b.changes += int64(len(t.Commands))
		for i := range t.Commands {
			keys := keysOf(&t.Commands[i])
			for _, key := range keys {
				if len(keys) > 1 || b.only.Matches(key) { // a value may get a chosen name later
					b.touched.add(key)
				}
			}
			if len(keys) == 0 {
				b.moveDatabases(&t.Commands[i])
			}
		}
	}
	return nil
}

// moveDatabases applies a flush or a SWAPDB to the untouched keys.
func (b *builder) moveDatabases(c *history.Command) {
	first, second := flushed, flushed
	if is(c, "SWAPDB") && len(c.Args) == 3 {
		one, _ := command.ParseDatabase(c.Args[1]) // the replay reports a problem
		other, _ := command.ParseDatabase(c.Args[2])
		first, second = int(one), int(other)
	}
	for i, place := range b.place {
		switch {
		case is(c, "FLUSHALL"), is(c, "FLUSHDB") && place == int(c.Database):
			b.place[i] = flushed
		case place == first:
			b.place[i] = second
		case place == second:
			b.place[i] = first
		}
	}
}

// divide gives an item of the backup to the store or to the result.
func (b *builder) divide(ctx context.Context, item parts.Item) error {
	switch item.Kind {
	case parts.KeyItem:
		k, err := item.Key()
		if err != nil {
			return err
		}
		if b.touched.has(k.Name) {
			return load(b.store, item)
		}
		if b.place[k.Database] == flushed {
			return nil
		}
		item.Body[0] = byte(b.place[k.Database])
	case parts.LibraryItem:
		return load(b.store, item)
	case parts.KeyspaceItem, parts.UsersItem:
		if b.policies != nil {
			return nil
		}
	case parts.LeafItem:
		l, err := item.Leaf()
		if err != nil {
			return err
		}
		b.ledgers[l.Ledger.Prefix] = l.Ledger
	}
	return b.add(ctx, item)
}

// load stores a key or a library of a backup. It ignores other items.
func load(store *scratch.Server, item parts.Item) error {
	switch item.Kind {
	case parts.KeyItem:
		k, err := item.Key()
		if err != nil {
			return err
		}
		return store.Replay(k.Database, [][]byte{[]byte("QUORD.STORE"), k.Name, []byte("0"), k.Part})
	case parts.LibraryItem:
		return store.Replay(0, [][]byte{[]byte("FUNCTION"), []byte("LOAD"), item.Body})
	}
	return nil
}

// add adds an item to the result, if it is chosen.
func (b *builder) add(ctx context.Context, item parts.Item) error {
	if item.Kind == parts.KeyItem {
		if k, err := item.Key(); err != nil || !b.only.Has(k) {
			return err
		}
	}
	return b.draft.Add(ctx, item)
}

func (b *builder) addItems(ctx context.Context, items []byte) (err error) {
	for len(items) > 0 && err == nil {
		var item parts.Item
		if item, items, err = parts.Cut(items); err == nil {
			err = b.add(ctx, item)
		}
	}
	return err
}

// replay is the second pass over a file.
func (b *builder) replay(ctx context.Context, l *loaded) (err error) {
	b.Show("replaying the changes until " + show(l.until))
	for _, t := range l.transactions {
		for i := 0; i < len(t.Commands) && err == nil; i++ {
			c := &t.Commands[i]
			switch keys := keysOf(c); {
			case len(keys) == 0 && isOfLedger(c):
				err = b.addToLedger(ctx, c)
			case len(keys) == 0 || b.touched.has(keys[0]):
				err = b.store.Replay(c.Database, c.Args)
			}
		}
	}
	return err
}

// addToLedger turns QUORD.LEDGER ADD prefix id, or QUORD.LEAF prefix leaf value, into an item.
func (b *builder) addToLedger(ctx context.Context, c *history.Command) error {
	if len(c.Args) != 4 {
		return fmt.Errorf("%s has %d arguments", c.Args[0], len(c.Args)-1)
	}
	if is(c, "QUORD.LEAF") {
		l, known := b.ledgers[string(c.Args[1])]
		if !known {
			return fmt.Errorf("the archive has a leaf of the unknown ledger %q", c.Args[1])
		}
		return b.draft.Add(ctx, parts.Leaf{Ledger: l, Leaf: c.Args[2], Value: c.Args[3]}.Item())
	}
	l := slot.Ledger{Prefix: string(c.Args[2])}
	if err := l.ID.UnmarshalText(c.Args[3]); err != nil || b.ledgers[l.Prefix] == l {
		return err
	}
	b.ledgers[l.Prefix] = l
	return b.draft.Add(ctx, parts.Leaf{Ledger: l}.Item())
}

// nameSet is a set of names in a fixed amount of memory. It may have further names, but the same ones in every run.
type nameSet []uint64

const nameBits = 28 // 32 MiB

func newNameSet() nameSet { return make(nameSet, 1<<nameBits/64) }

func bitOf(name []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(name) // it never fails
	return h.Sum64() * 0x9e3779b97f4a7c15 >> (64 - nameBits)
}

func (s nameSet) add(name []byte) {
	bit := bitOf(name)
	s[bit/64] |= 1 << (bit % 64)
}

func (s nameSet) has(name []byte) bool {
	bit := bitOf(name)
	return s[bit/64]&(1<<(bit%64)) != 0
}

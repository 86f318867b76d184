package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// Build passes over the changes twice. The first pass reads the files into a spool, and finds the keys that they touch.
// Only these go through the temporary store, and the others
// straight from the backup to the result. So its time follows the changes, and with a pattern only those of its keys.

// Built is a backup of the moment of a plan, in the directory for temporary files. Remove deletes it.
type Built struct {
	*backup.Draft
	// Changes counts the commands since the plan's backup.
	Changes int64
	// Spoiled holds the chosen keys that the backup lacks, because one of their changes cannot be replayed.
	Spoiled []scratch.Spoiled
}

// Omitted returns an error that names the spoiled keys, or nil.
func (b *Built) Omitted() error {
	return spoiledError(b.Spoiled, "they are left as they were in the target")
}

// Build returns a backup with the chosen keys at the moment.
func (p *Plan) Build(ctx context.Context, only selection.Keys, progress backup.Progress) (_ *Built, err error) {
	b, err := newBuilder(p, only, progress, func(scratch.Spoiled) {}) // a later change may replace the key
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	draft, err := backup.NewDraft(p.Backup(), p.Time, p.archive.named)
	if err != nil {
		return nil, err
	}
	b.keep = draft.Add
	if err = b.run(ctx); err == nil {
		err = b.collect(ctx)
	}
	if err == nil {
		err = draft.Finish(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, draft.Remove())
	}
	return &Built{draft, b.changes, slices.DeleteFunc(b.store.Spoiled(), func(s scratch.Spoiled) bool { return !isChosen(only, s) })}, nil
}

type builder struct {
	*Plan
	backup.Progress
	only selection.Keys

	// The first pass sets these.
	touched  nameSet
	place    [record.Databases]int // the database that has the untouched keys of each one in the end, or flushed
	policies *policies             // nil if those of the backup hold
	changes  int64
	spool    *spool

	store   *scratch.Server
	keep    func(context.Context, parts.Item) error // adds an item to the result
	ledgers map[string]slot.Ledger                  // by their prefixes
}

const flushed = -1

// newBuilder returns a builder, whose keep the caller sets. found is that of scratch.Server.Tolerate.
func newBuilder(p *Plan, only selection.Keys, progress backup.Progress, found func(scratch.Spoiled)) (*builder, error) {
	store, err := scratch.OpenForReplay()
	if err != nil {
		return nil, err
	}
	store.Tolerate(found)
	b := &builder{Plan: p, Progress: progress, only: only, touched: newNameSet(), spool: newSpool(), store: store, ledgers: map[string]slot.Ledger{}}
	for database := range b.place {
		b.place[database] = database
	}
	return b, nil
}

func (b *builder) close() error {
	b.spool.drop()
	return b.store.Close()
}

// run makes both passes. Then the store has the touched keys, the libraries and the indexes, and the result all else.
func (b *builder) run(ctx context.Context) (err error) {
	if err := b.eachFor(ctx, b.only, b.Log, b.look); err != nil {
		return err
	}
	if b.policies != nil {
		if err := b.addItems(ctx, b.policies.items); err != nil {
			return err
		}
	}
	if err := b.Backup().Each(ctx, b.Progress, func(item parts.Item) error { return b.divide(ctx, item) }); err != nil {
		return err
	}
	if b.spool.dropped {
		err = b.eachFor(ctx, b.only, io.Discard, func(l *loaded) error { return b.replay(ctx, l.transactions) })
	} else {
		err = b.spool.each(ctx, func(some []history.Transaction) error { return b.replay(ctx, some) })
	}
	b.spool.drop()
	if err != nil {
		return err
	}
	return b.store.EndReplay()
}

// collect adds the content of the store to the result.
func (b *builder) collect(ctx context.Context) error {
	b.Show("collecting the keys that have changed")
	for at := (parts.Cursor{}); at.Section != parts.End; {
		items, next, err := b.store.Page(at, b.base.ClusterFormat)
		if err == nil {
			err = b.addItems(ctx, items)
		}
		if err != nil {
			return err
		}
		at = next
	}
	return nil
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

// isOfIndexes reports whether a change is one of the definitions of the indexes. It has no keys.
func isOfIndexes(c *history.Command) bool { return bytes.HasPrefix(c.Args[0], []byte("FT.")) }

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
		needed := t.Commands[:0]
		for i := range t.Commands {
			if b.lookAt(&t.Commands[i]) {
				needed = append(needed, t.Commands[i])
			}
		}
		if t.Commands = needed; len(needed) > 0 {
			b.spool.add(&t)
		}
	}
	return nil
}

// lookAt is the first pass over a change. It reports whether the spool needs it.
func (b *builder) lookAt(c *history.Command) (needed bool) {
	keys := keysOf(c)
	if len(keys) == 0 {
		b.moveDatabases(c)
		return true
	}
	needed = b.only.Matches(keys[0])
	if needed || len(keys) > 1 { // a value may get a chosen name later
		for _, key := range keys {
			b.touched.add(key)
		}
	}
	if !needed && slices.ContainsFunc(keys[1:], b.only.Matches) { // the spool lacks its changes under the former name
		b.spool.drop()
	}
	return needed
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
	case parts.LibraryItem, parts.IndexesItem:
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

// load stores a key, a library or the indexes of a backup. It ignores other items.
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
	case parts.IndexesItem:
		commands, err := item.Indexes()
		for i := 0; i < len(commands) && err == nil; i++ {
			var args [][]byte
			for _, word := range commands[i] {
				args = append(args, []byte(word))
			}
			err = store.Replay(0, args)
		}
		return err
	}
	return nil
}

// add adds an item to the result, if it is chosen and not spoiled.
func (b *builder) add(ctx context.Context, item parts.Item) error {
	if item.Kind == parts.KeyItem {
		if k, err := item.Key(); err != nil || !b.only.Has(int(k.Database), k.Name) || b.store.IsSpoiled(int(k.Database), string(k.Name)) {
			return err
		}
	}
	if item.Kind == parts.LibraryItem && b.store.IsSpoiled(scratch.Functions, "") ||
		item.Kind == parts.IndexesItem && (!b.only.HasIndexes() || b.store.IsSpoiled(scratch.Indexes, "")) {
		return nil
	}
	return b.keep(ctx, item)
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

// replay is the second pass over some transactions.
func (b *builder) replay(ctx context.Context, transactions []history.Transaction) (err error) {
	if n := len(transactions); n > 0 {
		b.Show("replaying the changes until " + show(transactions[n-1].Time))
	}
	for _, t := range transactions {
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
		return b.keep(ctx, parts.Leaf{Ledger: l, Leaf: c.Args[2], Value: c.Args[3]}.Item())
	}
	l := slot.Ledger{Prefix: string(c.Args[2])}
	if err := l.ID.UnmarshalText(c.Args[3]); err != nil || b.ledgers[l.Prefix] == l {
		return err
	}
	b.ledgers[l.Prefix] = l
	return b.keep(ctx, parts.Leaf{Ledger: l}.Item())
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

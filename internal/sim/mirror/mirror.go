// Package mirror is a tablet in memory without a log, for checks of the history. It replays the feed without a clock, and describes
// stored keys so that those of two stores can be compared.
//
// The package is pure. One goroutine uses a Tablet.
package mirror

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// Tablet is the only replica of a tablet.
type Tablet struct {
	Store   *memstore.Store
	State   statemachine.State
	Applier *statemachine.Applier
	// Index is that of the latest entry.
	Index uint64
	// Memory is that of the next entries.
	Memory uint64
}

// New returns an empty tablet in the newest format.
func New(slots slot.Range) *Tablet {
	t := &Tablet{Store: memstore.New(), State: statemachine.NewState(slots, 1)}
	t.State.RaiseFormat(format.Newest)
	t.Applier = statemachine.NewApplier(slots.Tablet(), statemachine.NewData(slots), t.Store, &t.State, nil, nil)
	return t
}

// Apply applies the next entry at a time, which may be earlier than that of the one before, and stores its changes.
func (t *Tablet) Apply(kind statemachine.Kind, time int64, commands ...request.Command) (statemachine.Result, error) {
	t.Index++
	t.State.Time = time
	r, err := t.Applier.Apply(t.Index, &statemachine.Entry{
		Kind: kind, ID: statemachine.RequestID{Boot: 1, Number: t.Index, Low: t.Index}, Time: time, Seed: t.Index, MaxValue: 32 << 20,
		Layout: t.State.Layout().Number(), Memory: t.Memory, Commands: commands,
	}, true)
	return r, errors.Join(err, r.Failure, t.Flush())
}

// Flush stores the changes of the Applier.
func (t *Tablet) Flush() error {
	ops, err := t.Applier.Flush(nil)
	if err != nil || len(ops) == 0 {
		return err
	}
	pending, err := t.Store.Apply(&kv.Write{State: ops}, false)
	if err != nil {
		return err
	}
	return pending.Wait()
}

// own has the commands of a tablet for those of a node.
var own = map[string]string{"FLUSHALL": "_clearall", "FLUSHDB": "_clear", "SWAPDB": "_swap", "FUNCTION": "_function"}

// Replay executes the commands of a transaction in the first millisecond of 1970. An error reply is an error.
func (t *Tablet) Replay(tx *history.Transaction) error {
	for _, c := range tx.Commands {
		args, time := slices.Clone(c.Args), int64(1)
		name := string(args[0])
		if internal, ok := own[name]; ok {
			args[0] = []byte(internal)
		}
		if strings.HasPrefix(name, "FT.") {
			args = slices.Insert(args, 0, []byte("_index"))
		}
		if name == "XCLAIM" { // it takes no TIME that lies ahead
			time, _ = resp.ParseInt(args[len(args)-5])
		}
		cmd := request.NewCommand(args...)
		cmd.Database = c.Database
		r, err := t.Apply(statemachine.Write, time, cmd)
		if err != nil || len(r.Replies) != 1 || r.Replies[0][0] == '-' {
			return fmt.Errorf("%.60q at %v has the replies %q: %w", c.Args, tx.Position, r.Replies, errors.Join(err, errReplay))
		}
	}
	return nil
}

// Load stores the keys, libraries and indexes among the items of a backup. It calls visit for each short string.
func (t *Tablet) Load(items []byte, visit func(key, value []byte)) (err error) {
	var tx history.Transaction
	for len(items) > 0 {
		var item parts.Item
		if item, items, err = parts.Cut(items); err != nil {
			return err
		}
		switch item.Kind { //nolint:exhaustive // history has no scripts
		case parts.LibraryItem:
			tx.Commands = append(tx.Commands, history.Command{Args: [][]byte{[]byte("FUNCTION"), []byte("LOAD"), item.Body}})
		case parts.IndexesItem:
			commands, err := item.Indexes()
			if err != nil {
				return err
			}
			for _, words := range commands {
				var c history.Command
				for _, word := range words {
					c.Args = append(c.Args, []byte(word))
				}
				tx.Commands = append(tx.Commands, c)
			}
		case parts.KeyItem:
			k, err := item.Key()
			p, err2 := parts.Parse(k.Part)
			if err := errors.Join(err, err2); err != nil {
				return err
			}
			if p.Type == parts.String && p.Number == 0 && p.Last {
				visit(k.Name, slices.Concat(p.Texts...))
			}
			tx.Commands = append(tx.Commands, history.Command{Database: k.Database, Args: [][]byte{[]byte("QUORD.STORE"), k.Name, []byte("0"), k.Part}})
		}
	}
	return t.Replay(&tx)
}

// Compare returns an error that names the first key which another tablet has otherwise.
func (t *Tablet) Compare(other *Tablet) error {
	own, err := t.Keys()
	theirs, err2 := other.Keys()
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	if difference := own.Difference(theirs); difference != "" {
		return errors.New(difference)
	}
	return nil
}

var errReplay = errors.New("the command cannot be replayed")

// Keys describes the values of stored keys by their databases and names, the libraries of functions, and the indexes.
type Keys map[string]string

// Keys describes the keys of the tablet.
func (t *Tablet) Keys() (Keys, error) {
	keys, f := Keys{}, t.Applier.Freeze()
	f.Time = 0
	for at := (parts.Cursor{}); at.Section != parts.End; {
		items, next, err := f.Page(t.Store, at, nil)
		if err == nil {
			err = keys.AddItems(items)
		}
		if at = next; err != nil {
			return nil, err
		}
	}
	return keys.sorted(), nil
}

// KeysOf describes the keys of tablets in their stores, including the expired ones. No databases must have been exchanged.
func KeysOf(tablets []*statemachine.Data, stores []kv.Reader) (Keys, error) {
	keys := Keys{}
	for i, data := range tablets {
		f := statemachine.Frozen{Data: data}
		for at := (parts.Cursor{}); at.Section != parts.End; {
			items, next, err := f.Page(stores[i], at, nil)
			if err == nil {
				err = keys.AddItems(items)
			}
			if at = next; err != nil {
				return nil, err
			}
		}
	}
	return keys.sorted(), nil
}

// AddItems adds the items of a backup. Each element gets a line.
func (k Keys) AddItems(items []byte) (err error) {
	for len(items) > 0 {
		var item parts.Item
		if item, items, err = parts.Cut(items); err != nil {
			return err
		}
		switch item.Kind { //nolint:exhaustive // history has no scripts
		case parts.LibraryItem, parts.LeafItem:
			k[fmt.Sprintf("%q", item.Body)] = "exists"
		case parts.IndexesItem:
			k["of the indexes"] = fmt.Sprintf("%q", item.Body)
		case parts.KeyItem:
			key, err := item.Key()
			p, err2 := parts.Parse(key.Part)
			if err := errors.Join(err, err2); err != nil {
				return err
			}
			k[fmt.Sprintf("%d %q", key.Database, key.Name)] += describe(&p)
		}
	}
	return nil
}

// describe leaves out what history does not keep: when consumers were seen, and what a stream knows of its producers.
func describe(p *parts.Part) string {
	if p.Span != nil || p.Type == parts.String && (p.Number > 0 || len(p.Texts[0]) >= longstring.Long) {
		return describeLongString(p)
	}
	var b []byte
	if p.Number == 0 {
		b = fmt.Appendf(b, "type %d, expiry %d\n", p.Type, p.ExpireAt)
	}
	for _, text := range p.Texts {
		switch p.Type { //nolint:exhaustive // the others have their order in one line
		case parts.Set:
			b = fmt.Appendf(b, "%q\n", text)
		case parts.Bloom, parts.Cuckoo, parts.CountMin, parts.TopK:
			const pieceNumber = 4 // bytes; a piece with only zeros equals a missing one
			if text = bytes.TrimRight(text, "\x00"); len(text) > pieceNumber {
				b = fmt.Appendf(b, "%x ", text)
			}
		default:
			b = fmt.Appendf(b, "%q ", text)
		}
	}
	for _, m := range p.Members {
		b = fmt.Appendf(b, "%q %v\n", m.Member, m.Score)
	}
	for _, f := range p.Fields {
		if f.ExpireAt > 0 && f.ExpireAt <= 2 { // a batch has found it expired, and dropped its value
			continue
		}
		b = fmt.Appendf(b, "%q %q %d\n", f.Name, f.Value, f.ExpireAt)
	}
	for _, e := range p.Entries {
		b = fmt.Appendf(b, "%v %q\n", e.ID, e.Fields)
	}
	for _, g := range p.Groups {
		b = fmt.Appendf(b, "group %q %v %d\n", g.Name, g.Last, g.Read)
		for _, c := range g.Consumers {
			b = fmt.Appendf(b, "consumer %q %q\n", g.Name, c.Name)
		}
		for _, e := range g.Pending {
			b = fmt.Appendf(b, "pending %q %v %q %d %d %t\n", g.Name, e.ID, e.Consumer, e.DeliveredAt, e.Deliveries, e.Released)
		}
	}
	if p.Counters != nil {
		b = fmt.Appendf(b, "%+v\n", *p.Counters)
	}
	return string(b)
}

// describeLongString has a line for each piece that is not empty. So it does not matter which zeros a tablet stores.
func describeLongString(p *parts.Part) string {
	span := p.Span
	if span == nil {
		from := int(p.Number) * parts.StringSize
		span = &parts.Span{From: from, To: from + len(p.Texts[0])}
		span.Add(from, p.Texts[0])
	}
	var b []byte
	for offset, run := range span.Runs {
		for piece := range slices.Chunk(run, longstring.PieceSize) {
			if text := bytes.TrimRight(piece, "\x00"); len(text) > 0 {
				b = fmt.Appendf(b, "%d %x\n", offset, text)
			}
			offset += len(piece)
		}
	}
	if p.Last {
		b = fmt.Appendf(b, "a string of %d bytes, expiry %d\n", span.To, p.ExpireAt)
	}
	return string(b)
}

// sorted sorts the lines of each key, and drops repeated ones. So the limits of parts do not matter.
func (k Keys) sorted() Keys {
	for name, text := range k { // in any order
		lines := bytes.Split([]byte(text), []byte("\n"))
		slices.SortFunc(lines, bytes.Compare)
		k[name] = string(bytes.Join(slices.CompactFunc(lines, bytes.Equal), []byte("\n")))
	}
	return k
}

// Difference describes the first key that a replay has otherwise than k, or returns "".
func (k Keys) Difference(replayed Keys) string {
	all := maps.Clone(k)
	maps.Copy(all, replayed)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		a, b := k[name], replayed[name]
		if a == b {
			continue
		}
		same := 0
		for same < min(len(a), len(b)) && a[same] == b[same] {
			same++
		}
		same = max(same-60, 0)
		return fmt.Sprintf("the feed gives another value for the key %.60s: %.200q instead of %.200q", name, b[same:], a[same:])
	}
	return ""
}

package migrate

import (
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// cutKeys turns the items of a cut into the keys that a keycopy.Reader would return. It translates the parts that are lists of elements.
// It stores the others in a private server until their page ends, and reads them there.
type cutKeys struct {
	source *Source
	store  *scratch.Server
	yield  func(*keycopy.Key) error
	time   int64 // of the tablet. With history, a cut also has the keys and fields that had expired by then

	chosen bool                        // the key of the latest part
	begun  bool                        // yield has got a part of that key
	stored [scratch.Databases][]string // the names of the whole keys in store
}

var plainTypes = map[parts.Type]keycopy.Type{
	parts.String: keycopy.String, parts.List: keycopy.List, parts.Set: keycopy.Set, parts.SortedSet: keycopy.SortedSet, parts.Hash: keycopy.Hash,
	parts.JSON: rdb.JSONType,
}

func (c *cutKeys) addPage(ctx context.Context, items []byte) error {
	for len(items) > 0 {
		item, rest, err := parts.Cut(items)
		if items = rest; err == nil && item.Kind == parts.KeyItem {
			err = c.add(ctx, item)
		}
		if err != nil {
			return err
		}
	}
	return c.passStored(ctx)
}

func (c *cutKeys) add(ctx context.Context, item parts.Item) error {
	k, err := item.Key()
	if err != nil {
		return err
	}
	h, err := parts.ParseHead(k.Part)
	if err != nil || k.Database >= scratch.Databases {
		return fmt.Errorf("key %.100q is %w", k.Name, parts.ErrDamaged)
	}
	if h.Number == 0 {
		c.chosen, c.begun = !c.hasExpired(h.ExpireAt) && c.source.Has(int(k.Database), k.Name), false
	}
	if !c.chosen {
		return nil
	}
	if plainTypes[h.Type] == "" || h.Type == parts.String && (h.Number > 0 || !h.Last) {
		if h.Last {
			c.stored[k.Database] = append(c.stored[k.Database], string(k.Name))
		}
		return c.store.Replay(k.Database, [][]byte{[]byte("QUORD.STORE"), k.Name, []byte("0"), k.Part})
	}
	if h.Number == 0 && !h.Last { // the parts of a key must follow each other
		if err := c.passStored(ctx); err != nil {
			return err
		}
	}
	return c.translate(k)
}

func (c *cutKeys) hasExpired(at int64) bool { return at != 0 && at <= c.time }

// translate passes on a part of one of the plainTypes.
func (c *cutKeys) translate(from parts.Key) error {
	p, err := parts.Parse(from.Part)
	if err != nil {
		return fmt.Errorf("key %.100q: %w", from.Name, err)
	}
	k := &keycopy.Key{
		Database: int(from.Database), Name: string(from.Name), Type: plainTypes[p.Type], ExpiresAt: p.ExpireAt, More: c.begun, Partial: !p.Last,
	}
	for _, text := range p.Texts {
		if p.Type == parts.JSON {
			text = jsondump.Append(nil, text)
		}
		k.Elements = append(k.Elements, string(text))
	}
	for _, m := range p.Members {
		k.Elements = append(k.Elements, string(m.Member), string(resp.AppendNumber(nil, m.Score)))
	}
	for _, f := range p.Fields {
		if c.hasExpired(f.ExpireAt) {
			continue
		}
		if k.Elements = append(k.Elements, string(f.Name), string(f.Value)); f.ExpireAt == 0 {
			continue
		}
		if k.FieldExpiresAt == nil {
			k.FieldExpiresAt = map[string]int64{}
		}
		k.FieldExpiresAt[string(f.Name)] = f.ExpireAt
	}
	if len(k.Elements) == 0 {
		return nil
	}
	c.begun = true
	return c.yield(k)
}

// passStored passes on the whole keys of the private server, and deletes them there.
func (c *cutKeys) passStored(ctx context.Context) error {
	for database, names := range c.stored {
		if len(names) == 0 {
			continue
		}
		if err := c.store.EndReplay(); err != nil {
			return err
		}
		del := keycopy.Command(append([]string{"DEL"}, names...))
		r := reader(func(ctx context.Context, commands [][]any) ([]any, error) {
			return c.store.Ask(ctx, database, commands)
		}, database)
		r.Private, r.Target = true, c.source.In(0) // the bound of the source decides which strings are bitmaps
		r.Names = func(_ context.Context, yield func([]string) error) error { return yield(names) }
		err := r.Each(ctx, c.yield)
		if err == nil {
			_, err = r.Ask(ctx, [][]any{del})
		}
		if c.stored[database] = nil; err != nil {
			return err
		}
	}
	return nil
}

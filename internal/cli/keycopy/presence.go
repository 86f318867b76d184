package keycopy

import (
	"context"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Private is a server that has no other clients, and whose keys never expire.
type Private struct {
	// In returns the function that sends commands to a database.
	In func(database int) Ask
	// Omits reports whether the value of a key is unknown. Such a key is neither copied nor deleted.
	Omits func(database int, name string) bool
	// Indexes returns the definitions of the indexes.
	Indexes func(context.Context) (*catalog.Catalog, error)
}

// Surplus returns those of some keys of To that From lacks, and that were not copied from there.
func (d *Differ) Surplus(ctx context.Context, names []string) ([]string, error) {
	_, gone, err := exist(ctx, d.From.Ask, names)
	if err != nil {
		return nil, err
	}
	copied, err := d.Copied.Contains(ctx, d.From.Database, gone)
	return without(gone, copied), err
}

// Lacking returns those of some keys of From that To lacks, although they last beyond a Unix time in milliseconds.
func (d *Differ) Lacking(ctx context.Context, names []string, at int64) (lacking []string, err error) {
	_, absent, err := exist(ctx, d.To.Ask, names)
	if err != nil {
		return nil, err
	}
	err = d.From.readAll(ctx, absent, func(k *Key) error {
		if k.lastsBeyond(at) && (len(lacking) == 0 || lacking[len(lacking)-1] != k.Name) {
			lacking = append(lacking, k.Name)
		}
		return nil
	})
	return lacking, err
}

// Incomplete returns the large keys among names that To has with other contents. A copy changes such a key in place, so an eviction between
// two commands leaves only the later parts. Keys and fields that expire within margin are left out. Incomplete writes nothing.
func (d *Differ) Incomplete(ctx context.Context, names []string, margin time.Duration) (incomplete []string, err error) {
	dry := d.dry()
	dry.isDue = func(at int64) bool { return at != 0 && at <= d.To.Now()+margin.Milliseconds() }
	dry.merged = func(k *Key) {
		if !dry.isDue(k.ExpiresAt) {
			incomplete = append(incomplete, k.Name)
		}
	}
	err = d.From.readAll(ctx, slices.Clone(names), func(k *Key) error {
		if !k.isLarge() {
			return nil
		}
		return dry.Add(ctx, k)
	})
	if err == nil {
		err = dry.Flush(ctx)
	}
	return incomplete, err
}

// dry returns a Differ that compares the same servers, and writes nothing.
func (d *Differ) dry() *Differ {
	return &Differ{From: d.From, To: d.To, Same: func() {}, Writer: &Writer{
		Ask:     func(context.Context, int, [][]any) ([]any, error) { return nil, nil },
		Refused: func(context.Context, int, string, error) error { return nil },
	}}
}

// lastsBeyond reports whether something of this part of a key is left after a time.
func (k *Key) lastsBeyond(at int64) bool {
	expired := 0
	for _, expiry := range k.FieldExpiresAt {
		if expiry <= at {
			expired++
		}
	}
	return (k.ExpiresAt == 0 || k.ExpiresAt > at) && (k.Type != Hash || expired < len(k.Elements)/2)
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	sorted := slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(sorted, name)
		return found
	})
}

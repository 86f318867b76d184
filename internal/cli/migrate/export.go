package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/redisfile"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Export writes the keys of a source as JSON Lines, and then its libraries and indexes.
func Export(ctx context.Context, from *Source, out io.Writer, p *Progress) error {
	w := bufio.NewWriter(out)
	var line []byte
	write := func(b []byte, err error) error {
		if line = b; err == nil {
			_, err = w.Write(b)
		}
		return err
	}
	indexes, err := from.visit(ctx, p,
		func(k *keycopy.Key, _ bool) error { return write(keycopy.AppendLine(line[:0], k, now())) },
		func(l keycopy.Library) error { return write(keycopy.AppendLibrary(line[:0], l)) })
	for i := 0; err == nil && i < len(indexes.Indexes); i++ {
		d := indexes.Indexes[i]
		err = write(keycopy.AppendIndex(line[:0], d, indexes.AliasesOf(d.Name)))
		p.Indexes++
	}
	return errors.Join(err, w.Flush())
}

// RDB describes an RDB file that is to be written.
type RDB struct {
	dialect rdb.Dialect
	drops   bool // the loss of the expiries of fields is wanted
}

// ParseRDB returns the kind of file for a value of --field-ttl, which may be empty.
func ParseRDB(fieldTTL string) (_ RDB, ok bool) {
	r, ok := map[string]RDB{"": {}, "drop": {drops: true}, "redis": {dialect: rdb.OfRedis}, "valkey": {dialect: rdb.OfValkey}}[fieldTTL]
	return r, ok
}

var errPlainFile = errors.New("an exported RDB file has none, so that older servers load it; JSON has them")

// Export writes the keys and libraries of a source as an RDB file.
func (r RDB) Export(ctx context.Context, from *Source, out io.Writer, p *Progress) (err error) {
	w, err := redisfile.NewWriter(out, r.dialect)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	var lost lostExpiries
	if !r.drops {
		w.Lost = lost.add
	}
	v := w.Visitor(ctx)
	add := func(k *keycopy.Key, unique bool) error {
		if k.HasMessages() {
			p.loseMessages(k.Database, k.Name, errPlainFile)
		}
		if unique {
			return w.AddUnique(ctx, k)
		}
		return v.Key(k)
	}
	indexes, err := from.visit(ctx, p, add, v.Library)
	if err != nil {
		return err
	}
	p.omitIndexes(errPlainFile, indexes.Names()...)
	p.show("writing " + plural(p.Keys, "key"))
	err = w.Finish(ctx, func(k *keycopy.Key) error { return p.refuse(ctx, k.Database, k.Name, k.Refused) })
	if lost.hashes > 0 {
		p.lack(&lost)
	}
	return err
}

// lostExpiries is the error for fields that an RDB file has without their expiries.
type lostExpiries struct {
	hashes, fields int64
	names          []string // of the first hashes
	database       int      // of the latest one
	name           string
}

// add adds a hash, or its next part.
func (l *lostExpiries) add(k *keycopy.Key) {
	l.fields += int64(len(k.FieldExpiresAt))
	if l.hashes > 0 && k.Database == l.database && k.Name == l.name {
		return
	}
	l.hashes, l.database, l.name = l.hashes+1, k.Database, k.Name
	if l.hashes <= maxRefusals {
		l.names = append(l.names, fmt.Sprintf("\n  %.*q in database %d", maxShownName, k.Name, k.Database))
	}
}

func (l *lostExpiries) Error() string {
	more := ""
	if l.hashes > maxRefusals {
		more = fmt.Sprintf("\n  and %d more", l.hashes-maxRefusals)
	}
	return fmt.Sprintf("the file has all values, but %s will never expire, in these hashes:%s%s\n"+
		"No RDB file has expiries of fields for both servers: want --field-ttl redis (for Redis 7.4 and later), valkey (for Valkey 9), or drop",
		plural(l.fields, "field"), strings.Join(l.names, ""), more)
}

// visit passes the keys and libraries that can be copied to the functions, and the others to p. It returns the indexes that can be copied.
func (s *Source) visit(ctx context.Context, p *Progress, key exportKey, library func(keycopy.Library) error) (*catalog.Catalog, error) {
	err := s.eachAtOnce(ctx, p, func(k *keycopy.Key, unique bool) error {
		if k.Refused != nil {
			return p.refuse(ctx, k.Database, k.Name, k.Refused)
		}
		if k.LostMessages != nil {
			p.loseMessages(k.Database, k.Name, k.LostMessages)
		}
		return key(k, unique)
	})
	if err != nil {
		return nil, err
	}
	s.Match.Warn(p.log)
	libraries, _, err := s.libraries(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, l := range libraries {
		if err := library(l); err != nil {
			return nil, err
		}
		p.Libraries++
	}
	indexes, err := s.indexes(ctx, p)
	return cmp.Or(indexes, catalog.Empty), err
}

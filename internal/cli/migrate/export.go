package migrate

import (
	"bufio"
	"context"
	"errors"
	"io"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/redisfile"
)

// Export writes the keys of a source as JSON Lines, and then its libraries.
func Export(ctx context.Context, from *Source, out io.Writer, p *Progress) error {
	w := bufio.NewWriter(out)
	var line []byte
	write := func(b []byte, err error) error {
		if line = b; err == nil {
			_, err = w.Write(b)
		}
		return err
	}
	err := from.visit(ctx, p, redisfile.Visitor{
		Key:     func(k *keycopy.Key) error { return write(keycopy.AppendLine(line[:0], k, now())) },
		Library: func(l keycopy.Library) error { return write(keycopy.AppendLibrary(line[:0], l)) },
	})
	return errors.Join(err, w.Flush())
}

// ExportRDB writes the keys and libraries of a source as an RDB file.
func ExportRDB(ctx context.Context, from *Source, out io.Writer, p *Progress) (err error) {
	w, err := redisfile.NewWriter()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if err := from.visit(ctx, p, w.Visitor(ctx)); err != nil {
		return err
	}
	p.show("writing " + plural(p.Keys, "key"))
	return w.Finish(ctx, out, func(k *keycopy.Key) error { return p.refuse(ctx, k.Database, k.Name, k.Refused) })
}

// visit passes the keys and libraries that can be copied to v, and the others to p.
func (s *Source) visit(ctx context.Context, p *Progress, v redisfile.Visitor) error {
	err := s.each(ctx, p, func(k *keycopy.Key) error {
		if k.Refused != nil {
			return p.refuse(ctx, k.Database, k.Name, k.Refused)
		}
		return v.Key(k)
	})
	if err != nil {
		return err
	}
	libraries, _, err := s.libraries(ctx, p)
	for _, l := range libraries {
		if err := v.Library(l); err != nil {
			return err
		}
		p.Libraries++
	}
	return err
}

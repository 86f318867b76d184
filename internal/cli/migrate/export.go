package migrate

import (
	"bufio"
	"context"
	"errors"
	"io"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// Export writes the keys of a source as JSON Lines, and then its libraries.
func Export(ctx context.Context, from *Source, out io.Writer, p *Progress) (err error) {
	w := bufio.NewWriter(out)
	defer func() { err = errors.Join(err, w.Flush()) }()
	var line []byte
	err = from.each(ctx, p, func(k *keycopy.Key) (err error) {
		if k.Refused != nil {
			return p.refuse(ctx, k.Database, k.Name, k.Refused)
		}
		if line, err = keycopy.AppendLine(line[:0], k, now()); err == nil {
			_, err = w.Write(line)
		}
		return err
	})
	if err != nil {
		return err
	}
	libraries, _, err := from.libraries(ctx, p)
	for _, l := range libraries {
		if line, err = keycopy.AppendLibrary(line[:0], l); err == nil {
			_, err = w.Write(line)
		}
		if err != nil {
			return err
		}
		p.Libraries++
	}
	return err
}

package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

// Migration copies the keys of a running server to another one.
type Migration struct {
	from, to *Server
	database int // -1: all
	p        *Progress
	writer   *keycopy.Writer
	copied   *keycopy.Copied // by this import and earlier ones from the same server
	reached  bool            // keys of the source were read
	followed int64           // changed keys that were copied, see Follow
}

// New returns the migration of a database, or of all databases if it is negative. w writes to the target.
func New(ctx context.Context, from, to *Server, database int, w *keycopy.Writer, p *Progress) (*Migration, error) {
	m := &Migration{from: from, to: to, database: database, p: p, writer: w}
	return m, m.remember(ctx)
}

// remember finds the keys that earlier imports from the same server have copied. Their names are a set in the last database of the
// target, where programs hardly see it.
func (m *Migration) remember(ctx context.Context) error {
	n, err := m.to.countDatabases(ctx)
	if err != nil {
		return err
	}
	last := max(n-1, 0)
	m.copied = &keycopy.Copied{
		Name:  "quord:imported:" + m.from.Addr,
		Read:  m.to.in(last).Exchange,
		Write: func(ctx context.Context, commands [][]any) ([]any, error) { return m.writer.Ask(ctx, last, commands) },
	}
	m.writer.Before = m.copied.Add
	m.writer.Refused = func(ctx context.Context, database int, name string, reason error) error {
		return errors.Join(m.p.Refuse(ctx, database, name, reason), m.copied.Remove(ctx, database, []string{name}))
	}
	return nil
}

const (
	// maxTries bounds the attempts to copy all keys, and tryAgain is the pause between them. So a copy outlasts the failure of a node.
	maxTries = 60
	tryAgain = time.Second
)

// Run calls run, and again after a temporary error. It then only compares the keys that it has copied already.
func (m *Migration) Run(ctx context.Context) error {
	for try := 1; ; try++ {
		m.p.reset()
		err := m.run(ctx)
		m.reached = m.reached || m.p.Keys > 0
		if try == maxTries || !m.reached || !isTemporary(err) {
			return err
		}
		if err := m.pause(ctx, err); err != nil {
			return err
		}
	}
}

// pause prints an error and waits before the next attempt.
func (m *Migration) pause(ctx context.Context, err error) error {
	fmt.Fprintf(m.p.log, "%v; trying again\n", err)
	select {
	case <-ctx.Done():
		return err
	case <-time.After(tryAgain):
		return nil
	}
}

// isTemporary reports whether an error may be caused by a server that fails or starts. A write may have been applied nevertheless.
func isTemporary(err error) bool {
	var answer client.ReplyError
	if errors.As(err, &answer) {
		code, _, _ := strings.Cut(answer.Error(), " ")
		return slices.Contains([]string{"UNCERTAIN", "TRYAGAIN", "CLUSTERDOWN", "LOADING"}, code)
	}
	return errors.Is(err, client.ErrUnreachable) || errors.Is(err, client.ErrClosed)
}

// run copies the keys that differ, and deletes the copied keys that the source does not have any more.
func (m *Migration) run(ctx context.Context) error {
	var d *keycopy.Differ
	err := m.from.Each(ctx, m.database, "", m.p, func(k *keycopy.Key) error {
		if d == nil || d.From.Database != k.Database {
			if err := flush(ctx, d); err != nil {
				return err
			}
			d = m.differ(k.Database)
		}
		return d.Add(ctx, k)
	})
	if err == nil {
		err = flush(ctx, d)
	}
	if err != nil {
		return err
	}
	return m.copied.Each(ctx, func(database int, names []string) error {
		if m.database >= 0 && database != m.database {
			return nil
		}
		if m.p.Keys == 0 {
			return fmt.Errorf("%s has no keys any more, so nothing is deleted: is it the right server? FLUSHALL empties the cluster", m.from.Addr)
		}
		n, err := m.differ(database).RemoveGone(ctx, names)
		m.p.Deleted += int64(n)
		return err
	})
}

// differ returns the comparison of a database.
func (m *Migration) differ(database int) *keycopy.Differ {
	return &keycopy.Differ{
		From:   &keycopy.Reader{Ask: m.from.in(database).Exchange, Database: database},
		To:     &keycopy.Reader{Ask: m.to.in(database).Exchange, Database: database},
		Writer: m.writer,
		Copied: m.copied,
		Same:   func() { m.p.Same++ },
	}
}

func flush(ctx context.Context, d *keycopy.Differ) error {
	if d == nil {
		return nil
	}
	return d.Flush(ctx)
}

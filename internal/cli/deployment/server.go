package deployment

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

// Server is one process of a deployment. It has a client for each database.
type Server struct {
	client.Login
	clients map[int]*client.Client
	waits   io.Writer // see Deployment.Waits
	lineage lineage
}

// In returns the function that sends commands to a database of this server.
func (s *Server) In(database int) keycopy.Ask {
	return func(ctx context.Context, commands [][]any) ([]any, error) { return s.ask(ctx, database, commands) }
}

// Do sends a command that has no key, and returns its reply. An error reply becomes the error.
func (s *Server) Do(ctx context.Context, command ...any) (any, error) {
	replies, err := s.ask(ctx, 0, [][]any{command})
	if err != nil {
		return nil, err
	}
	if refusal, ok := replies[0].(client.ReplyError); ok {
		return nil, s.Explain(ctx, refusal)
	}
	return replies[0], nil
}

// Explain converts an error of this server to one that an operator understands.
func (s *Server) Explain(ctx context.Context, err error) error { return s.client(0).Explain(ctx, err) }

// Info returns the fields of a section of INFO.
func (s *Server) Info(ctx context.Context, section string) (map[string]string, error) {
	return s.info(ctx, []any{section})
}

// info is like Info for several sections, which Redis 6 refuses.
func (s *Server) info(ctx context.Context, sections []any) (map[string]string, error) {
	reply, err := s.Do(ctx, append([]any{"INFO"}, sections...)...)
	text, _ := reply.(string)
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields, err
}

func (s *Server) client(database int) *client.Client {
	if s.clients[database] == nil {
		l := s.Login
		l.Database = database
		s.clients[database] = client.New(l, client.ReplyTimeout)
	}
	return s.clients[database]
}

const (
	// maxWait bounds the time for which a server may be busy or loading, and askAgain is the pause between two attempts.
	maxWait  = time.Minute
	askAgain = 250 * time.Millisecond
)

// ask sends commands to a database. With s.waits, it sends them again while the server is busy or loading.
func (s *Server) ask(ctx context.Context, database int, commands [][]any) ([]any, error) {
	for waited := time.Duration(0); ; waited += askAgain {
		replies, err := s.client(database).Exchange(ctx, commands)
		if err != nil || ctx.Err() != nil {
			s.close() // a restart has broken the other connections, too, and the end of ctx closes a client for good
		}
		reason := occupied(replies, err)
		switch {
		case reason == nil || s.waits == nil:
			return replies, err
		case waited >= maxWait:
			return nil, fmt.Errorf("%s is not ready after %v: %v", s.Addr, maxWait, reason) // not %w: no caller tries again
		case waited == 0:
			fmt.Fprintf(s.waits, "waiting for %s: %v\n", s.Addr, reason)
		}
		if err := client.Pause(ctx, askAgain); err != nil {
			return nil, err
		}
	}
}

// occupied returns the first error that says that the server runs a long script or loads its data, or nil.
func occupied(replies []any, err error) error {
	for _, reply := range append([]any{err}, replies...) {
		err, _ := reply.(error)
		if code := client.Code(err); code == "BUSY" || code == "LOADING" {
			return err
		}
	}
	return nil
}

// close closes all connections. The next command connects again.
func (s *Server) close() {
	for _, c := range s.clients {
		c.Close()
	}
	clear(s.clients)
}

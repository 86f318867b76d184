package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

// maxDatabases bounds the databases without keys in INFO that are read all the same.
const maxDatabases = 64

// Server is the Redis server from which keys are copied. It has a client for each database.
type Server struct {
	client.Login
	databases map[int]*client.Client
}

// NewServer returns a server that is not connected yet.
func NewServer(l client.Login) *Server {
	return &Server{Login: l, databases: map[int]*client.Client{}}
}

// in returns the client for a database. It uses RESP2, which all servers know.
func (s *Server) in(database int) *client.Client {
	if s.databases[database] == nil {
		l := s.Login
		l.Database = database
		s.databases[database] = client.New(l, client.ReplyTimeout)
	}
	return s.databases[database]
}

// Ask sends commands to a database.
func (s *Server) Ask(ctx context.Context, database int, commands [][]any) ([]any, error) {
	return s.in(database).Exchange(ctx, commands)
}

// Close closes all connections.
func (s *Server) Close() {
	for _, c := range s.databases {
		c.Close()
	}
}

// keyspace returns the databases that may have keys, and about how many keys there are. The numbers in INFO may be some seconds old, so
// a database without keys there may have some by now.
func (s *Server) keyspace(ctx context.Context) (databases []int, keys int64, err error) {
	c := s.in(s.Database)
	reply, err := c.Do(ctx, "INFO", "keyspace")
	if err != nil {
		return nil, 0, err
	}
	text, _ := reply.(string)
	for l := range strings.Lines(text) {
		var database int
		var n int64
		if _, err := fmt.Sscanf(l, "db%d:keys=%d,", &database, &n); err == nil {
			databases, keys = append(databases, database), keys+n
		}
	}
	n, err := s.countDatabases(ctx)
	for database := range min(n, maxDatabases) {
		if !slices.Contains(databases, database) {
			databases = append(databases, database)
		}
	}
	return databases, keys, err
}

// countDatabases returns the number of databases, or 0 if it is unknown, because some providers refuse CONFIG.
func (s *Server) countDatabases(ctx context.Context) (int, error) {
	replies, err := s.in(s.Database).Exchange(ctx, [][]any{{"CONFIG", "GET", "databases"}})
	if err != nil {
		return 0, err
	}
	pair, ok := replies[0].([]any)
	if !ok || len(pair) != 2 {
		return 0, nil
	}
	n, _ := strconv.Atoi(fmt.Sprint(pair[1]))
	return n, nil
}

// Each calls yield for all keys of the database, or of all databases if it is negative.
func (s *Server) Each(ctx context.Context, database int, match string, p *Progress, yield func(*keycopy.Key) error) error {
	databases, keys, err := s.keyspace(ctx)
	if err != nil {
		return err
	}
	if database >= 0 {
		databases, keys = []int{database}, 0
	}
	if match == "" {
		p.total = keys
	}
	for _, db := range databases {
		r := keycopy.Reader{Ask: s.in(db).Exchange, Database: db, Match: match}
		var refused error // by yield
		err := r.Each(ctx, func(k *keycopy.Key) error {
			p.Count(k)
			refused = yield(k)
			return refused
		})
		if err != nil && !errors.Is(err, refused) {
			return fmt.Errorf("read %s: %w", s.Addr, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

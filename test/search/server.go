package search

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// patience bounds the start of a server, a reply, a rebuild, and the wait until a server is idle.
const patience = 10 * time.Minute

// textModule is RediSearch 1.2, from Debian's package redis-redisearch.
const textModule = "/usr/lib/redis/modules/redisearch.so"

// server is a cluster of Quord or a process of Redis, with a client.
type server struct {
	// client speaks RESP2, in which all peers answer with flat lists. In a cluster it uses the first node.
	client *redis.Client
	quord  *cluster.Cluster // is nil for Redis
	redis  *cluster.Server
	dir    string // of Redis
}

func connect(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: addr, Protocol: 2, PoolSize: writers, MaxRetries: -1, ReadTimeout: patience, WriteTimeout: patience, DisableIdentity: true,
	})
}

func startQuord(ctx context.Context, nodes, tablets int) (*server, error) {
	if _, err := cluster.Binary(); err != nil { // a build may take longer than a start
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: nodes, Tablets: tablets})
	if err != nil {
		return nil, fmt.Errorf("start Quord: %w", err)
	}
	progress("Quord has its profile at http://%s/debug/pprof/profile", c.Nodes[0].HTTPAddr)
	return &server{client: connect(c.Nodes[0].Addr), quord: c}, nil
}

// startVectorSets starts Redis 8.8.
func startVectorSets(ctx context.Context) (*server, error) {
	root, err := cluster.Root()
	if err != nil {
		return nil, err
	}
	return startRedis(ctx, filepath.Join(root, "bin", "tools", "redis", "bin", "redis-server"))
}

// startRediSearch starts Debian's Redis with textModule.
func startRediSearch(ctx context.Context) (*server, error) {
	if _, err := os.Stat(textModule); err != nil {
		return nil, fmt.Errorf("%w; make bench installs it", err)
	}
	return startRedis(ctx, "redis-server", "--loadmodule", textModule)
}

// startRedis starts a server that keeps its data only in memory.
func startRedis(ctx context.Context, program string, args ...string) (*server, error) {
	addr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "quord-search-")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	host, port, _ := net.SplitHostPort(addr)
	args = append([]string{"--bind", host, "--port", port, "--dir", dir, "--save", ""}, args...)
	s, err := cluster.StartServer(ctx, addr, filepath.Join(dir, "log"), program, args...)
	if err != nil {
		return nil, fmt.Errorf("%w; make bench installs the program", err)
	}
	return &server{client: connect(addr), redis: s, dir: dir}, nil
}

// stop ends the server and removes its data. It adds its failures to *err.
func (s *server) stop(err *error) {
	if *err = errors.Join(*err, s.client.Close()); s.quord != nil {
		*err = errors.Join(*err, s.quord.Remove())
	} else {
		*err = errors.Join(*err, s.redis.Kill(), os.RemoveAll(s.dir))
	}
}

// reconnect closes all connections of the client.
func (s *server) reconnect() error {
	old := s.client
	s.client = connect(old.Options().Addr)
	return old.Close()
}

// do executes a command, and discards its reply.
func (s *server) do(ctx context.Context, args ...any) error {
	if err := s.client.Do(ctx, args...).Err(); err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	return nil
}

// cpu returns the processor time of all processes of the server.
func (s *server) cpu() (time.Duration, error) {
	if s.quord != nil {
		return cluster.TotalCPU(s.quord.Nodes)
	}
	return cluster.ProcessCPU(s.redis.PID())
}

// settle waits until the server is idle, so that its checkpoints and compactions do not fall into the next measurement.
func (s *server) settle(ctx context.Context) error {
	const interval = 500 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		before, err1 := s.cpu()
		err2 := workload.Sleep(ctx, interval)
		after, err3 := s.cpu()
		if err := errors.Join(err1, err2, err3); err != nil || after-before < interval/10 {
			return err
		}
	}
}

// usedMemory returns the bytes that Redis has allocated.
func (s *server) usedMemory(ctx context.Context) (float64, error) {
	info := s.client.InfoMap(ctx, "memory")
	if err := info.Err(); err != nil {
		return 0, fmt.Errorf("INFO: %w", err)
	}
	return strconv.ParseFloat(info.Item("Memory", "used_memory"), 64)
}

// count returns the number of documents that match a query.
func (s *server) count(ctx context.Context, index, query string) (int, error) {
	reply, err := s.client.Do(ctx, "FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 1).Slice() // RediSearch 1.2 refuses LIMIT 0 0
	if err != nil {
		return 0, fmt.Errorf("FT.SEARCH %s: %w", query, err)
	}
	if len(reply) > 0 {
		if n, ok := reply[0].(int64); ok {
			return int(n), nil
		}
	}
	return 0, fmt.Errorf("FT.SEARCH %s: the reply %v has no count", query, reply)
}

// sees returns an error unless the first search finds n documents. Quord lets a search wait for its index.
func (s *server) sees(ctx context.Context, index string, n int) error {
	found, err := s.count(ctx, index, "*")
	if err == nil && found != n {
		err = fmt.Errorf("a search sees %d of %d documents", found, n)
	}
	return err
}

// restart kills and starts all nodes of Quord. It returns the times from the start until they are ready, and until a search has seen n
// documents.
func (s *server) restart(ctx context.Context, index string, n int) (ready, searchable time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = s.reconnect()
	s.quord.Stop()
	begun := time.Now()
	for _, node := range s.quord.Nodes {
		err = errors.Join(err, node.Start())
	}
	for _, node := range s.quord.Nodes {
		err = errors.Join(err, node.WaitReady(ctx))
	}
	if ready = time.Since(begun); err == nil {
		err = s.sees(ctx, index, n)
	}
	return ready, time.Since(begun), err
}

package e2e

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// go-redis dials a dead Sentinel for seconds. So it must not keep one whose node has become the master, and would die with it.
func TestGoRedisLeavesTheSentinelOfTheNewMaster(t *testing.T) {
	t.Parallel()
	f := newFailoverCluster(t)
	type open struct {
		*application
		mu    sync.Mutex
		conns []*watchedConn // guarded by mu
	}
	var all []*open
	for _, n := range f.others() { // each client begins with one Sentinel, and learns the others from it
		o := &open{application: &application{name: "go-redis that begins at " + n.Name}}
		o.count(t, redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "mymaster", SentinelAddrs: []string{n.SentinelAddr}, Password: applicationPassword,
			Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, addr)
				if err != nil {
					return nil, err
				}
				o.mu.Lock()
				defer o.mu.Unlock()
				o.conns = append(o.conns, &watchedConn{Conn: conn, addr: addr, closed: make(chan struct{})})
				return o.conns[len(o.conns)-1], nil
			},
		}))
		o.await(t, time.Time{})
		all = append(all, o)
	}
	var first []*watchedConn
	for _, o := range all {
		o.mu.Lock()
		first = append(first, o.conns[0])
		o.mu.Unlock()
	}
	f.kill(t)
	killed, master := time.Now(), f.master(t, f.others()...)
	for _, o := range all {
		o.await(t, killed)
	}
	at := slices.IndexFunc(first, func(c *watchedConn) bool { return c.addr == master.SentinelAddr })
	if at < 0 {
		t.Fatalf("no client has begun at the Sentinel of %s", master.Name)
	}
	select {
	case <-first[at].closed:
	case <-time.After(time.Minute):
		t.Fatalf("%s keeps the Sentinel of the master", all[at].name)
	}

	must(t, f.victim.Start())
	awaitPage(t, f.victim, "/servingz", http.StatusOK)
	healthy(t, f.Cluster, f.victim, 3, time.Minute)
	must(t, master.Kill())
	killed = time.Now()
	f.master(t, slices.DeleteFunc(slices.Clone(f.Nodes), func(n *cluster.Node) bool { return n == master })...)
	for _, o := range all {
		t.Logf("%s went on after %v, with %s", o.name, o.await(t, killed).Round(10*time.Millisecond), o.complaints())
	}
}

// watchedConn is a connection that tells when its client has closed it.
type watchedConn struct {
	net.Conn
	addr   string
	once   sync.Once
	closed chan struct{}
}

func (c *watchedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

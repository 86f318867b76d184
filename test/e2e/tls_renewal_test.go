package e2e

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// Months pass for the nodes and their clients. Each node renews its certificate in time, and no request fails: neither on new
// connections, nor on those whose certificate has expired long ago.
func TestCertificatesAreRenewedUnderLoad(t *testing.T) {
	t.Parallel()
	c := idleCluster(t, cluster.Config{Tablets: 4, Password: applicationPassword, Tags: []string{"testclock", "testdisk"}})
	clock, err := os.Create(filepath.Join(c.Dir, "clock")) // see TestWrongClocks
	must(t, err)
	defer clock.Close()
	var ahead atomic.Int64
	shift := func(by time.Duration) {
		_, err := clock.WriteAt(binary.NativeEndian.AppendUint64(binary.NativeEndian.AppendUint64(nil, uint64(by.Milliseconds())), 1), 0)
		must(t, err)
		ahead.Store(int64(by))
	}
	shift(0)
	for _, n := range c.Nodes {
		n.Env = append(n.Env, "TESTCLOCK_SHIFT="+clock.Name())
	}
	must(t, c.StartAll(within(t, 3*time.Minute, "the start")))
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	authority, _ := asOperator(t, 0, "ca", "--addr", c.Nodes[0].Addr)
	for _, n := range c.Nodes {
		awaitTrust(t, n, authority)
	}
	config := trusting(authority)
	config.Time = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }

	more := connecting(t, config, c.Nodes...)
	var lasting sync.WaitGroup
	t.Cleanup(lasting.Wait)
	for _, n := range c.Nodes {
		db := redis.NewClient(&redis.Options{
			Addr: n.Addr, Password: applicationPassword, TLSConfig: config, MaxRetries: -1, DialTimeout: time.Minute, ReadTimeout: time.Minute,
		})
		one := db.Conn()
		must(t, one.Ping(t.Context()).Err())
		lasting.Go(func() {
			defer db.Close()
			for want := int64(1); t.Context().Err() == nil; want++ {
				if got, err := one.Incr(context.Background(), n.Name).Result(); err != nil || got != want {
					t.Errorf("a lasting connection to %s: %d, %v; want %d", n.Name, got, err, want)
					return
				}
			}
		})
	}

	// A step is a little more than the day after which a certificate is renewed, or a little less than the 30 days that it lasts.
	ends := map[string]time.Time{}
	for _, step := range []time.Duration{0, 25, 25, 28 * 24, 28 * 24, 25} {
		more()
		// A handshake during a jump of weeks would meet a certificate from the future, so the client's clock goes first.
		to := time.Duration(ahead.Load()) + step*time.Hour
		ahead.Store(int64(to))
		more()
		shift(to)
		for _, n := range c.Nodes {
			conn, err := tls.Dial("tcp", n.Addr, config)
			must(t, err)
			end := conn.ConnectionState().PeerCertificates[0].NotAfter
			must(t, conn.Close())
			if !end.After(ends[n.Name]) {
				t.Errorf("after %v, %s has not renewed its certificate, which ends at %v", to, n.Name, end)
			}
			ends[n.Name] = end
		}
	}
	more()
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// load is one kind of workload.
type load struct {
	verb     string // GET or SET, unless the group has a driver
	pipeline int
}

func (l load) String() string { return fmt.Sprintf("%s P%d", l.verb, l.pipeline) }

// measurement is the result of one run of a load.
type measurement struct {
	operations     int64
	perSecond      float64
	p50, p99, p999 time.Duration
	cpu            float64       // microseconds of processor time of the servers per operation
	idleCPU        float64       // microseconds of processor time in a second; only of an idle node
	memory         float64       // MB; only of the group release
	gap            gap           // after a kill; only of the groups failover and release
	passes         int           // how many such runs make up the measurement, if more than one
	grown          grown         // only of the group growth
	verbCPU        time.Duration // of the command; only of the group archive
	rows           []finding     // only of the group distance
	changes        changes       // only of the group changes
}

// system is a database that is measured, with one or several processes.
type system interface {
	Name() string
	Start(ctx context.Context, round int) error
	Stop() error
	PIDs() []int
	Fill(ctx context.Context, o options) error
	Cases() []load
	// Prepare stores what a load needs.
	Prepare(ctx context.Context, o options, l load) error
	Run(ctx context.Context, o options, l load) (measurement, error)
}

// The names of the systems in the table.
const (
	quordOne   = "Quord, 1 node"
	quordThree = "Quord, 3 nodes"
	quordMany  = "Quord, 3 nodes, 64 tablets, pipelines parallel"
)

// quord runs one or several `quord serve`, with default settings except for flags.
type quord struct {
	resp
	nodes     int
	flags     []string
	pipelines string // the value of `quord set pipelines`, or empty
	release   string // the commit of an earlier release, or empty
	syncDelay time.Duration
	env       []string
	c         *cluster.Cluster
}

func (q *quord) Start(ctx context.Context, _ int) (err error) {
	if _, err := cluster.Binary(); err != nil { // the time for the start does not include the build
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	q.c, err = cluster.Start(ctx, cluster.Config{Nodes: q.nodes, Flags: q.flags, Release: q.release, SyncDelay: q.syncDelay, Env: q.env})
	if err != nil {
		return err
	}
	if q.addrs = q.c.Addresses(); q.pipelines == "" {
		return nil
	}
	client := workload.NewClient(q.addrs[0], 1)
	defer client.Close()
	return client.Do(ctx, "QUORD.SETTING", "pipelines", q.pipelines).Err()
}

func (q *quord) Stop() error { return q.c.Remove() }

func (q *quord) PIDs() []int { return pidsOf(q.c.Nodes) }

// redisServer runs the Valkey that tools/conda.sh has installed.
type redisServer struct {
	resp
	work      string
	flags     []string
	syncDelay time.Duration
	// replicas is the number of replicas of the server.
	replicas int
	servers  []*cluster.Server // the primary first
	dir      string            // holds the directories of the servers
}

func (r *redisServer) Start(ctx context.Context, _ int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r.addrs, r.servers = nil, nil
	r.dir, err = os.MkdirTemp(r.work, "server")
	for i := 0; err == nil && i <= r.replicas; i++ {
		_, err = r.startOne(ctx)
	}
	if err == nil {
		err = r.awaitReplicas(ctx)
	}
	if err != nil {
		return errors.Join(err, killAll(r.servers))
	}
	return nil
}

// startOne starts the primary, or else a further replica.
func (r *redisServer) startOne(ctx context.Context) (string, error) {
	root, err1 := cluster.Root()
	addr, err2 := freeport.Addr()
	dir, err3 := os.MkdirTemp(r.dir, "")
	if err := errors.Join(err1, err2, err3); err != nil {
		return "", err
	}
	program := filepath.Join(root, "bin", "tools", "valkey", "bin", "valkey-server")
	if _, err := os.Stat(program); err != nil {
		return "", fmt.Errorf("%w; make bench installs it with micromamba", err)
	}
	host, port, _ := strings.Cut(addr, ":")
	command := append(cluster.WithSlowSyncs(r.syncDelay, program, "--bind", host, "--port", port, "--dir", dir), r.flags...)
	command = append(command, "--save", "", "--repl-diskless-sync-delay", "0")
	if r.addrs == nil {
		r.addrs = []string{addr}
	} else {
		host, port, _ := strings.Cut(r.addrs[0], ":")
		command = append(command, "--replicaof", host, port)
	}
	s, err := cluster.StartServer(ctx, addr, dir+".log", command[0], command[1:]...)
	if err == nil {
		r.servers = append(r.servers, s)
	}
	return addr, err
}

// Fill fills the server and its replicas.
func (r *redisServer) Fill(ctx context.Context, o options) error {
	if err := r.resp.Fill(ctx, o); err != nil {
		return err
	}
	return r.awaitReplicas(ctx)
}

// awaitReplicas waits until all replicas have acknowledged all writes. They count as online up to a second before they get any, and a
// measurement would spend that time in its first WAIT.
func (r *redisServer) awaitReplicas(ctx context.Context) error {
	client := workload.NewClient(r.addrs[0], 1)
	defer client.Close()
	for r.replicas > 0 {
		together := client.Pipeline()
		together.Set(ctx, "replicated", "", 0)
		together.Del(ctx, "replicated")
		acknowledged := together.Do(ctx, "WAIT", r.replicas, 100)
		_, err := together.Exec(ctx)
		if n, _ := acknowledged.Int(); err == nil && n == r.replicas {
			break
		}
		if err := workload.Sleep(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("the replicas of %s do not follow it: %w; at last: %v", r.addrs[0], err, acknowledged)
		}
	}
	return nil
}

func (r *redisServer) Stop() error { return errors.Join(killAll(r.servers), os.RemoveAll(r.dir)) }

func (r *redisServer) PIDs() []int { return pidsOf(r.servers) }

func pidsOf[T interface{ PID() int }](processes []T) (pids []int) {
	for _, s := range processes {
		pids = append(pids, s.PID())
	}
	return pids
}

// killAll kills several servers.
func killAll(servers []*cluster.Server) error {
	var errs []error
	for _, s := range servers {
		errs = append(errs, s.Kill())
	}
	return errors.Join(errs...)
}

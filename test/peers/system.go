package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// load is one kind of workload.
type load struct {
	verb     string // GET, sessionGet, SET, halfSpeed, PUBLISH, MULTI (a transaction of SETs), or one of commands
	pipeline int
}

// halfSpeed is an open loop of SETs with half of the highest rate.
const halfSpeed = "SET at half speed"

// sessionGet reads from the replica on the client's node.
const sessionGet = "GET at the level session"

func (l load) String() string { return fmt.Sprintf("%s P%d", l.verb, l.pipeline) }

// measurement is the result of one run of a load.
type measurement struct {
	operations     int64
	perSecond      float64
	p50, p99, p999 time.Duration
	cpu            float64       // microseconds of processor time of the servers per operation
	idleCPU        float64       // microseconds of processor time in a second; only of an idle node
	memory         float64       // MB; only of the group release
	pause          time.Duration // of writes after a kill; only of the group release
	passes         int           // how many such runs make up the measurement, if more than one
	grown          grown         // only of the group growth
	copy           copyTimes     // only of the group copies
	verbCPU        time.Duration // of the command; only of the group archive
	offAndOn       [2]float64    // like cpu, for each node; only of the group history
	changes        changes       // only of the groups changes and hash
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
	quordMany  = "Quord, 3 nodes, 64 tablets"
	redisSync  = "Redis, appendfsync always"
	redisPlain = "Redis, in memory"
	redisThree = "Redis, 2 replicas, WAIT 1 after each batch"
	etcdThree  = "etcd, 3 nodes"
)

// systems returns the systems in the order in which they are measured.
func systems(work string, onlyCollections bool) []system {
	every := []load{{"GET", 1}, {"GET", 16}, {"SET", 1}, {"SET", 16}, {"SET", 4}, {"MULTI", 4}, {"PUBLISH", 1}}
	if onlyCollections {
		return []system{
			&quord{resp: resp{name: quordOne, loads: collections(true)}, nodes: 1},
			&redisServer{resp: resp{name: redisSync, loads: collections(false)}, work: work, flags: []string{"--appendonly", "yes", "--appendfsync", "always"}},
		}
	}
	return []system{
		&quord{resp: resp{name: quordOne, loads: every}, nodes: 1},
		&redisServer{resp: resp{name: redisSync, loads: every}, work: work, flags: []string{
			"--appendonly", "yes", "--appendfsync", "always",
		}},
		&redisServer{resp: resp{name: redisPlain, loads: every}, work: work, flags: []string{"--appendonly", "no"}},
		&quord{resp: resp{name: quordThree, loads: append(slices.Clone(every), load{halfSpeed, 1}, load{sessionGet, 1}, load{sessionGet, 16})}, nodes: 3},
		&quord{resp: resp{name: quordMany, loads: []load{{"SET", 16}}}, nodes: 3, flags: []string{"--tablets", "64"}},
		&redisServer{resp: resp{name: redisThree, loads: []load{{"SET", 16}}, then: []string{"WAIT", "1", "0"}}, work: work, replicas: 2, flags: []string{
			"--appendonly", "yes", "--appendfsync", "always",
		}},
		&etcd{work: work},
	}
}

// quord runs one or several `quord serve`, with default settings except for flags.
type quord struct {
	resp
	nodes     int
	flags     []string
	release   string // the commit of an earlier release, or empty
	syncDelay time.Duration
	tags, env []string
	in        string // see cluster.Config.In
	c         *cluster.Cluster
}

func (q *quord) Start(ctx context.Context, _ int) (err error) {
	for _, tags := range [][]string{nil, q.tags} { // the time for the start does not include the builds of the verbs and the nodes
		if _, err := cluster.Binary(tags...); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	q.c, err = cluster.Start(ctx, cluster.Config{Nodes: q.nodes, Flags: q.flags, Release: q.release, SyncDelay: q.syncDelay, Tags: q.tags, Env: q.env, In: q.in})
	if err != nil {
		return err
	}
	q.addrs = nil
	for _, n := range q.c.Nodes {
		q.addrs = append(q.addrs, n.Addr)
	}
	return nil
}

func (q *quord) Stop() error { return q.c.Remove() }

func (q *quord) PIDs() []int {
	var pids []int
	for _, n := range q.c.Nodes {
		pids = append(pids, n.PID())
	}
	return pids
}

// redisServer runs Debian's redis-server, or Valkey.
type redisServer struct {
	resp
	work      string
	flags     []string
	valkey    bool
	syncDelay time.Duration
	// replicas is the number of replicas of the server.
	replicas int
	servers  []*cluster.Server // the primary first
	dir      string            // holds the directories of the servers
}

func (r *redisServer) Start(ctx context.Context, _ int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	program := "redis-server"
	if r.valkey {
		if program, err = installed("valkey", "valkey-server"); err != nil {
			return err
		}
	}
	if r.dir, err = os.MkdirTemp(r.work, "redis"); err != nil {
		return err
	}
	r.addrs, r.servers = nil, nil
	for i := range 1 + r.replicas {
		addr, err := freeport.Addr()
		if err != nil {
			return err
		}
		dir := filepath.Join(r.dir, fmt.Sprint(i))
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		host, port, _ := strings.Cut(addr, ":")
		command := cluster.WithSlowSyncs(r.syncDelay, program, "--bind", host, "--port", port, "--dir", dir, "--save", "", "--repl-diskless-sync-delay", "0")
		command = append(command, r.flags...)
		if i == 0 {
			r.addrs = []string{addr}
		} else {
			host, port, _ := strings.Cut(r.addrs[0], ":")
			command = append(command, "--replicaof", host, port)
		}
		s, err := cluster.StartServer(ctx, addr, dir+".log", command[0], command[1:]...)
		if err != nil {
			return errors.Join(err, killAll(r.servers))
		}
		r.servers = append(r.servers, s)
	}
	if err := r.awaitReplicas(ctx); err != nil {
		return errors.Join(err, killAll(r.servers))
	}
	return nil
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

func (r *redisServer) PIDs() (pids []int) {
	for _, s := range r.servers {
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

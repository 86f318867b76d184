package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/links"
)

// Config describes a cluster.
type Config struct {
	// Nodes is the number of processes that Start starts; default 3.
	Nodes int
	// Replicas, Tablets and ReplaceAfter are the settings of the new cluster; zero means Quord's default.
	Replicas, Tablets int
	ReplaceAfter      time.Duration
	// Flags are additional flags for every `quord serve`.
	Flags []string
	// In is the directory in which the cluster gets its own; default os.TempDir.
	In string
	// Env holds additional environment variables of every node.
	Env []string
	// Tags are the build tags of the binary.
	Tags []string
	// Release, if not empty, is the commit of an earlier release whose binary the nodes run; see Node.Use.
	Release string
	// SyncDelay is added to each sync of every node.
	SyncDelay time.Duration
	// Links, if not nil, carries the connections between the nodes. Each node then listens for its peers at an address
	// of its own and advertises another one, at which Links listens.
	Links Links
	// Paths, if not nil, returns both directions between two nodes by their indexes, the lower one first. The cluster then has a Network,
	// which takes the place of Links.
	Paths func(a, b int) links.Link
	// HostName, if not empty, is the name that the nodes advertise and join at, with Links. It must resolve to 127.0.0.2.
	HostName string
	// Token is the join token of all nodes. They then listen for their peers at every address of the machine, because a
	// node at a loopback address asks for none without a password.
	Token string
	// Sentinel gives every node a Sentinel.
	Sentinel bool
	// Password is the password of all nodes. Cluster.Quord sends it.
	Password string
	// Logf, if not nil, logs events for people.
	Logf func(format string, args ...any)
}

// Links forwards connections between the nodes. Attach makes it accept connections at the advertised address told and
// forward them to the node name, which listens at real.
type Links interface {
	Attach(name, told, real string) error
}

// Cluster is a set of nodes that form one cluster.
type Cluster struct {
	Nodes []*Node
	Dir   string // holds the nodes' data directories and logs
	// Network is nil without Config.Paths.
	Network *Network

	cfg    Config
	binary string
}

// New prepares a cluster without starting a process.
func New(cfg Config) (*Cluster, error) {
	if cfg.Nodes == 0 {
		cfg.Nodes = 3
	}
	if cfg.Logf == nil {
		cfg.Logf = func(string, ...any) {}
	}
	binary, err := cfg.binary()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(cfg.In, "quord-cluster-")
	if err != nil {
		return nil, err
	}
	c := &Cluster{Dir: dir, cfg: cfg, binary: binary}
	if cfg.Paths != nil {
		c.Network = newNetwork(cfg.Paths)
		c.cfg.Links = c.Network
	}
	for range cfg.Nodes {
		if _, err := c.Add(); err != nil {
			return nil, errors.Join(err, c.Remove())
		}
	}
	return c, nil
}

func (cfg *Config) binary() (string, error) {
	if cfg.Release != "" {
		return Release(cfg.Release)
	}
	return Binary(cfg.Tags...)
}

// Start starts a new cluster and waits until it is healthy. On an error it stops all nodes and keeps their logs.
func Start(ctx context.Context, cfg Config) (*Cluster, error) {
	c, err := New(cfg)
	if err != nil {
		return nil, err
	}
	if err := c.StartAll(ctx); err != nil {
		c.Stop()
		return nil, fmt.Errorf("%w\n(logs are kept in %s)", err, c.Dir)
	}
	return c, nil
}

// StartAll starts every node of a new cluster and waits until it is healthy.
func (c *Cluster) StartAll(ctx context.Context) error {
	for i, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
		if i > 0 {
			continue
		}
		if err := n.WaitReady(ctx); err != nil { // the other nodes join this one
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	_, err := c.WaitHealthy(ctx, c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) })
	return err
}

// Add prepares one more node. The first node creates the cluster, and each later one joins the nodes before it.
func (c *Cluster) Add() (*Node, error) {
	name := "n" + strconv.Itoa(len(c.Nodes)+1)
	n := &Node{
		Name: name, Dir: filepath.Join(c.Dir, name), Log: filepath.Join(c.Dir, name+".log"), binary: c.binary, SyncDelay: c.cfg.SyncDelay,
		Env: slices.Clone(c.cfg.Env),
	}
	if err := c.address(n); err != nil {
		return nil, err
	}
	if len(c.Nodes) == 0 {
		n.flags = append(n.flags, "--init")
		if c.cfg.Replicas != 0 {
			n.flags = append(n.flags, "--replicas", strconv.Itoa(c.cfg.Replicas))
		}
		if c.cfg.Tablets != 0 {
			n.flags = append(n.flags, "--tablets", strconv.Itoa(c.cfg.Tablets))
		}
		if c.cfg.ReplaceAfter != 0 {
			n.flags = append(n.flags, "--replace-after", c.cfg.ReplaceAfter.String())
		}
	} else {
		var peers []string
		for _, other := range c.Nodes {
			peers = append(peers, c.Advertised(other.PeerAddr))
		}
		n.flags = append(n.flags, "--join", strings.Join(peers, ","))
	}
	n.flags = append(n.flags, c.cfg.Flags...)
	c.Nodes = append(c.Nodes, n)
	if c.Network != nil {
		c.Network.add(n)
	}
	return n, nil
}

const loopback = "127.0.0.1"

// linkedHost is the host that nodes advertise when Links carries their connections. They listen for peers on the other
// loopback host, at the same port.
const linkedHost = "127.0.0.2"

// Advertised returns an address of a node as the other nodes know it: with Config.HostName, if there is one.
func (c *Cluster) Advertised(addr string) string {
	return strings.Replace(addr, linkedHost, cmp.Or(c.cfg.HostName, linkedHost), 1)
}

// address assigns free addresses to a node.
func (c *Cluster) address(n *Node) error {
	host := loopback
	if c.cfg.Links != nil {
		host = linkedHost
		n.flags = append(n.flags, "--advertise", cmp.Or(c.cfg.HostName, host))
	}
	for _, addr := range []*string{&n.Addr, &n.PeerAddr, &n.HTTPAddr, &n.ClusterAddr} {
		port, err := freeport.Take([]string{linkedHost})
		if err != nil {
			return err
		}
		*addr = net.JoinHostPort(host, strconv.Itoa(port))
	}
	if c.cfg.Sentinel {
		port, err := freeport.Take([]string{linkedHost}, 1000)
		if err != nil {
			return err
		}
		n.SentinelAddr, n.FailoverAddr = net.JoinHostPort(host, strconv.Itoa(port)), net.JoinHostPort(host, strconv.Itoa(port+1000))
		n.flags = append(n.flags, "--sentinel-addr", n.SentinelAddr)
	}
	if c.cfg.Password != "" {
		n.Env = append(n.Env, "QUORD_PASSWORD="+c.cfg.Password)
		if c.cfg.Token == "" {
			n.Env = append(n.Env, "QUORD_TOKEN=quord1-"+strings.Repeat("7e", 16)) // nodes with a password ask for one
		}
	}
	_, port, err := net.SplitHostPort(n.PeerAddr)
	if err != nil {
		return err
	}
	if c.cfg.Token != "" {
		n.listen = net.JoinHostPort("0.0.0.0", port)
		n.flags = append(n.flags, "--advertise", host)
		n.Env = append(n.Env, "QUORD_TOKEN="+c.cfg.Token)
	}
	if c.cfg.Links == nil {
		return nil
	}
	n.listen = net.JoinHostPort(loopback, port)
	return c.cfg.Links.Attach(n.Name, n.PeerAddr, n.listen)
}

// ID returns the id of node n. It finds n by its peer address in the ring of the node via.
func (c *Cluster) ID(ctx context.Context, via, n *Node) (string, error) {
	ring, err := c.Ring(ctx, via)
	if err != nil {
		return "", err
	}
	for _, node := range ring.Nodes {
		if node.PeerAddr == c.Advertised(n.PeerAddr) {
			return node.ID, nil
		}
	}
	return "", fmt.Errorf("%s (%s) is not in the ring: %+v", n.Name, n.PeerAddr, ring.Nodes)
}

// Running returns the nodes with a running process.
func (c *Cluster) Running() []*Node {
	var running []*Node
	for _, n := range c.Nodes {
		if n.Running() {
			running = append(running, n)
		}
	}
	return running
}

// Addresses returns the addresses of all nodes for clients.
func (c *Cluster) Addresses() []string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.Addr)
	}
	return all
}

// Stop kills all processes and keeps the directory.
func (c *Cluster) Stop() {
	for _, n := range c.Running() {
		if err := n.Kill(); err != nil {
			c.cfg.Logf("stop: %v", err)
		}
	}
}

// Remove kills all processes and removes the directory.
func (c *Cluster) Remove() error {
	c.Stop()
	if c.Network != nil {
		return errors.Join(c.Network.Close(), os.RemoveAll(c.Dir))
	}
	return os.RemoveAll(c.Dir)
}

// Quord runs a subcommand of quord against a node and returns its output and its exit code. err is only set if the
// command could not be run or was ended by ctx.
func (c *Cluster) Quord(ctx context.Context, n *Node, args ...string) (stdout, stderr []byte, code int, err error) {
	if c.cfg.Password != "" {
		args = append(args, "--password", c.cfg.Password)
	}
	args = append(args, "--addr", n.Addr)
	if c.cfg.HostName != "" { // only the nodes' build can resolve it
		return runBinary(ctx, c.binary, args)
	}
	return Run(ctx, args...)
}

// Run runs quord and returns its output and its exit code. err is only set if the command could not be run or was ended
// by ctx.
func Run(ctx context.Context, args ...string) (stdout, stderr []byte, code int, err error) {
	binary, err := Binary()
	if err != nil {
		return nil, nil, 0, err
	}
	return runBinary(ctx, binary, args)
}

func runBinary(ctx context.Context, binary string, args []string) (stdout, stderr []byte, code int, err error) {
	var out, errs strings.Builder
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = environ(), &out, &errs
	cmd.WaitDelay = time.Second
	err = cmd.Run()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, nil, 0, fmt.Errorf("quord %s: %w", strings.Join(args, " "), context.Cause(ctx))
	case errors.As(err, &exit):
		return []byte(out.String()), []byte(errs.String()), exit.ExitCode(), nil
	case err != nil:
		return nil, nil, 0, err
	}
	return []byte(out.String()), []byte(errs.String()), 0, nil
}

// Status returns the node's view of the cluster, from `quord status --json`.
func (c *Cluster) Status(ctx context.Context, n *Node) (admin.Status, error) {
	var s admin.Status
	err := c.ask(ctx, n, &s, "status")
	return s, err
}

// Ring returns the node's view of the ring, from `quord ring --json`.
func (c *Cluster) Ring(ctx context.Context, n *Node) (admin.Ring, error) {
	var r admin.Ring
	err := c.ask(ctx, n, &r, "ring")
	return r, err
}

// Lookup returns the location of a key, from `quord lookup --json`. It asks again while the ring is changing there, as after a restart.
func (c *Cluster) Lookup(ctx context.Context, n *Node, key string) (admin.Lookup, error) {
	for {
		var l admin.Lookup
		err := c.ask(ctx, n, &l, "lookup", key)
		if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "the ring is changing there") {
			return l, err
		}
	}
}

// ask runs a subcommand with --json and decodes its output. The exit code is ignored, because some subcommands fail if
// the cluster is unhealthy, and still print an answer.
func (c *Cluster) ask(ctx context.Context, n *Node, into any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	stdout, stderr, code, err := c.Quord(ctx, n, append(args, "--json")...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(stdout, into); err != nil {
		return fmt.Errorf("quord %s at %s: exit code %d, %w\n%s%s", args[0], n.Name, code, err, stdout, stderr)
	}
	return nil
}

// WaitJoined waits until a node is a member in the state up. The node may still lack its replicas; WaitReady waits for
// these. While another member is dead, that takes until the replicas of the dead member have been copied.
func (c *Cluster) WaitJoined(ctx context.Context, n *Node) error {
	for {
		ring, err := c.Ring(ctx, n)
		if err == nil && slices.ContainsFunc(ring.Nodes, func(o admin.Node) bool { return o.PeerAddr == c.Advertised(n.PeerAddr) && o.State == "up" }) {
			return nil
		}
		if stopped := n.pause(ctx, statusEvery); stopped != nil {
			return fmt.Errorf("%s has not joined (%v): %w\n%s", n.Name, err, stopped, n.Tail(20))
		}
	}
}

// WaitHealthy polls a node's status until the cluster is healthy and more, if not nil, returns true.
func (c *Cluster) WaitHealthy(ctx context.Context, n *Node, more func(admin.Status) bool) (admin.Status, error) {
	return c.WaitStatus(ctx, n, func(s admin.Status) bool { return s.Healthy && (more == nil || more(s)) })
}

// WaitStatus polls a node's status until wanted returns true.
func (c *Cluster) WaitStatus(ctx context.Context, n *Node, wanted func(admin.Status) bool) (admin.Status, error) {
	var last string
	for {
		s, err := c.Status(ctx, n)
		if err == nil && wanted(s) {
			return s, nil
		}
		if err == nil {
			last = fmt.Sprintf("%+v", s)
		} else if ctx.Err() == nil || last == "" { // the end of ctx would hide the cause
			last = err.Error()
		}
		if err := n.pause(ctx, statusEvery); err != nil {
			return s, fmt.Errorf("asked %s for its status: %w; at last: %s", n.Name, err, last)
		}
	}
}

// Share gives all nodes the same flags: --init, and --join with the peer addresses of all nodes. Such nodes can be
// started together, in any order.
func (c *Cluster) Share() {
	var peers []string
	for _, n := range c.Nodes {
		peers = append(peers, n.PeerAddr)
	}
	for _, n := range c.Nodes {
		n.Join(peers...)
		n.flags = append(n.flags, "--init")
	}
}

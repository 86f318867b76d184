package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/cli/tempdir"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/node/config"
)

const (
	maxDevNodes = 64
	// devWarnAfter is the time after which dev reports that the ring is not healthy.
	devWarnAfter = 2 * time.Minute
	// devPoll is the interval at which dev queries the ring.
	devPoll = 200 * time.Millisecond
)

// devRing holds the flags of dev.
type devRing struct {
	nodes, port  int
	dir          string
	replicas     int
	tablets      int
	replaceAfter time.Duration
	logLevel     string
}

// devNode is one node of a devRing, as dev --json prints it.
type devNode struct {
	Addr        string `json:"addr"`
	ClusterAddr string `json:"cluster_addr"`
	PeerAddr    string `json:"peer_addr"`
	HTTPAddr    string `json:"http_addr"`
	Dir         string `json:"dir"`
	PID         int    `json:"pid"`

	SentinelAddr string `json:"sentinel_addr"`
	FailoverAddr string `json:"failover_addr"`
}

func (a *app) dev() *cobra.Command {
	var d devRing
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster on this machine, until Ctrl-C",
		Long: "Start several nodes on loopback addresses and print how to connect. Ctrl-C stops all of them.\n" +
			"Redis clients use --port and the following ports. Add 1000 for HTTP, 2000 for cluster-aware clients, 3000 for the\n" +
			"Sentinel, 4000 for the clients that a Sentinel sends on, and 10000 for other nodes.\n" +
			"Without --dir the data is deleted at the end. With it, the next `quord dev --dir` continues with the same data.",
		Example: "  quord dev --nodes 5 --dir ./ring",
		Args:    args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			if !signal.Ignored(syscall.SIGHUP) {
				// If the terminal is closed, stop the ring as with Ctrl-C, and remove temporary data.
				var stop context.CancelFunc
				ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
				defer stop()
			}
			return a.runDev(ctx, d, asJSON)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.IntVar(&d.nodes, "nodes", 3, "how many nodes")
	f.IntVar(&d.port, "port", 7001, "port of the first node; the others follow")
	f.StringVar(&d.dir, "dir", "", "keep the data in this `directory` (default a temporary one)")
	f.IntVar(&d.replicas, "replicas", 3, "nodes that store each key")
	f.IntVar(&d.tablets, "tablets", 1, "number of parts of the data, which are split as it grows")
	f.DurationVar(&d.replaceAfter, "replace-after", 5*time.Minute, "time after which the replicas of an unreachable node are copied to other nodes")
	config.AcceptDays(f)
	f.StringVar(&d.logLevel, "log-level", "warn", "debug, info, warn or error")
	jsonFlag(cmd, &asJSON)
	return cmd
}

func (d devRing) validate() error {
	switch {
	case d.nodes < 1 || d.nodes > maxDevNodes:
		return usagef("--nodes %d: want 1 to %d", d.nodes, maxDevNodes)
	case d.port < 1 || d.port+d.nodes-1 > 65535-10000:
		return usagef("--port %d: want 1 to %d, so that %s find their ports", d.port, 65535-10000-d.nodes+1, plural(d.nodes, "node"))
	}
	// Validate the settings of the nodes before starting any of them.
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	config.Flags(fs)
	if err := fs.Parse(d.serveArgs(d.layout("."), 0, true)); err != nil {
		return usageError{err}
	}
	_, err := config.Load(fs, nil)
	return err
}

// layout returns the addresses and the data directory of each node.
func (d devRing) layout(dir string) []devNode {
	nodes := make([]devNode, d.nodes)
	at := func(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
	for i := range nodes {
		port := d.port + i
		nodes[i] = devNode{Addr: at(port), ClusterAddr: at(port + 2000), PeerAddr: at(port + 10000), HTTPAddr: at(port + 1000), Dir: filepath.Join(dir, "node"+strconv.Itoa(i+1))}
		nodes[i].SentinelAddr, nodes[i].FailoverAddr = at(port+3000), at(port+4000)
	}
	return nodes
}

// serveArgs returns the command line of node i.
func (d devRing) serveArgs(nodes []devNode, i int, create bool) []string {
	n := nodes[i]
	line := []string{
		"serve", "--dir", n.Dir, "--addr", n.Addr, "--peer-addr", n.PeerAddr, "--http-addr", n.HTTPAddr, "--cluster-addr", n.ClusterAddr,
		"--sentinel-addr", n.SentinelAddr, "--failover-addr", n.FailoverAddr,
		"--log-format", "text", "--log-level", d.logLevel,
		"--replicas", strconv.Itoa(d.replicas), "--tablets", strconv.Itoa(d.tablets), "--replace-after", d.replaceAfter.String(),
		// all nodes share the memory of the machine
		"--memory", max(config.MachineQuarter()/config.Size(d.nodes), config.MinMemory).String(),
	}
	if create {
		return append(line, "--init")
	}
	var peers []string
	for _, other := range nodes {
		peers = append(peers, other.PeerAddr)
	}
	return append(line, "--join", strings.Join(peers, ","))
}

func (a *app) runDev(ctx context.Context, d devRing, asJSON bool) (err error) {
	if err := d.validate(); err != nil {
		return err
	}
	if a.variable("QUORD_PASSWORD") != "" {
		fmt.Fprintln(a.err, "quord: warning: dev ignores QUORD_PASSWORD, so every program on this machine can use its nodes. CONFIG SET requirepass gives them a password")
	}
	binary, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this binary: %w", err)
	}
	dir, remove, err := d.directory()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	nodes := d.layout(dir)
	if err := portsFree(nodes); err != nil {
		return err
	}

	for i := range nodes {
		nodes[i].SentinelAddr, nodes[i].FailoverAddr = orFreePort(nodes[i].SentinelAddr), orFreePort(nodes[i].FailoverAddr)
	}

	// The kernel kills a child when the thread that started it ends, so this goroutine must keep its thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	p := newProgress(a.err)
	family := newSupervisor(p, binary, devEnviron(a.environ))
	defer family.stop()

	create, err := d.creates(nodes)
	if err != nil {
		return err
	}
	for i := range nodes {
		pid, err := family.start("node"+strconv.Itoa(i+1), d.serveArgs(nodes, i, create && i == 0))
		if err != nil {
			return err
		}
		nodes[i].PID = pid
	}
	if err := awaitRing(ctx, family, nodes, p); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	if asJSON {
		err = printJSON(a.out, struct {
			Dir   string    `json:"dir"`
			Nodes []devNode `json:"nodes"`
		}{dir, nodes})
	} else {
		err = a.howToConnect(nodes, d.dir != "", dir)
	}
	if err != nil {
		return err
	}
	return family.watch(ctx)
}

// directory returns the directory for the data, and a function that removes it at the end if it is temporary.
func (d devRing) directory() (dir string, remove func() error, err error) {
	if d.dir != "" {
		if err := os.MkdirAll(d.dir, 0o755); err != nil {
			return "", nil, fmt.Errorf("make the directory: %w", err)
		}
		return d.dir, func() error { return nil }, nil
	}
	temporary, err := tempdir.New("quord-dev-")
	if err != nil {
		return "", nil, fmt.Errorf("make a temporary directory: %w", err)
	}
	return temporary.Path, func() error {
		if err := temporary.Remove(); err != nil {
			return fmt.Errorf("remove the data: %w", err)
		}
		return nil
	}, nil
}

// creates reports whether the first node creates the cluster: only if no node has data. Otherwise a first node that has
// lost its directory joins the others.
func (d devRing) creates(nodes []devNode) (bool, error) {
	for _, n := range nodes {
		entries, err := os.ReadDir(n.Dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return false, fmt.Errorf("look into the data directory: %w", err)
		}
		if len(entries) > 0 {
			return false, nil
		}
	}
	return true, nil
}

// portsFree returns an error if another program uses one of the ports, before any node is started.
func portsFree(nodes []devNode) error {
	for _, n := range nodes {
		for _, addr := range []string{n.Addr, n.ClusterAddr, n.PeerAddr, n.HTTPAddr} {
			l, err := net.Listen("tcp", addr)
			if err != nil {
				return fmt.Errorf("%s cannot be used (another ring may be running; --port takes other ports): %w", addr, err)
			}
			_ = l.Close()
		}
	}
	return nil
}

// orFreePort returns addr, or another address on loopback if a program uses it. A ring is useful without the usual ports of its
// Sentinels, too.
func orFreePort(addr string) string {
	for _, a := range []string{addr, "127.0.0.1:0"} {
		if l, err := net.Listen("tcp", a); err == nil {
			_ = l.Close() // if the port stays in use, the node reports it
			return l.Addr().String()
		}
	}
	return addr // the node reports the error
}

// devEnviron returns the environment without the settings of nodes, which would be the same for all nodes and conflict.
func devEnviron(environ []string) []string {
	var kept []string
	for _, e := range environ {
		if !strings.HasPrefix(e, "QUORD_") {
			kept = append(kept, e)
		}
	}
	return kept
}

// awaitRing waits until all nodes are up and the ring is healthy. After devWarnAfter it reports the missing parts and
// returns, because the ring may already be usable.
func awaitRing(ctx context.Context, family *supervisor, nodes []devNode, p *progress) error {
	t := target{addr: nodes[0].Addr}
	c := t.dial(client.DialTimeout)
	defer c.Close()
	defer p.show("")
	patience := time.NewTimer(devWarnAfter)
	defer patience.Stop()
	poll := time.NewTicker(devPoll)
	defer poll.Stop()
	for {
		var s admin.Status
		err := c.Ask(ctx, &s, "QUORD.STATUS")
		if err == nil && s.Healthy && s.Nodes.Up >= len(nodes) {
			return nil
		}
		waiting := fmt.Sprintf("%d of %s up; tablets: %s", s.Nodes.Up, plural(len(nodes), "node"), tabletCounts(s.Tablets))
		if err != nil {
			waiting = "the first node to answer"
		}
		p.show("waiting for the ring: " + waiting)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case gone := <-family.ended:
			return fmt.Errorf("%s ended while the ring was starting: %s (its last words stand above)", gone.name, gone.exitReason())
		case <-patience.C:
			fmt.Fprintf(p, "quord: the ring is not healthy after %s: %s\n", devWarnAfter, waiting)
			return nil
		case <-poll.C:
		}
	}
}

func (a *app) howToConnect(nodes []devNode, keep bool, dir string) error {
	fmt.Fprintf(a.out, "A ring of %s is up; any of them serves every key.\n\n", plural(len(nodes), "node"))
	rows := [][]string{{"NODE", "REDIS", "REDIS CLUSTER", "METRICS", "PID", "DATA"}}
	for i, n := range nodes {
		rows = append(rows, []string{strconv.Itoa(i + 1), n.Addr, n.ClusterAddr, "http://" + n.HTTPAddr + "/metrics", strconv.Itoa(n.PID), n.Dir})
	}
	if err := table(a.out, rows); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(nodes[0].Addr)
	_, last, _ := net.SplitHostPort(nodes[len(nodes)-1].Addr)
	_, sentinel, _ := net.SplitHostPort(nodes[0].SentinelAddr)
	fate := "is removed at the end"
	if keep {
		fate = "is kept; `quord dev --dir " + dir + "` goes on with it"
	}
	_, err := fmt.Fprintf(a.out, "\n"+
		"  redis-cli -p %[1]s set greeting hello\n"+
		"  redis-cli -p %[2]s get greeting\n"+
		"  redis-cli -p %[5]s sentinel get-master-addr-by-name mymaster\n"+
		"  quord ring --addr %[3]s\n"+
		"  quord lookup greeting --trace --addr %[3]s\n\n"+
		"The console is at http://%[6]s/\n"+
		"The data %[4]s. Ctrl-C stops the ring.\n", port, last, nodes[0].Addr, fate, sentinel, nodes[0].HTTPAddr)
	return err
}

// prefixer copies the output of a child line by line, with a prefix.
type prefixer struct {
	to     io.Writer // shared by all children; each Write is one line
	prefix string
	line   []byte
}

// maxLine is the maximum length of a line. Longer lines are split.
const maxLine = 64 << 10

// Write never returns an error, because a child must not stop if its log cannot be written.
func (p *prefixer) Write(b []byte) (int, error) {
	for _, c := range b {
		p.line = append(p.line, c)
		if c == '\n' || len(p.line) == maxLine {
			p.flush()
		}
	}
	return len(b), nil
}

func (p *prefixer) flush() {
	if len(p.line) == 0 {
		return
	}
	if p.line[len(p.line)-1] != '\n' {
		p.line = append(p.line, '\n')
	}
	_, _ = p.to.Write(append([]byte(p.prefix), p.line...))
	p.line = p.line[:0]
}

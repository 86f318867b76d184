package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/child"
)

// The intervals for polling a page and a status. A status costs a process.
const (
	pollEvery   = 50 * time.Millisecond
	statusEvery = 250 * time.Millisecond
)

// Node is one `quord serve`. Its directory and addresses outlive its processes.
type Node struct {
	Name        string
	Dir         string // data directory
	Log         string // the output of all its processes
	Addr        string // Redis protocol
	PeerAddr    string // the address that it advertises to its peers; see Cluster.Advertised
	HTTPAddr    string
	ClusterAddr string // for cluster-aware clients
	// SentinelAddr and FailoverAddr are set with Config.Sentinel.
	SentinelAddr, FailoverAddr string
	Env                        []string // additional environment variables
	// SyncDelay is added to each sync from the node's next start on; see WithSlowSyncs.
	SyncDelay time.Duration

	listen string // the address at which it listens for peers; "" means PeerAddr
	binary string
	group  string // the directory of its control group, or ""
	flags  []string
	run    *process
	starts atomic.Int32
	pid    atomic.Int64 // of the latest process
}

// process is one process of a Node.
type process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when the process has ended and its output is in the log
	err  error         // valid after done: the result of exec.Cmd.Wait
}

// Args returns the arguments of the node's process.
func (n *Node) Args() []string {
	args := []string{
		"serve", "--dir", n.Dir, "--addr", n.Addr, "--peer-addr", cmp.Or(n.listen, n.PeerAddr), "--http-addr", n.HTTPAddr,
		"--log-format", "json",
	}
	if filepath.Base(n.binary) != releaseName(Format0) { // that release has no such address
		args = append(args, "--cluster-addr", n.ClusterAddr)
	}
	return append(args, n.flags...)
}

// Start starts the node's process and returns at once; WaitReady waits until it serves.
func (n *Node) Start() error {
	if n.Running() {
		return fmt.Errorf("%s runs already", n.Name)
	}
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	fmt.Fprintf(log, "--- start %d: %s %s\n", n.starts.Add(1), n.binary, strings.Join(n.Args(), " "))
	command := n.inGroup(append(WithSlowSyncs(n.SyncDelay, n.binary), n.Args()...))
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(environ(), n.Env...), log, log
	cmd.SysProcAttr = child.GroupAttr()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	n.pid.Store(int64(cmd.Process.Pid))
	p := &process{cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = cmd.Wait()
	}()
	n.run = p
	return nil
}

// Running reports whether the node has a running process.
func (n *Node) Running() bool {
	if n.run == nil {
		return false
	}
	select {
	case <-n.run.done:
		return false
	default:
		return true
	}
}

// ExitCode returns the exit code of the node's last process; -1 if a signal ended it or none has ended.
func (n *Node) ExitCode() int {
	if n.run == nil || n.Running() {
		return -1
	}
	return n.run.cmd.ProcessState.ExitCode()
}

// PID returns the id of the node's process; 0 if none is running.
func (n *Node) PID() int {
	if !n.Running() {
		return 0
	}
	return n.run.cmd.Process.Pid
}

// LastPID returns the process id of the node's latest process, which may have ended; 0 if there was none. Unlike the other
// methods, it may be called from any goroutine.
func (n *Node) LastPID() int { return int(n.pid.Load()) }

// Kill ends the process with SIGKILL, like a power failure, and waits for its end.
func (n *Node) Kill() error {
	if !n.Running() {
		return fmt.Errorf("kill %s: it does not run", n.Name)
	}
	if err := n.signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-n.run.done
	return nil
}

// Pause suspends the process with SIGSTOP, like a long pause of a virtual machine.
func (n *Node) Pause() error {
	pid := n.PID()
	if err := n.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return awaitStopped(pid)
}

// Resume continues a paused process with SIGCONT.
func (n *Node) Resume() error { return n.signal(syscall.SIGCONT) }

// Terminate sends SIGTERM and waits for the end of the process. An exit code other than 0 is an error.
func (n *Node) Terminate(ctx context.Context) error {
	if err := n.signal(syscall.SIGTERM); err != nil {
		return err
	}
	code, err := n.WaitExit(ctx)
	if err != nil {
		return err
	}
	if code != 0 {
		return fmt.Errorf("%s ended with exit code %d after SIGTERM\n%s", n.Name, code, n.Tail(20))
	}
	return nil
}

// WaitExit waits for the end of the process and returns its exit code; -1 if a signal ended it.
func (n *Node) WaitExit(ctx context.Context) (int, error) {
	if n.run == nil {
		return 0, fmt.Errorf("%s was never started", n.Name)
	}
	select {
	case <-n.run.done:
		return n.run.cmd.ProcessState.ExitCode(), nil
	case <-ctx.Done():
		return 0, fmt.Errorf("%s has not ended: %w\n%s", n.Name, context.Cause(ctx), n.Tail(20))
	}
}

func (n *Node) signal(s syscall.Signal) error {
	if !n.Running() {
		return fmt.Errorf("signal %s: it does not run", n.Name)
	}
	if err := n.run.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("signal %s: %w", n.Name, err)
	}
	return nil
}

// WaitReady waits until /readyz answers 200. It fails as soon as the process ends.
func (n *Node) WaitReady(ctx context.Context) error {
	why := "no answer yet"
	for {
		body, code, err := n.HTTP(ctx, "/readyz")
		switch {
		case err == nil && code == http.StatusOK:
			return nil
		case err == nil:
			why = strings.TrimSpace(string(body))
		}
		if err := n.pause(ctx, pollEvery); err != nil {
			return fmt.Errorf("%s is not ready (%s): %w\n%s", n.Name, why, err, n.Tail(20))
		}
	}
}

// pause waits for d. It returns an error if the process or ctx ends first.
func (n *Node) pause(ctx context.Context, d time.Duration) error {
	if n.run == nil {
		return errors.New("it was never started")
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-n.run.done:
		return fmt.Errorf("its process has ended with exit code %d", n.run.cmd.ProcessState.ExitCode())
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// HTTP fetches one of the node's pages.
func (n *Node) HTTP(ctx context.Context, path string) (body []byte, code int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTPAddr+path, nil)
	if err != nil {
		return nil, 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, 0, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	return body, resp.StatusCode, err
}

// Tail returns the last lines of the node's log.
func (n *Node) Tail(lines int) string {
	b, err := os.ReadFile(n.Log)
	if err != nil {
		return err.Error()
	}
	all := bytes.Split(bytes.TrimRight(b, "\n"), []byte("\n"))
	if len(all) > lines {
		all = all[len(all)-lines:]
	}
	return fmt.Sprintf("the last lines of %s:\n  %s", n.Log, bytes.Join(all, []byte("\n  ")))
}

// brokenPattern matches log lines that are always a bug, whatever a test does to its node.
var brokenPattern = regexp.MustCompile(`(?m)^(panic:|fatal error:|WARNING: DATA RACE|goroutine \d+ \[|.*the replicas? differs?[, ]).*$`)

// Broken returns the first line of the node's log that matches brokenPattern; "" if there is none.
func (n *Node) Broken() string {
	log, err := os.ReadFile(n.Log)
	if err != nil {
		return "" // the node was never started
	}
	return string(brokenPattern.Find(log))
}

// CPU returns the processor time that the node's process has used.
func (n *Node) CPU() (time.Duration, error) {
	pid := n.PID()
	if pid == 0 {
		return 0, fmt.Errorf("%s does not run", n.Name)
	}
	return ProcessCPU(pid)
}

// TotalCPU returns the processor time that the processes of the nodes have used together.
func TotalCPU(nodes []*Node) (sum time.Duration, _ error) {
	for _, n := range nodes {
		cpu, err := n.CPU()
		if err != nil {
			return 0, err
		}
		sum += cpu
	}
	return sum, nil
}

// Memory returns the memory of the node's process that is in RAM, in bytes.
func (n *Node) Memory() (int64, error) {
	kb, err := ProcessField(filepath.Join("/proc", strconv.Itoa(n.PID()), "status"), "VmRSS:")
	return kb << 10, err
}

// ProcessField reads a number from a status file in /proc.
func ProcessField(path, name string) (int64, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == name {
			return strconv.ParseInt(f[1], 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, name)
}

// ProcessCPU returns the processor time that a process and its threads have used (proc(5): utime and stime, in
// hundredths of a second).
func ProcessCPU(pid int) (time.Duration, error) {
	b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return 0, err
	}
	// The second field is the name in parentheses, which may contain spaces, so the fields are counted after it.
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	if len(fields) < 13 {
		return 0, fmt.Errorf("process %d: cannot read its stat", pid)
	}
	var ticks int64
	for _, field := range fields[11:13] {
		v, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("process %d: %w", pid, err)
		}
		ticks += v
	}
	return time.Duration(ticks) * 10 * time.Millisecond, nil
}

// Join makes the node join the members at peers, instead of creating a cluster, when it next starts with an empty
// directory.
func (n *Node) Join(peers ...string) {
	var flags []string
	for i := 0; i < len(n.flags); i++ {
		switch n.flags[i] {
		case "--init":
		case "--join":
			i++
		default:
			flags = append(flags, n.flags[i])
		}
	}
	n.flags = append(flags, "--join", strings.Join(peers, ","))
}

// Clone copies the data directory of a stopped node and returns a node that uses the copy at new addresses, like the
// clone of a virtual machine.
func (n *Node) Clone(name string) (*Node, error) {
	if n.Running() {
		return nil, fmt.Errorf("clone %s: it runs", n.Name)
	}
	c := &Node{Name: name, Dir: n.Dir + "-" + name, Log: n.Log + "-" + name, binary: n.binary, flags: slices.Clone(n.flags)}
	for _, addr := range []*string{&c.Addr, &c.PeerAddr, &c.HTTPAddr, &c.ClusterAddr} {
		free, err := freeport.Addr()
		if err != nil {
			return nil, err
		}
		*addr = free
	}
	return c, os.CopyFS(c.Dir, os.DirFS(n.Dir))
}

// Joining returns a node with the same directory, log and addresses that joins the members at peers instead of creating
// a cluster.
func (n *Node) Joining(peers ...string) *Node {
	return &Node{
		Name: n.Name, Dir: n.Dir, Log: n.Log, Addr: n.Addr, PeerAddr: n.PeerAddr, HTTPAddr: n.HTTPAddr, ClusterAddr: n.ClusterAddr, binary: n.binary,
		flags: []string{"--join", strings.Join(peers, ",")},
	}
}

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// The interpreters that tools/conda.sh installs. The two libraries need different versions of redis-py.
const (
	pythonOfRedisVL = "../../bin/tools/redisvl/bin/python"
	pythonOfRedisOM = "../../bin/tools/redis-om/bin/python"
)

// searchProgram is a program in the directory programs that uses search.
type searchProgram struct{ interpreter, file string }

var searchLibraries = []searchProgram{
	{"node", "search/om.js"},
	{"node", "search/langchain.js"},
	{"node", "search/langgraph.js"},
	{pythonOfRedisOM, "search/om.py"},
	{pythonOfRedisVL, "search/vl.py"},
}

// Redis OM, LangChain, LangGraph and RedisVL work on a single node as it starts without flags.
func TestSearchLibrariesOnOneNode(t *testing.T) {
	t.Parallel()
	installSearchPrograms(t)
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
	runs := startLibraries(within(t, 2*time.Minute, "running the libraries"), t, c.Nodes[0])
	runs.awaitRounds(2)
	runs.finish()
}

// The libraries get no error and miss no acknowledged write while a leader is killed, and while it returns with empty indexes.
func TestSearchLibrariesWhileALeaderIsKilled(t *testing.T) {
	t.Parallel()
	installSearchPrograms(t)
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16})
	ctx := within(t, 4*time.Minute, "running the libraries")
	leader, other, err := c.Leader(ctx, keyOfFirstTablet)
	must(t, err)
	runs := startLibraries(ctx, t, other)
	runs.awaitRounds(1)
	runs.outlive(leader)
	runs.finish()
}

// keyOfFirstTablet has slot 0. The leader of that slot coordinates transactions, and decides about the definitions of indexes.
const keyOfFirstTablet = "{06S}"

// installSearchPrograms installs the npm packages of the libraries. They bring node-redis 4, so they have their own directory.
func installSearchPrograms(t *testing.T) {
	t.Helper()
	installPackages(within(t, 3*time.Minute, "installing the programs"), t, "programs/search")
}

// skipIfMissing skips the test if the program's interpreter is not installed.
func (p searchProgram) skipIfMissing(t *testing.T) {
	t.Helper()
	if p.missing() {
		t.Skipf("%s is not installed: `make search-libraries` installs it, or says why it cannot", p.interpreter)
	}
}

func (p searchProgram) missing() bool {
	_, err := exec.LookPath(p.interpreter)
	return errors.Is(err, fs.ErrNotExist)
}

// command returns the program's command for a node. Its environment has no keys or addresses of services, and turns tracing off.
func (p searchProgram) command(ctx context.Context, n *cluster.Node) *exec.Cmd {
	cmd := exec.CommandContext(ctx, p.interpreter, filepath.Join("programs", p.file), n.Addr)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LANGSMITH_TRACING=false", "PYTHONDONTWRITEBYTECODE=1", "PYTHONWARNINGS=ignore", "NODE_NO_WARNINGS=1"}
	return cmd
}

// searchRuns are running programs. Each writes, searches and compares in rounds, and prints a line after each, until its input ends.
type searchRuns struct {
	t       *testing.T
	ctx     context.Context
	running []*searchRun
}

type searchRun struct {
	searchProgram
	input  io.Closer
	rounds atomic.Int64
	ended  chan struct{}
	// These may be read after the end.
	err        error
	complaints bytes.Buffer
}

// startLibraries starts the programs, as clients of one node. A skipped subtest reports each that is not installed.
func startLibraries(ctx context.Context, t *testing.T, n *cluster.Node) *searchRuns {
	t.Helper()
	all := &searchRuns{t: t, ctx: ctx}
	for _, p := range searchLibraries {
		if p.missing() {
			t.Run(p.file, p.skipIfMissing)
			continue
		}
		l, cmd := &searchRun{searchProgram: p, ended: make(chan struct{})}, p.command(ctx, n)
		cmd.Stderr = &l.complaints
		output, err := cmd.StdoutPipe()
		must(t, err)
		l.input, err = cmd.StdinPipe()
		must(t, err)
		must(t, cmd.Start())
		go func() {
			defer close(l.ended)
			for lines := bufio.NewScanner(output); lines.Scan(); {
				l.rounds.Add(1)
			}
			l.err = cmd.Wait()
		}()
		t.Cleanup(func() { <-l.ended }) // the end of the test's context kills it
		all.running = append(all.running, l)
	}
	return all
}

// awaitRounds waits until each program has ended n more rounds, or has failed.
func (all *searchRuns) awaitRounds(n int64) {
	all.t.Helper()
	wanted := map[*searchRun]int64{}
	for _, l := range all.running {
		wanted[l] = l.rounds.Load() + n
	}
	for l, rounds := range wanted {
		until(all.ctx, all.t, func() bool {
			select {
			case <-l.ended:
				return true
			default:
				return l.rounds.Load() >= rounds
			}
		}, func() string { return l.file + " does not end its round" })
	}
}

// outlive kills a node in the middle of a round, and starts it again after the next one.
func (all *searchRuns) outlive(n *cluster.Node) {
	all.t.Helper()
	must(all.t, n.Kill())
	all.awaitRounds(2)
	must(all.t, n.Start())
	must(all.t, n.WaitReady(all.ctx))
	until(all.ctx, all.t, func() bool {
		leads, err := n.Metric(all.ctx, "quord_tablets_led")
		return err == nil && leads > 0
	}, func() string { return n.Name + " leads nothing again" })
	all.awaitRounds(2)
}

// finish lets the programs do their last checks. Some libraries only print the errors that they get, so any such output fails the test.
func (all *searchRuns) finish() {
	all.t.Helper()
	for _, l := range all.running {
		_ = l.input.Close() // the program may have ended
	}
	for _, l := range all.running {
		if <-l.ended; l.err != nil || l.complaints.Len() > 0 {
			all.t.Errorf("%s: %v\n%s", l.file, l.err, &l.complaints)
		}
		all.t.Logf("%s has done %d rounds", l.file, l.rounds.Load())
	}
}

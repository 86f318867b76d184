package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// unitRestarts reports whether the unit for systemd restarts a node that has ended with an exit code; -1 is SIGABRT.
func unitRestarts(t *testing.T, code int) bool {
	t.Helper()
	root, err := cluster.Root()
	must(t, err)
	unit, err := os.ReadFile(filepath.Join(root, "deploy/systemd/quord.service"))
	must(t, err)
	excluded := regexp.MustCompile(`(?m)^RestartPreventExitStatus=(.*)$`).FindSubmatch(unit)
	if !strings.Contains(string(unit), "\nRestart=on-failure\n") || !strings.Contains(string(unit), " --stay-down\n") || excluded == nil {
		t.Fatal("the unit has other rules for restarts than this test knows")
	}
	return code != 0 && !slices.Contains(strings.Fields(string(excluded[1])), strconv.Itoa(code))
}

// staysDown waits for the end of a node. Its last line must have a word, and the unit must not restart it.
func staysDown(t *testing.T, n *cluster.Node, word string) {
	t.Helper()
	code, err := n.WaitExit(within(t, time.Minute, "the end of "+n.Name))
	must(t, err)
	if unitRestarts(t, code) || !strings.Contains(n.Tail(1), word) {
		t.Errorf("%s ends with exit code %d; want %q, and no restart: %s", n.Name, code, word, n.Tail(3))
	}
}

// Under systemd a node survives SIGHUP, returns after a crash, and stays down after it has left.
func TestOnlyACrashIsFollowedByARestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 2, Tablets: 1, Replicas: 1})
	ctx, n := within(t, 2*time.Minute, "the test"), c.Nodes[1]

	must(t, syscall.Kill(n.PID(), syscall.SIGHUP))
	until(ctx, t, func() bool { return strings.Contains(logged(n), "SIGHUP has no effect") }, func() string { return n.Tail(5) })
	must(t, client(t, n).Set(ctx, "k", "v", 0).Err())

	// The runtime ends the process for this signal as it does for a panic.
	must(t, syscall.Kill(n.PID(), syscall.SIGSEGV))
	code, err := n.WaitExit(ctx)
	must(t, err)
	if !unitRestarts(t, code) || !strings.Contains(logged(n), "\ngoroutine ") {
		t.Errorf("a crash ends with exit code %d; want a stack trace and a restart: %s", code, n.Tail(3))
	}
	must(t, os.Remove(n.Log)) // a stack trace would fail the test at its end
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	healthy(t, c, n, 2, time.Minute)

	verb(t, c, n, 0, "leave")
	staysDown(t, n, "")
	must(t, n.Start())
	if code, err := n.WaitExit(ctx); code != 1 {
		t.Errorf("without --stay-down, the exit code is %d, and scripts expect 1: %v", code, err)
	}
	n.Env = append(n.Env, "QUORD_STAY_DOWN=true")
	must(t, n.Start()) // as after a reboot
	staysDown(t, n, "with a new data directory")
}

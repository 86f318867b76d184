package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket/mocks3"
	"github.com/quorddb/quord/test/cluster"
)

// An archive in S3 storage outlasts renewed credentials and a crash, and its standby lists at most once a second. With expired credentials
// both commands end, so that a supervisor restarts them.
func TestAnArchiveUnderASupervisor(t *testing.T) {
	t.Parallel()
	n, other := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1, Tablets: 1}).Nodes[0]
	ctx, storage, file := within(t, 4*time.Minute, "the archive"), mocks3.Start(t), filepath.Join(t.TempDir(), "credentials")
	start := func(verb, addr string, credentials ...string) *following {
		env := []string{"AWS_ENDPOINT_URL_S3=", "AWS_PROFILE=", "AWS_SESSION_TOKEN=fixed"}
		for name, value := range storage.Variables() {
			env = append(env, name+"="+value)
		}
		return startFollowingWith(ctx, t, append(env, credentials...), verb, mocks3.Place, "--addr", addr)
	}
	renew := func(token string) {
		must(t, os.WriteFile(file, []byte("[default]\naws_access_key_id=id\naws_secret_access_key=secret\naws_session_token="+token), 0o600))
	}
	expire := func(token string) {
		storage.Refuse(func(r mocks3.Request) string { return map[string]string{token: "ExpiredToken"}[r.Token] })
	}
	expect(ctx, t, n, 0, "", "set", "history", "1h")
	renew("first")
	follower := start("backup", n.Addr, "AWS_ACCESS_KEY_ID=", "AWS_SHARED_CREDENTIALS_FILE="+file)
	follower.await(ctx, " as of ", 1)
	standby, source, target := start("restore", other.Addr), client(t, n), client(t, other)
	arrives := func(key string) {
		must(t, source.Set(ctx, key, "v", 0).Err())
		until(ctx, t, func() bool { return target.Exists(ctx, key).Val() == 1 }, func() string { return follower.output() + standby.output() })
	}
	must(t, source.Set(ctx, "first", "v", 0).Err())
	until(ctx, t, func() bool {
		if strings.Contains(standby.output(), "has no archive of changes") { // its first file follows the backup
			standby.kill()
			standby = start("restore", other.Addr)
		}
		return target.Exists(ctx, "first").Val() == 1
	}, func() string { return follower.output() + standby.output() })
	arrives("after the copy")

	since, listings := time.Now(), 0
	storage.TakeRequests()
	expire("first")
	renew("second")
	arrives("with new credentials")
	for _, r := range storage.TakeRequests() {
		if r.Method == "LIST" && r.Token == "fixed" {
			listings++
		}
	}
	if took := time.Since(since); listings > 1+int(took/time.Second) {
		t.Errorf("the standby has made %d listings in %v", listings, took)
	}

	must(t, follower.Process.Signal(syscall.SIGSEGV)) // the runtime ends the process as it does for a panic
	if err := follower.Wait(); follower.ProcessState.ExitCode() != -1 {
		t.Errorf("a crash ends with %v, want SIGABRT: the unit does not restart after exit code 2", err)
	}
	follower = start("backup", n.Addr)
	arrives("after the crash")

	expire("fixed")
	must(t, source.Set(ctx, "last", "v", 0).Err())
	for _, f := range []*following{follower, standby} {
		if err := f.Wait(); f.ProcessState.ExitCode() != 1 || !strings.Contains(f.output(), "no longer accepts the credentials") {
			t.Errorf("with expired credentials, %v ends with %v: %s", f.Args, err, f.output())
		}
	}
}

// systemd takes an end by SIGHUP for a clean one. So each unit must restart always or after that signal, run a node, which
// ignores it, or be a oneshot, which fails.
func TestEveryUnitOutlastsSIGHUP(t *testing.T) {
	root, err := cluster.Root()
	must(t, err)
	units, err := filepath.Glob(filepath.Join(root, "deploy/systemd/*.service"))
	if len(units) == 0 {
		t.Fatalf("there are no units: %v", err)
	}
	for _, name := range units {
		unit, err := os.ReadFile(name)
		must(t, err)
		has := func(text string) bool { return strings.Contains(string(unit), text) }
		outlasts := has("\nRestart=always\n") || has("\nRestartForceExitStatus=SIGHUP ") ||
			has("\nRestart=on-failure\n") && (has("/quord serve ") || has("\nType=oneshot\n"))
		if !outlasts {
			t.Errorf("%s stays down after SIGHUP", name)
		}
	}
}

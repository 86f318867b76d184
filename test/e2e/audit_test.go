package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

func TestTheAuditLogSurvivesKillsAndRotation(t *testing.T) {
	c, dir := idleCluster(t, cluster.Config{Nodes: 2, Tablets: 4}), t.TempDir()
	first, second, file := c.Nodes[0], c.Nodes[1], filepath.Join(dir, "audit.log")
	first.Env, second.Env = []string{"QUORD_AUDIT=" + file, "QUORD_AUDIT_WRITES=app"}, []string{"QUORD_AUDIT=-"}
	ctx := within(t, 5*time.Minute, "the test")
	must(t, c.StartAll(ctx))
	quord := func(wantCode int, want string, args ...string) {
		t.Helper()
		out, errs, code, err := cluster.Run(ctx, args...)
		if err != nil || code != wantCode || !strings.Contains(string(out)+string(errs), want) {
			t.Fatalf("quord %q: %v, exit code %d: %s%s", args, err, code, out, errs)
		}
	}
	id, err := c.ID(ctx, first, first)
	must(t, err)
	must(t, client(t, first).Do(ctx, "ACL", "SETUSER", "app", "on", ">secret", "~a*", "+@all").Err())
	must(t, clientAs(t, first, "app", "secret").MSet(ctx, "a\n\"1", "secret", "a2", "secret").Err())
	until(ctx, t, func() bool { // the node signs by itself
		log, _ := os.ReadFile(file)
		_, _, code, _ := cluster.Run(ctx, "verify-audit", file, "--node", id)
		return code == 0 && bytes.Contains(log, []byte("mset"))
	}, func() string { return "the log of a running node does not verify" })
	must(t, os.Rename(file, file+".1"))
	quord(1, "NOPERM", "get", "b", "--addr", first.Addr, "--user", "app", "--password", "secret")
	quord(0, "", "backup", filepath.Join(dir, "backups"), "--addr", first.Addr)
	must(t, client(t, first).FlushAll(ctx).Err())
	must(t, first.Kill())
	must(t, first.Start())
	must(t, first.WaitReady(ctx))
	must(t, second.Terminate(ctx))
	must(t, first.Terminate(ctx))

	quord(0, "from serial 1", "verify-audit", file, file+".1", "--node", id)
	quord(1, "which --node does not name", "verify-audit", file, "--node", strings.Repeat("1", len(id)))
	older, err := os.ReadFile(file + ".1")
	must(t, err)
	newer, err := os.ReadFile(file)
	must(t, err)
	log := string(older) + string(newer)
	for _, want := range []string{
		`"outcome":"JOINED"`, `"command":"mset","keys":["a\n\"1","a2"],"outcome":"OK"`, `"command":"get","keys":["b"],"outcome":"NOPERM"`,
		`"command":"quord.backup","args":["CUT"`, `"command":"flushall","outcome":"BEGUN"`, `"event":"stop"`,
	} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %s:\n%s", want, log)
		}
	}
	if strings.Contains(log, "secret") {
		t.Errorf("the log has a secret:\n%s", log)
	}
	must(t, os.WriteFile(file+".1", bytes.Replace(older, []byte(`"a2"`), []byte(`"a3"`), 1), 0o600))
	quord(1, "was changed", "verify-audit", file, file+".1")

	output, err := os.ReadFile(second.Log) // with the node's other messages
	must(t, err)
	var lines []byte
	for line := range bytes.Lines(output) {
		if bytes.HasPrefix(line, []byte(`{"serial":`)) {
			lines = append(lines, line...)
		}
	}
	must(t, os.WriteFile(file, lines, 0o600))
	quord(0, "from serial 1", "verify-audit", file)
}

package upgrade

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// Keys of the recorded cluster of format 2.
const (
	// ackedKey holds the number of acknowledged transactions on the twins. One more was under way.
	ackedKey = "cart:acked"
	// signedKey is in a ledger, and its latest version is signedValue.
	signedKey, signedValue = "invoice:7", "900 EUR"
)

// gainsOfFormat2 checks the stored things that format 1 lacks, and returns lines about them. Those that begin with "cluster: " are in
// no backup.
func gainsOfFormat2(t *testing.T, c *cluster.Cluster, n *cluster.Node) (lines []string) {
	t.Helper()
	r := reader{t, step(t, "reading users, ledgers and hints"), connect(t, n, 0), "(none)"}
	acked, err := r.c.Get(r.ctx, ackedKey).Int()
	must(t, err)
	(&twins{acked: acked, failed: 1}).verify(t, n)

	lines = append(lines, got(r, r.c.ACLList(r.ctx))...)
	conn := r.c.Conn()
	defer func() { must(t, conn.Close()) }()
	for _, command := range [][]any{{"auth", "reader", "wrong"}, {"auth", "reader", "secret"}, {"get", "a"}, {"get", "session:1"}, {"set", "a", 2}, {"auth", "default", "any"}} {
		reply, err := conn.Do(r.ctx, command...).Result()
		if err != nil {
			reply, _, _ = strings.Cut(err.Error(), " ")
		}
		lines = append(lines, fmt.Sprint(command, " answers ", reply))
	}

	history := got(r, r.c.Do(r.ctx, "quord.history", signedKey, "withvalues")).([]any)
	lines = append(lines, fmt.Sprintf("ledger: %d parts, %.8x", len(history), sha256.Sum256(fmt.Appendf(nil, "%q", history))))
	file := func(content string) string {
		path := filepath.Join(t.TempDir(), "file")
		must(t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	_, problem, code, err := cluster.Run(r.ctx, "verify", file(quord(t, c, n, "receipt", signedKey)), file(signedValue), "--cluster", file(quord(t, c, n, "ledger", "trust")))
	if err != nil || code != 0 {
		t.Fatalf("the receipt of %s: exit code %d, %v\n%s", signedKey, code, err, problem)
	}

	var keyspaces struct {
		Keyspaces []struct{ Prefix, Writable string }
	}
	must(t, json.Unmarshal([]byte(quord(t, c, n, "keyspace", "list", "--json")), &keyspaces))
	lines = append(lines, fmt.Sprint("writable: ", keyspaces.Keyspaces))

	var rejected struct{ Hints []admin.RejectedHint }
	must(t, json.Unmarshal([]byte(quord(t, c, n, "hints", "list", "--json")), &rejected))
	for _, h := range rejected.Hints {
		lines = append(lines, fmt.Sprintf("cluster: rejected %q, %s", h.Command, h.Reason))
	}
	return append(lines, fmt.Sprintf("cluster: authority %.8x", sha256.Sum256([]byte(quord(t, c, n, "ca")))))
}

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// The steps of doc/ledgers.md. A receipt verifies after all nodes are replaced, and a restore continues the ledger.
func TestLedgerAndReceipts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	ctx, dir, n := within(t, 5*time.Minute, "the ledger"), t.TempDir(), c.Nodes[0]
	file := func(name, content string) string {
		path := filepath.Join(dir, name)
		must(t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	bob, bill, forged := filepath.Join(dir, "bob"), file("bill.pdf", "100 EUR"), file("forged.pdf", "900 EUR")
	expect(ctx, t, nil, 0, "writer", "ledger", "keygen", bob)
	expect(ctx, t, nil, 1, "exists", "ledger", "keygen", bob)
	expect(ctx, t, n, 1, "belongs to no ledger", "sign", "invoice:7", bill, "--key", bob+".key")
	expect(ctx, t, n, 0, "", "put", "taken:1", "v")
	expect(ctx, t, n, 1, "needs an empty prefix", "ledger", "add", "taken:")
	expect(ctx, t, n, 0, "is the ledger", "ledger", "add", "invoice:")
	expect(ctx, t, n, 1, "within the ledger", "ledger", "add", "inv")
	expect(ctx, t, n, 1, "is a ledger", "keyspace", "delete", "invoice:")
	expect(ctx, t, n, 1, "not allowed", "sign", "invoice:7", bill, "--key", bob+".key")
	expect(ctx, t, n, 1, "PUBLIC KEY", "ledger", "allow", "invoice:", bob+".key")
	expect(ctx, t, n, 0, "from now on", "ledger", "allow", "invoice:", bob+".pub")
	expect(ctx, t, c.Nodes[1], 0, "leaf 1", "sign", "invoice:7", bill, "--key", bob+".key")
	first := file("first.json", expect(ctx, t, c.Nodes[2], 0, "signatures", "receipt", "invoice:7"))
	trust := file("cluster.pub", expect(ctx, t, n, 0, "signatures 2", "ledger", "trust"))
	expect(ctx, t, nil, 0, "valid", "verify", first, bill, "--cluster", trust)
	expect(ctx, t, nil, 1, "not the file of the receipt", "verify", first, forged, "--cluster", trust)
	expect(ctx, t, n, 0, "", "backup", filepath.Join(dir, "backups"))
	expect(ctx, t, n, 0, "leaf 2", "sign", "invoice:7", forged, "--key", bob+".key")
	expect(ctx, t, n, 0, "900 EUR", "get", "invoice:7")
	expect(ctx, t, n, 0, "100 EUR", "history", "invoice:7", "--value", "1")
	if lines := strings.Count(expect(ctx, t, n, 0, "SHA-256", "history", "invoice:7"), "\n"); lines != 3 {
		t.Errorf("the history has %d lines, want a head and two versions", lines)
	}

	for _, old := range c.Nodes[:3] {
		fresh, err := c.Grow()
		must(t, err)
		must(t, fresh.WaitReady(ctx))
		expect(ctx, t, fresh, 0, "", "status", "--wait", "healthy")
		expect(ctx, t, old, 0, "", "leave")
		_, err = old.WaitExit(ctx)
		must(t, err)
		n = fresh
	}
	later := file("later.pub", expect(ctx, t, n, 0, "signatures 2", "ledger", "trust"))
	expect(ctx, t, nil, 0, "valid", "verify", first, bill, "--cluster", later)
	must(t, c.Nodes[3].Kill())
	second := file("second.json", expect(ctx, t, n, 0, "since", "receipt", "invoice:7", "--against", first))
	expect(ctx, t, nil, 0, "by 2 nodes", "verify", second, forged, "--cluster", later, "--against", first)
	expect(ctx, t, nil, 1, "0 nodes of the cluster's file", "verify", second, forged, "--cluster", trust)
	expect(ctx, t, n, 0, "", "restore", filepath.Join(dir, "backups"), "--replace")
	expect(ctx, t, n, 0, "900 EUR", "get", "invoice:7")

	other := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1}).Nodes[0]
	expect(ctx, t, other, 0, "", "restore", filepath.Join(dir, "backups"))
	restored := file("restored.pub", expect(ctx, t, other, 0, "signatures 1", "ledger", "trust"))
	third := file("third.json", expect(ctx, t, other, 0, "", "receipt", "invoice:7", "--against", first))
	expect(ctx, t, nil, 0, "valid", "verify", third, bill, "--cluster", restored)
	expect(ctx, t, other, 1, "leaves were lost", "receipt", "invoice:7", "--against", second)
	expect(ctx, t, other, 0, `"leaves"`, "ledger", "list", "--json")
}

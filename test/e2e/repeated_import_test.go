package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A script that runs an import again after programs have begun to write must not undo their writes.
func TestARepeatedImportNeedsReplace(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the imports")
	from.do(ctx, t, "SET a old")
	jsonl, rdb := filepath.Join(t.TempDir(), "keys"), filepath.Join(t.TempDir(), "dump")
	expect(ctx, t, from.Node, 0, "", "export", jsonl)
	expect(ctx, t, from.Node, 0, "", "export", rdb, "--format", "rdb")
	for _, verb := range [][]string{{"import", jsonl}, {"import", rdb}, {"import", "--from", from.Addr}, {"import", "--from", from.Addr}} {
		to.do(ctx, t, "FLUSHDB") // the set of the copied keys stays
		expect(ctx, t, to.Node, 0, "imported 1 key", verb...)
		to.do(ctx, t, "SET a new")
		expect(ctx, t, to.Node, 1, "needs --replace", verb...)
		expect(ctx, t, to.Node, 0, "needs --replace", append(verb, "--dry-run")...)
		to.wantAt(ctx, t, "a", "new")
		expect(ctx, t, to.Node, 0, "imported 1 key", append(verb, "--replace")...)
		to.wantAt(ctx, t, "a", "old")
	}

	// Only the chosen database counts. A follower that is killed after its first copy may have been left for the cluster.
	expect(ctx, t, to.Node, 0, "imported 1 key", "import", jsonl, "--db", "3")
	expect(ctx, t, to.Node, 1, "has keys in database 3", "import", jsonl, "--db", "3")
	follow := []string{"import", "--from", "redis://" + from.Addr + "/0", "--db", "4", "--addr", to.Addr}
	killed := startFollowing(ctx, t, follow...)
	killed.await(ctx, "changes are followed", 1)
	must(t, killed.Process.Kill())
	expect(ctx, t, nil, 1, "has keys in database 4", append(follow, "--follow")...)

	to.do(ctx, t, "ACL SETUSER blind on >secret ~* +@all -scan")
	expect(ctx, t, to.Node, 1, "needs --replace", "import", jsonl, "--db", "5", "--user", "blind", "--password", "secret")
	to.do(ctx, t, "ACL SETUSER unlisting on >secret ~* +@all -smembers") // it still removes its own mark
	unlisting := []string{"import", jsonl, "--db", "6", "--user", "unlisting", "--password", "secret"}
	expect(ctx, t, to.Node, 0, "imported 1 key", unlisting...)
	expect(ctx, t, to.Node, 1, "has keys in database 6", unlisting...)
	to.do(ctx, t, "ACL SETUSER adder on >secret ~* +@all -srem") // it could not remove the mark of a first copy
	adder := []string{"import", jsonl, "--db", "5", "--user", "adder", "--password", "secret"}
	expect(ctx, t, to.Node, 0, "imported 1 key", adder...)
	expect(ctx, t, to.Node, 1, "has keys in database 5", adder...)
}

// The same command continues a first copy that has failed halfway, but no other one does, and none after the end.
func TestAnUnfinishedFirstImportContinues(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the imports")
	fillBlobs(ctx, t, from.db, "blob:", 4)
	file := filepath.Join(t.TempDir(), "keys")
	expect(ctx, t, from.Node, 0, "", "export", file)
	verbs := [][]string{{"import", "--from", from.Addr}, {"import", file}}
	for i, verb := range verbs {
		to.do(ctx, t, "FLUSHALL", "CONFIG SET maxmemory 1mb")
		expect(ctx, t, to.Node, 1, "OOM", verb...)
		to.do(ctx, t, "CONFIG SET maxmemory 0")
		expect(ctx, t, to.Node, 1, "needs --replace", verbs[1-i]...)
		expect(ctx, t, to.Node, 0, "imported", verb...)
		awaitReply(ctx, t, to.db, 128, "DBSIZE")
		expect(ctx, t, to.Node, 1, "needs --replace", verb...)
	}

	// Another import has done the work, so programs may have begun to write.
	to.do(ctx, t, "FLUSHALL", "CONFIG SET maxmemory 1mb")
	expect(ctx, t, to.Node, 1, "OOM", verbs[0]...)
	to.do(ctx, t, "CONFIG SET maxmemory 0")
	expect(ctx, t, to.Node, 0, "imported", "import", file, "--replace")
	expect(ctx, t, to.Node, 1, "needs --replace", verbs[0]...)

	// An import that has stored nothing has not begun. One that has left out a key has ended.
	to.do(ctx, t, "FLUSHALL")
	must(t, os.WriteFile(file, []byte("damaged\n"), 0o600))
	expect(ctx, t, to.Node, 1, "line 1", "import", file)
	to.do(ctx, t, "SET a new")
	must(t, os.WriteFile(file, []byte(`{"key":"a","value":"old"}`+"\n"+`{"db":20,"key":"far","value":"v"}`), 0o600))
	expect(ctx, t, to.Node, 1, "needs --replace", "import", file)
	to.do(ctx, t, "FLUSHALL")
	expect(ctx, t, to.Node, 1, "1 key cannot be copied", "import", file)
	expect(ctx, t, to.Node, 1, "needs --replace", "import", file)
}

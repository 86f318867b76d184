package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// newIndexedSite returns a site with several tablets, two indexes, an alias and two documents.
func newIndexedSite(ctx context.Context, t *testing.T) site {
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4}).Nodes[0]
	s := site{n, client(t, n), t.TempDir()}
	s.do(ctx, t, "FT.CREATE users PREFIX 1 user: FILTER @age!=35 SCORE_FIELD s LANGUAGE_FIELD l SCHEMA name TAG",
		"FT.ALTER users SCHEMA ADD age NUMERIC", "FT.ALIASADD people users",
		"FT.CREATE notes PREFIX 1 note: SCHEMA text TEXT", "HSET user:1 name ada age 36", "HSET note:1 text hello")
	return s
}

func (s site) definitions(ctx context.Context, t *testing.T) string {
	t.Helper()
	reply, err := s.db.Do(ctx, "QUORD.INDEXES").Result()
	must(t, err)
	return fmt.Sprint(reply)
}

// hasIndexes checks the definitions of the site, and that a search by the alias finds the user.
func (s site) hasIndexes(ctx context.Context, t *testing.T, want string) {
	t.Helper()
	if got := s.definitions(ctx, t); got != want {
		t.Fatalf("the indexes are %s, want %s", got, want)
	}
	plain := redis.NewClient(&redis.Options{Addr: s.Addr, Protocol: 2})
	defer plain.Close()
	awaitReply(ctx, t, plain, "[1 user:1]", "FT.SEARCH", "people", "@age:[30 40]", "NOCONTENT")
}

// Programs find their indexes after a restore, at each moment of the archive, and at the standby.
func TestIndexesInBackupsAndAtAStandby(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the restores")
	from, standby, to := newIndexedSite(ctx, t), newSite(t), newSite(t)
	backed := from.definitions(ctx, t)
	from.archive(ctx, t)
	expect(ctx, t, nil, 0, "it defines 2 indexes", "verify-backup", from.dest)
	following := standby.follow(ctx, t, from)
	standby.hasIndexes(ctx, t, backed)

	to.do(ctx, t, "FT.CREATE notes SCHEMA other TAG")
	expect(ctx, t, to.Node, 1, "nothing was written", "restore", from.dest)
	expect(ctx, t, to.Node, 0, "restored 2 keys, 2 indexes", "restore", from.dest, "--replace")
	to.hasIndexes(ctx, t, backed)

	from.do(ctx, t, "FT.ALTER users SCHEMA ADD city TAG", "FT.ALIASUPDATE texts notes")
	altered := from.definitions(ctx, t)
	from.do(ctx, t, "FT.DROPINDEX notes DD")
	dropped := from.definitions(ctx, t)
	awaitReply(ctx, t, standby.db, dropped, "QUORD.INDEXES")
	from.do(ctx, t, "FLUSHALL")
	flush := awaitChange(ctx, t, from.dest, "--command", "flushall")
	awaitReply(ctx, t, standby.db, "[]", "QUORD.INDEXES")
	following.interrupt()

	for _, c := range []struct{ before, keys, want string }{
		{awaitChange(ctx, t, from.dest, "--command", "ft.alter", "--db", "0").Position, "2 keys", backed},
		{awaitChange(ctx, t, from.dest, "--command", "del").Position, "2 keys", altered},
		{flush.Position, "1 key", dropped},
	} {
		to.do(ctx, t, "FLUSHALL")
		expect(ctx, t, to.Node, 0, "restored "+c.keys, "restore", from.dest, "--at", c.before, "--db", "0")
		to.hasIndexes(ctx, t, c.want)
	}
	to.do(ctx, t, "FLUSHALL")
	expect(ctx, t, to.Node, 0, "restored 0 keys from", "restore", from.dest, "--at", "latest")
	expect(ctx, t, nil, 0, "the changes are intact", "verify-backup", from.dest)
}

// An export and an import carry the indexes, or name them.
func TestIndexesInExportsAndImports(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the imports")
	from, to := newIndexedSite(ctx, t), newSite(t)
	file, url := filepath.Join(t.TempDir(), "keys"), "redis://"+from.Addr
	expect(ctx, t, from.Node, 0, `the index "users" is omitted`, "export", file, "--format", "rdb")
	expect(ctx, t, from.Node, 0, "exported 2 keys and 2 indexes", "export", file)
	expect(ctx, t, to.Node, 0, "imported 2 keys; omitted 2 indexes", "import", file, "--db", "3")
	expect(ctx, t, to.Node, 0, "imported 2 keys\n", "import", file, "--no-indexes", "--replace")
	expect(ctx, t, to.Node, 0, "imported 2 keys and 2 indexes", "import", file, "--replace")
	to.hasIndexes(ctx, t, from.definitions(ctx, t))

	expect(ctx, t, to.Node, 0, "imported 0 keys; 2 keys had the same value", "import", "--from", url, "--replace")
	from.do(ctx, t, "FT.DROPINDEX notes")
	following := startFollowing(ctx, t, "import", "--from", url, "--replace", "--addr", to.Addr)
	following.await(ctx, "changes are followed", 1)
	from.do(ctx, t, "FT.ALTER people SCHEMA ADD city TAG")
	following.interrupt()
	to.hasIndexes(ctx, t, from.definitions(ctx, t))
}

package e2e

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
)

// A standby answers searches by the user's rights, and gives an RDB file that Redis loads. It needs neither its follower nor its caches
// for that.
func TestReadsAtARestartedStandby(t *testing.T) {
	t.Parallel()
	source, spare := newSite(t), newSite(t, "--memory", "64Mi", "--request-timeout", "1m")
	ctx, dir := within(t, 3*time.Minute, "the standby"), t.TempDir()
	source.do(ctx, t,
		"FT.CREATE i PREFIX 1 doc: FILTER @n>1 SCHEMA t TEXT n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2", "FT.ALIASADD boats i",
		"HSET doc:1 t boat n 1 v aaaA", "HSET doc:2 t boat n 2 v bbbA", "SETBIT bits 450000000 1")
	spare.do(ctx, t, "ACL SETUSER reader on >secret %R~doc:* +@read", "ACL SETUSER other on >secret ~bits +@all")
	source.archive(ctx, t)
	spare.startFollower(ctx, t, source).interrupt()
	must(t, spare.Terminate(ctx))
	must(t, spare.Start())
	must(t, spare.WaitReady(ctx))

	tool(ctx, t, spare.Node, nil, "redis-cli", "--rdb", filepath.Join(dir, "dump.rdb"))
	addr, err := freeport.Addr()
	must(t, err)
	server, err := cluster.StartRedis(ctx, addr, dir)
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	loaded := redis.NewClient(&redis.Options{Addr: addr})
	defer loaded.Close()
	awaitReply(ctx, t, loaded, 450000000, "BITPOS", "bits", 1)
	awaitReply(ctx, t, loaded, 2, "EXISTS", "doc:1", "doc:2")

	awaitReply(ctx, t, spare.db, "doc:2", "FT.SEARCH", "i", "*") // the index is built again
	wantDialogue(ctx, t, spare.Addr, `
		SETBIT bits 440000000 1 => READONLY .*
		FT.ALIASADD ships i => READONLY .*
		BITPOS bits 1 => 450000000
		AUTH reader secret => OK
		FT.ALIASLIST i => \[boats\]
		FT.SEARCH boats * NOCONTENT => \[1 doc:2\]
		FT.HYBRID boats SEARCH boat VSIM @v $v PARAMS 2 v aaaA => \[total_results 1 results \[\[__key doc:2 .*
		AUTH other secret => OK
		FT.ALIASLIST i => NOPERM .*
		FT.HYBRID boats SEARCH boat VSIM @v $v PARAMS 2 v aaaA => NOPERM .*`)
}

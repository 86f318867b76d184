package e2e

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

var (
	firstDraw = flag.Uint64("draw", 1, "the seed of the first copy of TestDrawnCopies")
	draws     = flag.Uint64("draws", 3, "the number of its copies")
)

// way is a way of copying keys from one cluster to another.
type way struct {
	name     string
	restores bool   // from a backup
	replays  bool   // with the archive of changes
	follows  bool   // until Ctrl-C
	promotes bool   // in the place of Ctrl-C, with `quord standby promote`
	format   string // of an exported file
}

var ways = []way{
	{name: "restore", restores: true},
	{name: "moment", restores: true, replays: true},
	{name: "standby", restores: true, replays: true, follows: true},
	{name: "promoted standby", restores: true, replays: true, follows: true, promotes: true},
	{name: "import"},
	{name: "following import", follows: true},
	{name: "lines", format: "jsonl"},
	{name: "rdb", format: "rdb"},
}

// draw describes a copy.
type draw struct {
	way
	seed                     uint64
	sourceLimit, targetLimit dataLimit
	kept, learned, users     bool   // features of the source
	only                     string // the flag that chooses keys, or ""
	prefix                   string // of --into-prefix, or ""
	database                 int    // of --into-db, or 0
	missingOnly              bool
	nodes, tablets           int  // of the target
	used                     bool // the target has keys
	interruption             string
	abandoned                bool // an interrupted follower does not start again, so the promotion reads the archive
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// newDraw returns the draw of a seed. Consecutive seeds take all ways in turn.
func newDraw(seed uint64) draw {
	r := rand.New(rand.NewPCG(seed, 0))
	d := draw{
		way: ways[seed%uint64(len(ways))], seed: seed, sourceLimit: drawLimit(r), targetLimit: drawLimit(r),
		kept: r.IntN(2) == 0, learned: r.IntN(5) == 0, users: r.IntN(2) == 0,
		nodes: oneOf(r, 1, 1, 3), tablets: oneOf(r, 1, 4), used: r.IntN(2) == 0,
		interruption: oneOf(r, "none", "kill", "ctrl-c", "crash of a node"),
	}
	d.abandoned = d.promotes && r.IntN(2) == 0
	if d.promotes {
		return d
	}
	d.only, d.prefix = oneOf(r, "", "", "--match", "--db"), oneOf(r, "", "", "", "", "old:", "cache:{old}")
	if d.only == "--db" {
		d.database = oneOf(r, 0, 7)
	}
	d.missingOnly = d.restores && !d.follows && r.IntN(3) == 0
	return d
}

func (d draw) renames() bool { return d.prefix != "" || d.database != 0 }

// whole reports whether the copy has all keys under their own names, and so all else.
func (d draw) whole() bool { return d.only == "" && !d.renames() && !d.missingOnly }

func (d draw) selection() []string {
	return map[string][]string{"--match": {"--match", "cache:*", "--match", "jobs:*"}, "--db": {"--db", "0"}}[d.only]
}

// chooses reports whether the selection has a key of allValues.
func (d draw) chooses(key string) bool {
	if d.only == "--match" {
		return strings.Contains(key, ` "cache:`) || strings.Contains(key, ` "jobs:`)
	}
	return d.only == "" || strings.HasPrefix(key, "0 ")
}

// placed returns the chosen ones of the source's allValues, by their databases and names at the target.
func (d draw) placed(values map[string]string) map[string]string {
	chosen := map[string]string{}
	for key, value := range values {
		database, name, _ := strings.Cut(key, ` "`)
		if d.database != 0 {
			database = fmt.Sprint(d.database)
		}
		if d.chooses(key) {
			chosen[database+` "`+d.prefix+name] = value
		}
	}
	return chosen
}

// drawnCopy is the run of a draw.
type drawnCopy struct {
	draw
	t              *testing.T
	from           *cluster.Node
	to             *cluster.Cluster
	source, target *redis.Client
	place          string            // of the backup or the file
	args           []string          // of the command that writes to the target
	earlier        map[string]string // the keys of the target before the copy
	final          map[string]string // those of the source after its last write
}

// Exit code 0 means that every chosen key is at the target as it is at the source. After a failure, written keys stay, the status tells of
// an unfinished restore, and the same command continues. The faults lie where features meet, so the test draws their combination.
func TestDrawnCopies(t *testing.T) {
	t.Parallel()
	for seed := *firstDraw; seed < *firstDraw+*draws; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			c := &drawnCopy{draw: newDraw(seed), t: t, place: filepath.Join(t.TempDir(), "copy")}
			t.Logf("-draw %d -draws 1: %+v", seed, c.draw)
			ctx := within(t, 5*time.Minute, "the copy")
			c.startSource(ctx)
			c.startTarget(ctx)
			c.prepare(ctx)
			said := c.copy(ctx)
			c.checkKeys(ctx, said)
			c.checkCluster(ctx)
		})
	}
}

// prepare writes the backup or the file, and sets the arguments of the command.
func (c *drawnCopy) prepare(ctx context.Context) {
	if c.replays {
		expect(ctx, c.t, c.from, 0, "", "set", "history", "1h")
		startFollowing(ctx, c.t, "backup", c.place, "--addr", c.from.Addr).await(ctx, " as of ", 1)
		awaitReply(ctx, c.t, c.source, "gap_ms", "QUORD.STATUS") // the archive has its first file
	}
	if !c.follows {
		c.changeSource(ctx)
	}
	switch {
	case c.format != "":
		export := append([]string{"export", c.place, "--format", c.format}, c.selection()...)
		if c.format == "rdb" {
			export = append(export, "--field-ttl", "redis")
		}
		expect(ctx, c.t, c.from, 0, "exported", export...)
		c.args = []string{"import", c.place}
	case !c.restores:
		c.args = append([]string{"import", "--from", c.from.Addr}, c.selection()...)
	case c.promotes:
		c.args, c.earlier = []string{"standby", "follow", c.place, "--keyspaces"}, map[string]string{}
		c.addIf(c.used, "--discard-writes")
		c.addIf(c.users, "--users")
		return
	default:
		if !c.replays {
			expect(ctx, c.t, c.from, 0, " as of ", "backup", c.place)
		}
		// To overwrite the keys of another cluster, a restore wants the name of the folder.
		folders, err := filepath.Glob(filepath.Join(c.place, "2*"))
		must(c.t, err)
		c.args = append([]string{"restore", folders[0]}, c.selection()...)
	}
	c.addIf(c.follows, "--follow")
	c.addIf(c.replays && !c.follows, "--at=latest")
	c.addIf(c.used && !c.renames() && !c.missingOnly, "--replace")
	c.addIf(c.missingOnly, "--missing-only")
	c.addIf(c.prefix != "", "--into-prefix="+c.prefix)
	c.addIf(c.database != 0, fmt.Sprint("--into-db=", c.database))
	c.addIf(c.restores && c.users, "--users")
	c.addIf(c.restores && c.follows && c.whole(), "--keyspaces")
}

func (c *drawnCopy) addIf(wanted bool, flag string) {
	if wanted && !slices.Contains(c.args, flag) {
		c.args = append(c.args, flag)
	}
}

// copy repeats the command until it succeeds, and returns its last output. Each failure needs a cause, and each cause counts once.
func (c *drawnCopy) copy(ctx context.Context) string {
	interruption, tight, expiring := c.interruption, c.targetLimit.tight, c.follows
	for failed := false; ; failed = true {
		said, ok := c.attempt(ctx, interruption)
		if c.abandoned && !ok && c.args[1] == "follow" && c.hasFollowed(ctx) {
			c.args = []string{"standby", "promote", c.place}
		}
		c.t.Logf("quord %v, interruption: %s, success: %t\n%.3000s", c.args, interruption, ok, said)
		if at := slices.IndexFunc(c.args, func(arg string) bool { return strings.HasPrefix(arg, "--discard-writes") }); !ok && at >= 0 && !c.hasFollowed(ctx) {
			c.args[at] = fmt.Sprint("--discard-writes=", c.backups(ctx).Discarded+1) // the try has used its number up
		}
		switch {
		case ok:
			return said
		case interruption != "none":
			interruption = "none"
			if c.replays && !c.follows { // "latest" becomes another moment
				c.send(ctx, [][]any{{"SWAPDB", 13, 14}})
				awaitChange(ctx, c.t, c.place, "--command", "swapdb")
			}
		case tight && (strings.Contains(said, "maxmemory") || strings.Contains(said, "evict")):
			tight = false
			c.targetLimit.set(ctx, c.t, c.target, roomyLimit)
		case expiring && strings.Contains(said, "has changed during the last comparison"):
			expiring = false
		case c.follows && !c.promotes && !slices.Contains(c.args, "--replace") && strings.Contains(said, "--replace") && c.final != nil:
			c.args = append(c.args, "--replace") // programs may use a standby that was complete once
		case failed && !c.restores && !slices.Contains(c.args, "--replace") && strings.Contains(said, "needs --replace"):
			c.args = append(c.args, "--replace") // the first copy has ended, or the target has evicted its mark
		default:
			c.t.Fatal("the command has failed without a cause")
		}
	}
}

// watcher returns a client of the target that gets no LOADING, because it has the mark of a copy.
func (c *drawnCopy) watcher() *redis.Client {
	const patience = 20 * time.Second
	return redis.NewClient(&redis.Options{Addr: c.target.Options().Addr, DB: c.database, ReadTimeout: patience, OnConnect: func(ctx context.Context, conn *redis.Conn) error {
		_ = conn.Do(ctx, "QUORD.FOLLOW") // a standby answers with an error, and never with LOADING
		return nil
	}})
}

// attempt runs the command once. The interruption comes as soon as the target has a new key.
func (c *drawnCopy) attempt(ctx context.Context, interruption string) (said string, ok bool) {
	v := startCopying(ctx, c.t, append(slices.Clone(c.args), "--addr", c.to.Nodes[0].Addr))
	var written []string
	watcher := c.watcher()
	defer watcher.Close()
	hasBlobs := len(c.source.Keys(ctx, "cache:blob:*").Val()) > 0                  // a large generated value may have evicted them all
	for interruption != "none" && hasBlobs && len(written) == 0 && !v.hasEnded() { // each request waits for the busy node
		written = watcher.Keys(ctx, c.prefix+"cache:blob:*").Val()
	}
	switch n := c.to.Nodes[0]; interruption {
	case "kill":
		v.signal(os.Kill)
	case "ctrl-c":
		v.signal(os.Interrupt)
	case "crash of a node":
		must(c.t, n.Kill())
		must(c.t, n.Start())
		must(c.t, n.WaitReady(ctx))
	}
	if c.follows && interruption != "kill" && interruption != "ctrl-c" && c.args[1] != "promote" {
		switchOver := map[bool]string{false: "Ctrl-C", true: "makes the cluster writable"}[c.promotes]
		until(ctx, c.t, func() bool { return v.hasEnded() || strings.Contains(v.output(), switchOver) }, v.output)
		if c.final == nil && !v.hasEnded() {
			written = nil // the source may evict them
			c.changeSource(ctx)
		}
		if c.promotes && !v.hasEnded() {
			said = c.promote(ctx)
		}
		v.signal(os.Interrupt)
	}
	<-v.ended
	said, ok = v.output()+said, v.ProcessState.Success()
	if c.promotes {
		ok = c.checkRole(ctx, said) && ok
	}
	if !ok && len(written) > 0 {
		c.checkUnfinished(ctx, written)
	}
	return said, ok
}

// promote asks the follower to promote the target, and returns the output.
func (c *drawnCopy) promote(ctx context.Context) string {
	out, errs, code, err := cluster.Run(ctx, "standby", "promote", "--addr", c.to.Nodes[0].Addr)
	if err != nil || (code == 0) != strings.Contains(string(out), "It has the keys as of") {
		c.t.Fatalf("the promotion ends with %d, %v:\n%s%s", code, err, out, errs)
	}
	return string(out) + string(errs)
}

// checkRole checks that the target takes writes if and only if a command has said so, and reports whether it does.
func (c *drawnCopy) checkRole(ctx context.Context, said string) (promoted bool) {
	promoted = strings.Contains(said, "is promoted, and takes writes")
	if !promoted && !c.hasFollowed(ctx) {
		return false
	}
	var err error
	until(ctx, c.t, func() bool {
		err = c.target.Del(ctx, "stray").Err()
		return err == nil || strings.HasPrefix(err.Error(), "READONLY")
	}, func() string { return fmt.Sprint("DEL answers ", err) })
	if (err == nil) != promoted {
		c.t.Fatalf("DEL answers %v after:\n%s", err, said)
	}
	return promoted
}

// hasFollowed reports whether the target has the record of a follower.
func (c *drawnCopy) hasFollowed(ctx context.Context) bool { return c.backups(ctx).Standby.IsRole() }

func (c *drawnCopy) backups(ctx context.Context) admin.Backups {
	s, err := c.to.WaitStatus(ctx, c.to.Nodes[0], func(admin.Status) bool { return true })
	must(c.t, err)
	return s.Backups
}

// checkUnfinished checks the target after a failure. It had some keys before that.
func (c *drawnCopy) checkUnfinished(ctx context.Context, written []string) {
	watcher := c.watcher()
	defer watcher.Close()
	n, err := watcher.Exists(ctx, written...).Result()
	must(c.t, err)
	if int(n) != len(written) && !c.targetLimit.evicts() && !c.sourceLimit.evicts() {
		c.t.Errorf("%d of %d written keys have stayed", n, len(written))
	}
	if !c.restores || len(watcher.Keys(ctx, c.prefix+"cache:blob:*").Val()) >= len(c.source.Keys(ctx, "cache:blob:*").Val()) {
		return
	}
	_, err = c.to.WaitStatus(within(c.t, time.Minute, "a status that tells of the unfinished copy"), c.to.Nodes[0], func(s admin.Status) bool {
		return strings.Contains(fmt.Sprint(s.Why, s.Warnings), "quord "+c.args[0])
	})
	must(c.t, err)
}

// checkKeys compares the target with the source, and with its own earlier keys.
func (c *drawnCopy) checkKeys(ctx context.Context, said string) {
	if c.final == nil { // Ctrl-C has ended a complete copy before the changes
		c.final = allValues(ctx, c.t, c.source)
	}
	got := allValues(ctx, c.t, c.target)
	source, final, all, equal := c.placed(allValues(ctx, c.t, c.source)), c.placed(c.final), maps.Clone(got), 0
	maps.Copy(all, source)
	maps.Copy(all, c.earlier)
	for key := range all {
		want, copied := source[key]
		if copied = copied && !(c.missingOnly && c.earlier[key] != ""); !copied {
			want = c.earlier[key]
		}
		switch gone := got[key] == ""; {
		case source[key] != final[key]: // the source has evicted it since, or it has expired
		case got[key] == want && copied:
			equal++
		case got[key] == want:
		case got[key] == source[key] && c.missingOnly && c.targetLimit.evicts(): // the target has evicted its own value first
		case gone && !copied && (c.targetLimit.evicts() || c.sourceLimit.evicts() && c.follows):
		case gone && strings.Contains(key, ` "cache:`) && strings.Contains(said, "so it evicts some keys "):
		default:
			c.t.Errorf("%s is\n%.300s, want\n%.300s", key, got[key], want)
		}
	}
	if equal < 10 {
		c.t.Errorf("only %d keys were compared", equal)
	}
}

// checkCluster checks that nothing is unfinished, and that the target has what was asked for besides keys.
func (c *drawnCopy) checkCluster(ctx context.Context) {
	_, err := c.to.WaitStatus(ctx, c.to.Nodes[0], func(s admin.Status) bool { return s.Backups.Restore == nil && !s.Backups.Standby.IsRole() })
	must(c.t, err)
	users, err := c.target.Do(ctx, "ACL", "USERS").StringSlice()
	if err != nil || slices.Contains(users, "reader") != (c.restores && c.users) {
		c.t.Errorf("the users are %v, %v", users, err)
	}
	hasFunctions := c.whole() || !c.restores && c.only == "--db" && c.prefix == ""
	if got, err := c.target.FCallRO(ctx, "f", nil).Result(); (got == "called") != hasFunctions {
		c.t.Errorf("the function answers %v, %v", got, err)
	}
	if c.restores && c.kept && c.whole() {
		expect(ctx, c.t, c.to.Nodes[0], 0, "jobs:", "keyspace", "list")
	}
}

// copying is a verb that may end by itself.
type copying struct {
	following
	ended chan struct{}
}

func startCopying(ctx context.Context, t *testing.T, args []string) *copying {
	t.Helper()
	binary, err := cluster.Binary()
	must(t, err)
	log, err := os.CreateTemp(t.TempDir(), "output")
	must(t, err)
	defer log.Close()
	v := &copying{following{Cmd: exec.CommandContext(ctx, binary, args...), t: t, log: log.Name()}, make(chan struct{})}
	v.Stdout, v.Stderr, v.Env = log, log, append(os.Environ(), "TMPDIR="+t.TempDir())
	must(t, v.Start())
	go func() {
		defer close(v.ended)
		_ = v.Wait() // ProcessState has the outcome
	}()
	t.Cleanup(func() { <-v.ended }) // the end of ctx kills it
	return v
}

func (v *copying) hasEnded() bool {
	select {
	case <-v.ended:
		return true
	default:
		return false
	}
}

func (v *copying) signal(s os.Signal) {
	_ = v.Process.Signal(s) // it may have ended
}

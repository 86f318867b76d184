//go:build soak

package upgrade

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

var seed = flag.Uint64("seed", 1, "the seed of the generated commands")

// rollout is a cluster whose nodes change between the last release and today's binary.
type rollout struct {
	*testing.T
	from           release // has introduced the format with which the cluster begins
	c              *cluster.Cluster
	release, today string
	upgraded       map[string]bool // by the address for clients
	load           *load
	// generated is the contents of the keys that generate has written.
	generated []string
	rounds    uint64
	users     []string          // each has the keys that begin with its name
	cursors   map[string]string // by a key that was written after each
	indexes   []string          // each has the hashes that begin with its name
}

// An operator upgrades a cluster of the last release node by node, goes back, upgrades again and raises the format, all under load.
// No acknowledged write is lost, and no replica differs from the others. The cluster may have any format, because it may never have been raised.
func TestRollingUpgradeRollbackAndRaise(t *testing.T) { eachRelease(t, rollOut) }

// startLastRelease starts a cluster of the last release that has the format of from. For an earlier format it takes the recorded directories.
func startLastRelease(t *testing.T, from release) *cluster.Cluster {
	if from.commit == cluster.LastRelease {
		c := prepare(t, cluster.Config{Tablets: 16, Release: cluster.LastRelease})
		must(t, c.StartAll(step(t, "starting the release")))
		return c
	}
	c := prepare(t, cluster.Config{Release: cluster.LastRelease, Flags: []string{"--zone", recordedZone}})
	unpack(t, c, from.archive())
	resume(t, c)
	awaitMergesAndMoves(t, c)
	quord(t, c, c.Nodes[0], "set", "time", "now", "--yes")
	for _, key := range twinKeys { // the load counts from 0
		must(t, connect(t, c.Nodes[0], 0).Del(t.Context(), key).Err())
	}
	return c
}

func rollOut(t *testing.T, from release) {
	c := startLastRelease(t, from)
	r := &rollout{T: t, from: from, c: c, upgraded: map[string]bool{}, cursors: map[string]string{}}
	var err error
	r.release, err = cluster.Release(cluster.LastRelease)
	must(t, err)
	r.today, err = cluster.Binary()
	must(t, err)
	r.awaitHealth(c.Nodes[0])
	if from.format >= 3 {
		release7.run(t, "set", "history", "1h", "--addr", c.Nodes[0].Addr)
		release7.run(t, "set", "together", "manual", "--addr", c.Nodes[0].Addr) // the twins have to stay in several tablets
	}
	r.load = startLoad(t, c, from)

	r.restart(c.Nodes[0], r.today)
	r.generate(true) // the new leader is a minority, which the others would overwrite
	r.generate(false)
	r.wantNoRaise(c.Nodes[0])
	r.operate(c.Nodes[0], "mixed:")

	r.restart(c.Nodes[1], r.today)
	r.generate(false) // now the old leader is a minority
	r.generate(true)
	r.restart(c.Nodes[2], r.today)
	r.generate(true)
	r.join(r.today) // its directory is written by today's code alone
	r.operate(c.Nodes[3], "upgraded:")
	from.trySearch(t, c.Nodes[0])
	r.awaitNextStep("quord set format " + strconv.Itoa(newest))
	quord(t, c, c.Nodes[0], "set", "format", strconv.Itoa(newest), "--dry-run")

	t.Log("rollback")
	for _, n := range slices.Backward(c.Nodes) {
		r.restart(n, r.release)
		if n == c.Nodes[1] {
			r.wantNoRaise(c.Nodes[0]) // the members that went back no longer know the newest format
		}
	}
	r.generate(false)
	r.wantUsers()
	r.wantHistory()

	t.Log("upgrade")
	for _, n := range c.Nodes {
		r.restart(n, r.today)
		if n == c.Nodes[1] {
			r.join(r.release) // it gets its replicas from both kinds of leaders
		}
	}
	r.restart(c.Nodes[4], r.today)
	if from.format < 6 { // in format 6 with history, only long batches are divided
		r.awaitDivided(false)
	}
	must(t, c.Raise(step(t, "raising the format"), c.Nodes[2], newest))
	if from.format >= 3 {
		r.awaitDivided(true)
	}
	r.keepTogether(c.Nodes[1], "ledger:") // moves keys of both releases, which the load still writes
	r.keepTogether(c.Nodes[1], "count:")
	wantSearch(t, c.Nodes[2])
	r.awaitNextStep("")
	if ca := quord(t, c, c.Nodes[2], "ca"); !strings.Contains(ca, "BEGIN CERTIFICATE") {
		t.Errorf("the upgraded cluster has no certificate authority: %s", ca)
	}
	r.check()
	r.generate(true)

	t.Log("no way back")
	n := c.Nodes[0]
	r.check()
	must(t, n.Terminate(step(t, "stopping "+n.Name)))
	n.Use(r.release)
	wantRefusal(t, n, "format", strconv.Itoa(newest))
	n.Use(r.today)
	must(t, n.Start())
	r.awaitHealth(n)
	r.load.stopAndVerify(t, c)
	r.wantHistory()
	r.wantUsers()
	r.check()
}

// restart gives a node another binary.
func (r *rollout) restart(n *cluster.Node, binary string) {
	r.Helper()
	r.wantNoDivergence() // the restart resets the counter
	must(r.T, n.Restart(step(r.T, "restarting "+n.Name), binary))
	r.upgraded[n.Addr] = binary == r.today
	r.awaitHealth(n)
	wantLines(r.T, "after the restart of "+n.Name, contents(r.T, n, "{generated*"), r.generated)
	r.Logf("%s runs today's binary: %t", n.Name, r.upgraded[n.Addr])
}

func (r *rollout) join(binary string) {
	r.Helper()
	n, err := r.c.Add()
	must(r.T, err)
	n.Use(binary)
	must(r.T, n.Start())
	r.upgraded[n.Addr] = binary == r.today
	r.awaitHealth(n)
	r.load.nodes.Add(n.Addr)
	r.check()
	r.Logf("%s has joined with today's binary: %t", n.Name, r.upgraded[n.Addr])
}

func (r *rollout) awaitHealth(n *cluster.Node) {
	r.Helper()
	ctx := step(r.T, "becoming healthy")
	must(r.T, n.WaitReady(ctx))
	_, err := r.c.WaitHealthy(ctx, n, func(s admin.Status) bool { return s.Nodes.Up == len(r.c.Nodes) && s.Tablets.Moving == 0 })
	must(r.T, err)
}

// generate runs the generated commands in a tablet whose leader runs today's binary, or the release.
func (r *rollout) generate(upgraded bool) {
	r.Helper()
	leads := func(tag string) error {
		l, err := r.c.Lookup(r.Context(), r.c.Nodes[0], tag)
		if err == nil && (l.Leader == nil || r.upgraded[l.Leader.Addr] != upgraded) {
			err = fmt.Errorf("the leader of %s is %v", tag, l.Leader)
		}
		return err
	}
	eventually(r.T, "a round of commands under one leader", func() error {
		r.rounds++
		tag := "generated" + strconv.FormatUint(r.rounds, 10)
		if err := leads(tag); err != nil {
			return err
		}
		sent, succeeded := sendGenerated(r.Context(), r.load.nodes, r.from, tag, *seed<<16+r.rounds)
		if succeeded < sent/3 {
			r.Fatalf("only %d of %d generated commands have succeeded", succeeded, sent)
		}
		postponeExpiries(r.T, r.c.Nodes[0], tag)
		r.Logf("%d generated commands, %d without an error; their leader runs today's binary: %t", sent, succeeded, upgraded)
		return leads(tag)
	})
	r.generated = contents(r.T, r.c.Nodes[0], "{generated*")
	r.check()
}

// operate changes the registry and splits a tablet, through the node n.
func (r *rollout) operate(n *cluster.Node, prefix string) {
	r.Helper()
	quord(r.T, r.c, n, "keyspace", "set", prefix, "--together", "--w", "2")
	must(r.T, connect(r.T, n, 0).ConfigSet(r.Context(), "maxmemory-policy", "volatile-ttl").Err())
	l, err := r.c.Lookup(r.Context(), n, "{generated"+strconv.FormatUint(r.rounds, 10)+"}")
	must(r.T, err)
	quord(r.T, r.c, n, "split", strconv.Itoa(l.Tablet))
	r.awaitHealth(n)
	if r.from.format >= 2 {
		r.operateInFormat2(n, prefix)
	}
	if r.from.format >= 3 {
		r.operateInFormat3(n, prefix)
	}
	if r.from.format >= 4 {
		r.operateInFormat4(n, prefix)
	}
	r.check()
}

// operateInFormat2 adds a user and a ledger, and makes a backup that the release must be able to read after a rollback.
func (r *rollout) operateInFormat2(n *cluster.Node, prefix string) {
	r.Helper()
	must(r.T, connect(r.T, n, 0).ACLSetUser(r.Context(), prefix, "on", ">secret", "~"+prefix+"*", "+@all", "-@dangerous").Err())
	r.users = append(r.users, prefix)
	quord(r.T, r.c, n, "ledger", "add", "signed-"+prefix)
	backups := r.TempDir()
	quord(r.T, r.c, n, "backup", backups)
	release7.run(r.T, "verify-backup", backups)
	r.wantUsers()
}

// operateInFormat3 limits and moves the counters of the load, and notes a cursor of the history.
func (r *rollout) operateInFormat3(n *cluster.Node, prefix string) {
	r.Helper()
	quord(r.T, r.c, n, "keyspace", "set", "count:", "--maxmemory", "1GiB")
	quord(r.T, r.c, n, "keyspace", "set", "count:"+strconv.Itoa(1+len(r.cursors)), "--together")
	r.cursors[prefix+"change"] = firstCursor(r.T, n)
	must(r.T, connect(r.T, n, 0).Set(r.Context(), prefix+"change", 1, 0).Err())
	r.wantHistory()
}

// wantHistory checks that each node goes on from the cursors.
func (r *rollout) wantHistory() {
	r.Helper()
	for key, cursor := range r.cursors {
		for _, n := range r.c.Nodes {
			eventually(r.T, "the change of "+key+" at "+n.Name, func() error { return findChange(r.T, n, cursor, key) })
		}
	}
}

// wantUsers checks that each node lets the users run a script on their own keys, and on no others.
func (r *rollout) wantUsers() {
	r.Helper()
	for _, user := range r.users {
		for _, n := range r.c.Nodes {
			conn := connect(r.T, n, 0).Conn()
			eventually(r.T, "a script of "+user+" at "+n.Name, func() error {
				return errors.Join(conn.AuthACL(r.Context(), user, "secret").Err(), conn.Eval(r.Context(), "return redis.call('incr', KEYS[1])", []string{user + "n"}).Err())
			})
			if err := conn.Eval(r.Context(), "return redis.call('incr', 'other')", []string{user + "n"}).Err(); err == nil || !strings.Contains(err.Error(), "ACL") {
				r.Fatalf("a script of %s at %s uses another key: %v", user, n.Name, err)
			}
			must(r.T, conn.Close())
		}
	}
}

// check compares the generated keys through the newest node, and looks for replicas that differ.
func (r *rollout) check() {
	r.Helper()
	n := r.c.Nodes[len(r.c.Nodes)-1]
	wantLines(r.T, "through "+n.Name, contents(r.T, n, "{generated*"), r.generated)
	must(r.T, r.load.counters.Err())
	if r.from.format >= 4 {
		r.wantSearches()
		r.wantEachMessageOnce()
	}
	r.wantNoDivergence()
}

func (r *rollout) wantNoDivergence() {
	r.Helper()
	for _, n := range r.c.Nodes {
		page, _, err := n.HTTP(r.Context(), "/metrics")
		must(r.T, err)
		if !bytes.Contains(page, []byte("\nquord_replicas_diverged_total 0\n")) || n.Broken() != "" {
			r.Fatalf("quord_replicas_diverged_total of %s is not 0, or its log says %q", n.Name, n.Broken())
		}
	}
}

// keepTogether moves the keys of a prefix together. It has to try again if the cluster learns another prefix meanwhile.
func (r *rollout) keepTogether(n *cluster.Node, prefix string) {
	r.Helper()
	ctx := step(r.T, "moving "+prefix)
	for {
		err := r.c.Do(ctx, n, "keyspace", "set", prefix, "--together")
		if err == nil || !strings.Contains(err.Error(), "the keyspaces have changed") {
			must(r.T, err)
			return
		}
	}
}

// awaitDivided checks whether the tablets have evaluated their shares of a transaction.
func (r *rollout) awaitDivided(want bool) {
	r.Helper()
	eventually(r.T, "counting the divided commands", func() error {
		n, err := r.c.Metric(r.Context(), "quord_coordinator_divided_commands_total")
		if err == nil && n > 0 != want {
			err = fmt.Errorf("there are %.0f", n)
		}
		return err
	})
}

// wantNoRaise checks that the format cannot be raised while a member runs the release.
func (r *rollout) wantNoRaise(via *cluster.Node) {
	r.Helper()
	ctx := step(r.T, "asking for the format")
	stdout, stderr, code, err := r.c.Quord(ctx, via, "set", "format", strconv.Itoa(newest))
	must(r.T, err)
	s, err := r.c.Status(ctx, via)
	must(r.T, err)
	if code != 1 || s.Upgrade.Format != r.from.format || s.Upgrade.NewestFormat != release7.format || s.Upgrade.NextStep == "" {
		r.Fatalf("in a mixed cluster, `quord set format` has exit code %d: %s%s\nstatus: %+v", code, stdout, stderr, s.Upgrade)
	}
	r.Logf("%s", stderr)
}

// awaitNextStep waits until the status names a step, or none if it is empty.
func (r *rollout) awaitNextStep(want string) {
	r.Helper()
	ctx := step(r.T, "waiting for the next step "+want)
	_, err := r.c.WaitStatus(ctx, r.c.Nodes[0], func(s admin.Status) bool {
		return strings.Contains(s.Upgrade.NextStep, want) && (want != "" || s.Upgrade.NextStep == "")
	})
	must(r.T, err)
}

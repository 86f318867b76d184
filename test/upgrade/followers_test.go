//go:build soak

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// The followers and imports of earlier releases send no QUORD.FOLLOW. They must not undo the writes after a promotion, whether they have
// stalled or start again. Each one copies the key "a" of a database of its own.
func TestTheCopiesOfEarlierReleasesEndAtAPromotion(t *testing.T) {
	for i, commit := range []string{cluster.Format1, cluster.Format2, cluster.Format3, cluster.Format4} {
		t.Run(fmt.Sprint("format ", i+1), func(t *testing.T) {
			t.Parallel() // a refused restore tries again for a minute
			testCopiesEndAtAPromotion(t, commit, i+1 >= 2, i+1 >= 3)
		})
	}
}

func testCopiesEndAtAPromotion(t *testing.T, commit string, hasRestore, hasAttempts bool) {
	old, err := cluster.Release(commit)
	must(t, err)
	present, err := cluster.Binary()
	must(t, err)
	home, away := prepare(t, cluster.Config{Nodes: 1, Tablets: 1}), prepare(t, cluster.Config{Nodes: 3, Tablets: 4})
	must(t, home.StartAll(step(t, "starting the source")))
	must(t, away.StartAll(step(t, "starting the standby")))
	source, spare, dest := home.Nodes[0], away.Nodes[0], t.TempDir()
	setAll := func(n *cluster.Node, key, value string) {
		for database := range 8 {
			must(t, connect(t, n, database).Set(t.Context(), key, value, 0).Err())
		}
	}
	setAll(source, "a", "1")
	setAll(source, "b", "1")
	quord(t, home, source, "set", "history", "1h")
	startProgram(t, present, "backup", dest, "--follow", "--addr", source.Addr)
	archiveCatchesUp(t, home)
	must(t, connect(t, spare, 0).Do(t.Context(), "ACL", "SETUSER", "plain", "on", ">secret", "~*", "+@all", "-@admin").Err())
	gate, err := cluster.NewGate(source.Addr, "SCAN")
	must(t, err)
	defer gate.Close()
	defer gate.Open()

	usual, plain := []string{"--addr", spare.Addr}, []string{"--addr", "redis://plain:secret@" + spare.Addr}
	from := func(addr string, database int) []string {
		return []string{"import", "--from", fmt.Sprintf("redis://%s/%d", addr, database)}
	}
	const stalledImport, deleting = 0, 2
	commands := [][]string{ // by database
		stalledImport: slices.Concat(from(gate.Addr().String(), 0), usual),
		1:             slices.Concat(from(source.Addr, 1), usual, []string{"--follow"}),
		deleting:      slices.Concat(from(source.Addr, 2), usual, []string{"--follow"}),
	}
	if hasAttempts {
		commands = append(commands,
			slices.Concat(from(source.Addr, 3), plain, []string{"--follow"}),
			slices.Concat([]string{"restore", dest, "--db", "4", "--follow", "--replace"}, plain),
			slices.Concat([]string{"restore", dest, "--db", "5", "--follow", "--replace"}, usual))
	}
	var stalled []*program
	for database, args := range commands {
		p := startProgram(t, old, args...)
		if stalled = append(stalled, p); database != stalledImport {
			p.await(t, "changes are followed")
			must(t, p.Process.Signal(syscall.SIGSTOP))
		}
	}
	select {
	case <-gate.Reached:
	case <-stalled[stalledImport].ended:
		t.Fatalf("the import has ended:\n%s", stalled[stalledImport].output())
	}
	folders, err := filepath.Glob(filepath.Join(dest, "*Z-*"))
	must(t, err)
	restore := []string{"restore", folders[0], "--replace"}
	var stores *cluster.Gate
	var restores []*program
	if hasRestore {
		stores, err = cluster.NewGate(spare.Addr, "QUORD.STORE")
		must(t, err)
		defer stores.Close()
		defer stores.Open()
		restores = append(restores, startProgram(t, old, append(restore, "--addr", stores.Addr().String())...))
		select {
		case <-stores.Reached:
		case <-restores[0].ended:
			t.Fatalf("the restore has ended:\n%s", restores[0].output())
		}
	}

	// The cluster does not follow while it finds the connections of these programs, or their sets. They must also fail if it overlooks both.
	follow := func(discard string) *program {
		return startProgram(t, present, "standby", "follow", dest, discard, "--addr", away.Nodes[1].Addr)
	}
	follow("--discard-writes").await(t, "end that program")
	must(t, spare.Pause())
	follow("--discard-writes=2").await(t, "has left the set")
	for _, database := range []string{"0", "15"} {
		quord(t, away, away.Nodes[1], "del", "--db", database, "--match", "quord:imported:*")
	}
	follower := follow("--discard-writes=3")
	follower.await(t, "that uses this node")
	follower.await(t, "changes are followed")
	must(t, spare.Resume())
	commands = append(commands, slices.Concat(from(source.Addr, len(commands)), usual, []string{"--follow"})) // the cluster has never seen it
	quord(t, away, spare, "standby", "promote")
	setAll(spare, "a", "new")
	for database := range commands {
		if db := connect(t, source, database); database == deleting {
			must(t, db.Del(t.Context(), "a").Err())
		} else {
			must(t, db.Set(t.Context(), "a", "2", 0).Err())
		}
	}

	wantRefused := func(what string, database int, p *program) {
		t.Helper()
		db, ctx := connect(t, spare, database), step(t, p.String())
		ended := func() bool {
			select {
			case <-p.ended:
				return true
			default:
				return false
			}
		}
		eventually(t, p.String(), func() error {
			if !ended() && db.Get(ctx, "a").Val() == "new" {
				return fmt.Errorf("it still runs:\n%s", p.output())
			}
			return nil
		})
		_ = p.Process.Kill() // it may have ended
		<-p.ended
		if got := db.Get(ctx, "a").Val(); got != "new" || p.ProcessState.ExitCode() != 1 || !strings.Contains(p.output(), "no longer a standby") {
			t.Errorf("%s %s, and leaves the value %q:\n%s", p, what, got, p.output())
			must(t, db.Set(ctx, "a", "new", 0).Err())
		}
	}
	gate.Open()
	if hasRestore {
		stores.Open()
		restores = append(restores, startProgram(t, old, append(restore, usual...)...))
	}
	for database, p := range stalled {
		_ = p.Process.Signal(syscall.SIGCONT) // the import may have ended
		wantRefused("goes on", database, p)
	}
	for database, args := range commands {
		wantRefused("starts again", database, startProgram(t, old, args...))
	}

	for _, p := range restores {
		select {
		case <-p.ended:
		case <-time.After(3 * time.Minute):
			t.Fatalf("%s still runs:\n%s", p, p.output())
		}
		wantRefused("ends", 7, p)
	}
	quord(t, away, spare, "backup", t.TempDir()) // the restores have left no record

	file := filepath.Join(t.TempDir(), "keys.jsonl")
	must(t, os.WriteFile(file, []byte(`{"key":"a","type":"string","value":"imported"}`+"\n"), 0o600))
	wantImported := func(database int, value, binary string, args ...string) {
		t.Helper()
		out, err := exec.CommandContext(step(t, "an import"), binary, args...).CombinedOutput()
		if got := connect(t, spare, database).Get(t.Context(), "a").Val(); err != nil || got != value {
			t.Errorf("%s %q ends with %v, and leaves the value %q:\n%s", binary, args, err, got, out)
		}
	}
	if hasAttempts {
		for _, login := range [][]string{usual, plain} {
			wantRefused("names a file", 0, startProgram(t, old, slices.Concat([]string{"import", file}, login)...))
		}
	} else { // its commands are those of an ordinary client
		wantImported(0, "imported", old, slices.Concat([]string{"import", file}, usual)...)
	}
	wantImported(0, "imported", present, slices.Concat([]string{"import", file, "--replace"}, usual)...)
	wantImported(3, "new", present, slices.Concat(from(source.Addr, 3), plain, []string{"--dry-run"})...)
	wantImported(3, "2", present, slices.Concat(from(source.Addr, 3), plain, []string{"--replace"})...)
	wantImported(1, "2", present, slices.Concat(from(source.Addr, 1), usual, []string{"--replace"})...)
	must(t, connect(t, spare, 1).Set(t.Context(), "a", "new", 0).Err())
	wantRefused("starts after a deliberate import", 1, startProgram(t, old, commands[1]...))
}

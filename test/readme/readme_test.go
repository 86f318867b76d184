package readme

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/child"
	"github.com/quorddb/quord/test/cluster"
)

func TestMain(m *testing.M) {
	os.Exit(cluster.RunTests(m.Run))
}

// The comparison must accept figures that vary and reject every other difference. Otherwise the page could be wrong
// unnoticed.
func TestMatch(t *testing.T) {
	for _, c := range []struct {
		want, got string
		ok        bool
	}{
		{"OK", "OK", true},
		{"OK", "ERR no", false},
		{"OK", "OK\nmore", false},
		{"node 3f2a9c1e: 12 tablets in 3.4s", "node 00ff00ff: 7 tablets in 120ms", true},
		{"node 3f2a9c1e: 12 tablets", "node 00ff00ff: 7 keys", false},
		{"first\n...\nlast", "first\na\nb\nlast", true},
		{"first\n...\nlast", "first\nlast", true},
		{"first\n...\nlast", "first\na\nb", false},
		{"found in 1 hop, iterative", "found in 2 hops, iterative", true},
		{"version v0.0.0-20261230105612-5d0e79301234 on 3 nodes", "version devel on 3 nodes", true},
		{"...\nhealthy", "waiting: 1 tablet lacks replicas\nnot healthy", false},
		{"a   b", "a b", true},
		{"x\n\ny", "x\ny", true},
	} {
		if got := Match(strings.Split(c.want, "\n"), strings.Split(c.got, "\n")); got != c.ok {
			t.Errorf("Match(%q, %q) = %v", c.want, c.got, got)
		}
	}
}

// A new user follows the page in the first five minutes, so its output must be right.
func TestReadme(t *testing.T) { follow(t, "README.md", "") }

func TestRecipes(t *testing.T) { follow(t, "doc/recipes.md", t.TempDir()) }

func TestSharing(t *testing.T) { follow(t, "doc/sharing.md", t.TempDir()) }

// The guides export QUORD_PASSWORD, so a reader may believe that it protects the nodes of a trial.
func TestDevSaysThatItHasNoPassword(t *testing.T) {
	short.Skip(t, short.Program)
	t.Parallel()
	newShell(t, t.TempDir()).background(t, Command{Text: "env QUORD_PASSWORD=secret make run --nodes 1 --replicas 1", Want: []string{
		"quord: warning: dev ignores QUORD_PASSWORD, so every program on this machine can use its nodes. CONFIG SET requirepass gives them a password",
		"...", "NODE REDIS REDIS CLUSTER METRICS PID DATA",
	}})
}

// follow runs the commands of a page in a directory, or else in the root of the repository.
func follow(t *testing.T, page, dir string) {
	short.Skip(t, short.Program)
	t.Parallel()
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	document, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	commands, err := Parse(string(document))
	if err != nil {
		t.Fatal(err)
	}
	if len(commands) == 0 {
		t.Fatalf("%s shows no command", page)
	}
	sh := newShell(t, cmp.Or(dir, root))
	for _, c := range commands {
		switch {
		case c.Skip:
			t.Logf("line %d is shown and not run: %s", c.Line, c.Text)
		case c.Background:
			sh.background(t, c)
		default:
			sh.check(t, c)
		}
	}
}

// The page uses the ports of `make run`, from pagePort up. The test replaces them by free ports, because a cluster may
// already run on the former.
const (
	pagePort   = 7001
	pageNodes  = 4 // the three of `make run`, and one that joins
	peerOffset = 10000
)

// shell runs commands in one directory, with quord in the PATH.
type shell struct {
	dir   string
	env   []string
	words []string // pairs of a text in the page's commands and its replacement
}

func newShell(t *testing.T, dir string) *shell {
	t.Helper()
	binary, err := cluster.Binary()
	if err != nil {
		t.Fatal(err)
	}
	offsets := []int{}
	for i := range pageNodes {
		offsets = append(offsets, i, i+1000, i+2000, i+3000, i+4000, i+peerOffset)
	}
	port, err := freeport.Take(nil, offsets[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	// On a fresh clone `make run` builds quord and runs `quord dev`. The test has built it already.
	words := []string{"make run", fmt.Sprintf("quord dev --port %d", port), "bin/quord", "quord"}
	// The page shows replies as redis-cli prints them on a terminal.
	words = append(words, "redis-cli", "redis-cli --no-raw")
	for i := range pageNodes {
		for _, offset := range []int{i, i + peerOffset} {
			words = append(words, strconv.Itoa(pagePort+offset), strconv.Itoa(port+offset))
		}
	}
	// QUORD_BINARY may have another name than quord.
	bin := t.TempDir()
	if err := os.Symlink(binary, filepath.Join(bin, "quord")); err != nil {
		t.Fatal(err)
	}
	path := bin + string(os.PathListSeparator) + os.Getenv("PATH")
	// A node refuses the variables of the tests, such as QUORD_BINARY, as unknown settings.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "QUORD_") })
	return &shell{dir: dir, env: append(env, "PATH="+path, "TMPDIR="+t.TempDir(), "TZ=UTC"), words: words}
}

func (s *shell) command(ctx context.Context, text string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-c", strings.NewReplacer(s.words...).Replace(text))
	cmd.Dir, cmd.Env = s.dir, s.env
	// Processes started by the command are in its process group and end with it.
	cmd.SysProcAttr = child.GroupAttr()
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

func (s *shell) run(t *testing.T, c Command) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, err := s.command(ctx, c.Text).CombinedOutput()
	var exit *exec.ExitError
	// A command whose output the page leaves out must at least succeed.
	if err != nil && (!errors.As(err, &exit) || slices.Equal(c.Want, []string{"..."})) {
		t.Fatalf("line %d: $ %s: %v\n%s", c.Line, c.Text, err, out)
	}
	return strings.Split(strings.TrimRight(string(out), "\n"), "\n")
}

// check runs a command and compares its output with the page. It repeats a command that trails events until that matches.
func (s *shell) check(t *testing.T, c Command) {
	t.Helper()
	deadline, tick := time.Now().Add(30*time.Second), time.NewTicker(200*time.Millisecond)
	defer tick.Stop()
	got := s.run(t, c)
	for !Match(c.Want, got) {
		if !trails(c.Text, got) || time.Now().After(deadline) {
			t.Fatalf("line %d: $ %s\nprints\n  %s\nbut the page shows\n  %s", c.Line, c.Text,
				strings.Join(got, "\n  "), strings.Join(c.Want, "\n  "))
		}
		<-tick.C
		got = s.run(t, c)
	}
	if shown := Advice(c.Want); shown != "" {
		s.words = append(s.words, shown, Advice(got))
	}
	if shown := Position(c.Want); shown != "" {
		s.words = append(s.words, "--at "+shown, "--at "+Position(got))
	}
}

// trails reports whether the output of a command may still change by itself. A killed node is marked down only after some
// seconds, an archive gets a change after a second, and a server that was just started may not listen yet.
func trails(command string, output []string) bool {
	return strings.HasPrefix(command, "quord status") || strings.HasPrefix(command, "quord changes") ||
		strings.HasPrefix(output[0], "Could not connect to Redis")
}

// background starts a command and waits until it has printed the expected output. At the end of the test it interrupts
// the command, like Ctrl-C.
func (s *shell) background(t *testing.T, c Command) {
	t.Helper()
	// Not t.Context(): it ends before the cleanup, and would kill the command instead of interrupting it.
	cmd := s.command(context.WithoutCancel(t.Context()), "exec "+strings.TrimSuffix(c.Text, " &"))
	out := filepath.Join(t.TempDir(), "background")
	file, err := os.Create(out)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	cmd.Stdout, cmd.Stderr = file, file
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	t.Cleanup(func() {
		if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
			t.Errorf("interrupt %s: %v", c.Text, err)
		}
		select {
		case err := <-ended:
			if err != nil {
				t.Errorf("line %d: $ %s ends with %v after Ctrl-C", c.Line, c.Text, err)
			}
		case <-time.After(30 * time.Second):
			t.Errorf("line %d: $ %s does not end after Ctrl-C", c.Line, c.Text)
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the process may have ended meanwhile
		}
	})
	deadline, tick := time.After(time.Minute), time.NewTicker(50*time.Millisecond)
	defer tick.Stop()
	for {
		got, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		// More lines of the nodes may follow the expected output.
		if Match(append(c.Want, "..."), strings.Split(string(bytes.TrimRight(got, "\n")), "\n")) {
			return
		}
		select {
		case <-tick.C:
		case err := <-ended:
			ended <- err
			t.Fatalf("line %d: $ %s has ended: %v\n%s", c.Line, c.Text, err, got)
		case <-deadline:
			t.Fatalf("line %d: $ %s prints\n%s\nbut the page shows\n%s", c.Line, c.Text, got,
				strings.Join(c.Want, "\n"))
		}
	}
}

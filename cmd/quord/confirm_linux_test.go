package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// onTerminal runs a command as the leader of a session with a new terminal, and returns its output. The answer is typed ahead, and a
// wait is interrupted.
func (f *fixture) onTerminal(answer string, words ...string) string {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	f.must(err)
	defer keyboard.Close()
	f.must(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	f.must(err)
	screen, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	f.must(err)
	cmd := f.command(words[0])
	cmd.Args, cmd.Env = words, append(cmd.Env, "PATH="+os.Getenv("PATH"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = screen, screen, screen, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	f.must(cmd.Start())
	f.must(screen.Close())
	_, err = keyboard.WriteString(answer)
	f.must(err)
	out := ""
	for lines := bufio.NewScanner(keyboard); lines.Scan(); { // it ends with EIO when the last process has closed the terminal
		out += lines.Text() + "\n"
		if strings.Contains(lines.Text(), "Ctrl-C stops") {
			_, err = keyboard.WriteString("\x03")
			f.must(err)
		}
	}
	_ = cmd.Wait() // the output tells the result
	return out
}

// A person is asked. A script would hang at the question, although it has a terminal too.
func TestOnlyATypedCommandAsks(t *testing.T) {
	f := newFixture(t)
	line := f.vars.Replace("real-quord ledger add s --addr 127.0.0.1:$PORT") // no node listens there
	for name, c := range map[string]struct {
		words       []string
		asks, waits bool
	}{
		"a shell with job control": {[]string{"sh", "-mc", line + "; true"}, true, false},
		"with --yes":               {[]string{"sh", "-mc", line + " --yes; true"}, false, false},
		"a script":                 {[]string{"sh", "-c", line + "; true"}, false, false},
		"ssh -t":                   {strings.Fields(line), false, true},
		"ssh -t with --yes":        {strings.Fields(line + " --yes"), false, false},
		"a pipeline":               {[]string{"sh", "-mc", line + " 2>&1 | cat; true"}, false, true},
		"a script's pipeline":      {[]string{"sh", "-c", line + " 2>&1 | cat; true"}, false, false},
		"in the background":        {[]string{"sh", "-mc", line + " & wait"}, false, false},
		"other input":              {[]string{"sh", "-mc", line + " </dev/null; true"}, false, true},
		"errors in a file":         {[]string{"sh", "-mc", line + " 2>errors; cat errors"}, false, true},
	} {
		out := f.onTerminal("n\n", c.words...)
		if strings.Contains(out, "Go on?") != c.asks || strings.Contains(out, "going on in") != c.waits || strings.Contains(out, "refused") == (c.asks || c.waits) {
			t.Errorf("%s: want a question (%t), a wait (%t), or else an attempt:\n%s", name, c.asks, c.waits, out)
		}
	}
}

// These steps name their cost on a terminal, but neither ask nor wait.
func TestStepsThatOnlyNameTheirCost(t *testing.T) {
	f := newFixture(t)
	f.start(redisServer)
	f.write("keys.jsonl", "")
	for verb, cost := range map[string]string{"export keys.jsonl": "replaces keys.jsonl", "ca rotate --finish": "the old authority is dropped"} {
		out := f.onTerminal("", strings.Fields(f.vars.Replace("real-quord "+verb+" --addr 127.0.0.1:$PORT"))...)
		if !strings.Contains(out, cost) || strings.Contains(out, "Go on?") || strings.Contains(out, "going on in") {
			t.Errorf("%s prints:\n%s", verb, out)
		}
	}
}

// A program behind `docker exec -t` can parse the output of --json, and still learns why a verb has failed.
func TestJSONBehindATerminal(t *testing.T) {
	f := newFixture(t)
	f.start(redisServer)
	f.write("keys.jsonl", "")
	run := func(verb string) string {
		return f.onTerminal("", strings.Fields(f.vars.Replace("real-quord "+verb+" --json --addr 127.0.0.1:$PORT"))...)
	}
	for _, verb := range []string{
		"put k v", "export keys.jsonl", "export keys.rdb", "import keys.jsonl --replace --yes", "ca rotate", "ca rotate --finish", "slowlog --count 1 --count 2",
		"del --match * --dry-run", "del --match * --yes", "ledger add s --yes",
	} {
		if out := run(verb); !json.Valid([]byte(out)) {
			t.Errorf("%s prints:\n%s", verb, out)
		}
	}
	if out := run("export missing/keys.rdb"); !strings.Contains(out, "add --format rdb") || !strings.Contains(out, "no such file") {
		t.Errorf("a failure prints:\n%s", out)
	}
}

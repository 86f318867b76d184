//go:build soak && linux

package places

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience is the time limit of a command, and of a wait. It is below the five minutes after which a cluster replaces a node by itself.
const patience = 4 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// try runs a script in bash, which stops at the first failure. It returns the standard output.
func try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Stderr, cmd.WaitDelay = &messages, time.Second
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, out, &messages)
	}
	return strings.TrimSpace(string(out)), err
}

// sh runs a script that must succeed, and logs it.
func sh(t *testing.T, format string, args ...any) string {
	t.Helper()
	script := fmt.Sprintf(format, args...)
	return runLogged(t, script, script)
}

func runLogged(t *testing.T, title, script string) string {
	t.Helper()
	began := time.Now()
	out, err := try(script)
	must(t, err)
	t.Logf("%.1fs: %.200s", time.Since(began).Seconds(), strings.Join(strings.Fields(title), " "))
	return out
}

// await repeats a script until it succeeds.
func await(t *testing.T, format string, args ...any) (out string) {
	t.Helper()
	eventually(t, func() (err error) {
		out, err = try(fmt.Sprintf(format, args...))
		return err
	})
	return out
}

// eventually repeats a check until it succeeds.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	end := time.Now().Add(patience)
	for err := check(); err != nil; err = check() {
		if time.Now().After(end) {
			t.Fatal(err)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// daemon starts a script that runs until the sandbox ends, with its output in /var/log. It returns the id of its process.
func daemon(t *testing.T, name, format string, args ...any) int {
	t.Helper()
	log, err := os.Create("/var/log/" + name + ".log")
	must(t, err)
	defer log.Close()
	cmd := exec.Command("bash", "-ec", fmt.Sprintf(format, args...))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setsid: true}
	must(t, cmd.Start())
	return cmd.Process.Pid
}

// quote returns a text as one word of the shell.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// running returns the processes of the sandbox that run quord with a verb.
func running(verb string) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range files {
		line, _ := os.ReadFile(file) // the process may have ended
		if words := strings.Split(string(line), "\x00"); len(words) > 1 && filepath.Base(words[0]) == "quord" && words[1] == verb {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			pids = append(pids, pid)
		}
	}
	return pids
}

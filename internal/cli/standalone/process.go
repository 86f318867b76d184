package standalone

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/cli/redisconf"
)

const (
	// readyLine is the text for which test fixtures wait.
	readyLine = "Ready to accept connections"
	// detachedVariable is set in the process that Detach starts.
	detachedVariable = "_QUORD_DETACHED"
)

// LogFile is the path of a log. Each write opens it anew, as in Redis, so that logrotate needs no signal. The trace of a crash
// goes to the file of the latest write, because a daemon has no standard error.
type LogFile string

func (path LogFile) Write(p []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return 0, err
	}
	_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // without a free descriptor, the earlier file stays
	n, err := f.Write(p)
	return n, errors.Join(err, f.Close())
}

// WritePID writes the pidfile, if there is one, and returns the function that removes it. As in Redis, a failure does not stop the start.
func WritePID(path string, log *slog.Logger) (remove func()) {
	if path == "" {
		return func() {}
	}
	own := fmt.Sprintln(os.Getpid())
	if err := os.WriteFile(path, []byte(own), 0o644); err != nil {
		log.Warn("the pidfile cannot be written", "error", err)
		return func() {}
	}
	return func() {
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() { // such as /dev/null
			return
		}
		if text, err := os.ReadFile(path); err == nil && string(text) == own { // the next server may have started already
			_ = os.Remove(path) // the next start replaces a file that stays
		}
	}
}

// Announce tells all who wait that the node accepts clients: the readers of the log, systemd, and the caller of Detach. The lines for
// out have the form of Redis, at every level of the log.
func Announce(s *redisconf.Settings, out io.Writer, log *slog.Logger) {
	say := func(kind string) {
		if s.Node.LogFormat == "json" {
			slog.New(slog.NewJSONHandler(out, nil)).Info(readyLine + " " + kind)
			return
		}
		fmt.Fprintf(out, "%d:M %s * %s %s\n", os.Getpid(), time.Now().Format("02 Jan 2006 15:04:05.000"), readyLine, kind)
	}
	if len(s.Binds) > 0 {
		say("tcp")
	}
	if s.Node.UnixSocket != "" {
		say("unix")
	}
	if s.NotifySocket != "" {
		if err := notify(s.NotifySocket, "STATUS="+readyLine+"\nREADY=1\n"); err != nil {
			log.Warn("systemd cannot be told that the node is ready", "error", err)
		}
	}
	if os.Getenv(detachedVariable) != "" {
		fmt.Fprintln(os.Stderr, readyLine)
	}
}

// A start asks systemd for askedTime at each askEvery.
const askEvery, askedTime = 5 * time.Second, time.Minute

// AskForTime keeps systemd from ending the start, until stop is called. Otherwise a long import would be killed and begun again for ever.
func AskForTime(s *redisconf.Settings) (stop func()) {
	if s.NotifySocket == "" {
		return func() {}
	}
	var mu sync.Mutex
	var stopped bool
	var ask func()
	ask = func() {
		mu.Lock()
		defer mu.Unlock()
		if !stopped {
			_ = notify(s.NotifySocket, fmt.Sprintf("STATUS=Loading the data\nEXTEND_TIMEOUT_USEC=%d\n", askedTime.Microseconds())) // Announce reports a failure
			time.AfterFunc(askEvery, ask)
		}
	}
	ask()
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
	}
}

func notify(socket, message string) error {
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	_, err = io.WriteString(conn, message)
	return errors.Join(err, conn.Close())
}

// MustDetach reports whether this process has to call Detach. The first process of a container stays, because the container ends with it.
func MustDetach(s *redisconf.Settings) bool {
	return s.Daemonize && os.Getenv(detachedVariable) == "" && os.Getpid() != 1
}

// Detach runs this command again in the background, with stdin as its input. It returns when the node there accepts clients, or has
// failed. Until then it copies the node's errors to messages.
func Detach(ctx context.Context, stdin string, messages io.Writer) error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(binary)
	cmd.Args, cmd.Env, cmd.Stdin = os.Args, append(os.Environ(), detachedVariable+"=1"), strings.NewReader(stdin)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(syscall.SIGTERM) }) // fails only if it has ended
	defer stop()
	for lines := bufio.NewReader(stderr); ; {
		line, err := lines.ReadString('\n')
		if line == readyLine+"\n" {
			return nil
		}
		fmt.Fprint(messages, line)
		if err != nil {
			_ = cmd.Wait() // ProcessState has the result
			return fmt.Errorf("the node in the background has ended: %s", cmd.ProcessState)
		}
	}
}

package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
)

// abortOnCrash makes a panic or a fatal error of the runtime end the process with SIGABRT. Go's default is exit code 2, which here
// tells a service manager that a restart is useless. The process leaves no core file, which would hold its keys and values and
// could fill the disk, unless GOTRACEBACK=crash asks for one.
func abortOnCrash() {
	debug.SetTraceback("crash")
	if os.Getenv("GOTRACEBACK") == "crash" {
		return
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}); err != nil {
		slog.Warn("a crash may leave a core file", "error", err)
	}
}

// surviveHangups keeps the node running when its terminal or the reader of its output ends, and when a tool for logs sends SIGHUP.
// systemd takes an end by SIGHUP or SIGPIPE for a clean one, and would not restart the node.
func surviveHangups(ctx context.Context, log *slog.Logger) {
	signal.Ignore(syscall.SIGPIPE)
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // for good: the node also needs it while it stops
	go func() {
		for {
			select {
			case <-hangups:
				log.Info("SIGHUP has no effect: a node reads its settings at its start, and certificates when they change")
			case <-ctx.Done():
				return
			}
		}
	}()
}

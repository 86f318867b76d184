package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lmittmann/tint"
	"github.com/quorddb/quord/internal/cli/standalone"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// closeWithin is the time limit for a graceful stop, beside the last save of redis-server. After it the process ends anyway, because all
// acknowledged writes are durable.
const closeWithin = 30 * time.Second

// leastMachine is the memory that a node with the least --memory needs under writes.
const leastMachine = 128 * config.MiB

func (a *app) serve() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node until SIGTERM or SIGINT",
		Long: "Run a node until SIGTERM or SIGINT.\n\n" +
			"--init and --join together let all nodes share one command line: they create a cluster when all nodes of the list are\n" +
			"up and none has one, and join it otherwise. A node that is not in the list only joins.\n\n" +
			"Every flag is also an environment variable (QUORD_PEER_ADDR for --peer-addr) and a key of the YAML file that\n" +
			"--config names; a flag goes before the environment, the environment before the file.\n\n" +
			"An empty directory needs --init (a new cluster) or --join (a member's peer address). Without either, the node\n" +
			"creates a cluster if all addresses are loopback. If the directory contains a node, that node continues.\n\n" +
			"A new node joins with a join token (--token-file or QUORD_TOKEN), unless --peer-addr is on loopback and there is no password.\n\n" +
			"Exit code 2 means that a restart is useless: the settings are wrong. A node that has left or was removed earlier exits\n" +
			"with 1, or with 2 if it has --stay-down. A crash ends the process with SIGABRT. SIGHUP has no effect.",
		Example: "  quord serve --init --dir ./data\n  quord serve --config /etc/quord/quord.yaml",
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) == 1 && slices.Contains([]string{".conf", ".yaml", ".yml"}, filepath.Ext(given[0])) {
				return usagef("a file of settings needs its flag: want `quord serve --config FILE`, or `quord redis-server FILE` for a redis.conf")
			}
			return args(cobra.NoArgs)(cmd, given)
		},
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			defer func() {
				if isUsage(err) && cmd.Flags().NFlag() == 0 && a.variable("QUORD_DIR") == "/data" { // the default command of the image
					err = fmt.Errorf("to replace the image of Redis, use quord:%s-redis instead, which also imports the data. This image runs the node of a cluster:\n%w",
						strings.ReplaceAll(thisBuild().Version, "+", "_"), err)
				}
			}()
			cfg, err := standalone.LoadServe(func() (config.Serve, error) { return config.Load(cmd.Flags(), a.environ) })
			if err != nil {
				return err
			}
			log := newLogger(a.err, cfg)
			if cfg.Dir, err = standalone.DirForServe(cfg, log); err != nil {
				return finalError{err}
			}
			if open := cfg.Exposed(); len(open) > 0 {
				log.Warn("no password guards these addresses: any client that reaches them can read and change everything",
					"open", open, "addr", cfg.Addr, "peer_addr", cfg.PeerAddr, "http_addr", cfg.HTTPAddr)
			}
			ready := func(n runningNode) {
				standalone.RenameLastSave(cfg.Dir, log)
				fmt.Fprintln(a.besideAudit(cfg), n.Banner())
			}
			if err = a.runNode(cmd.Context(), cfg, log, a.open, ready); cfg.StayDown && node.IsGone(err) {
				return finalError{err}
			}
			return standalone.WithOwner(err, cfg.Dir)
		},
	}
	config.Flags(cmd.Flags())
	cmd.Flags().SortFlags = false
	cmd.SetFlagErrorFunc(serveFlagError)
	return cmd
}

// serveFlagError names our setting for a flag of redis-server.
func serveFlagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return flagError(cmd, err)
	}
	if short := unknown.GetSpecifiedShortnames(); short != "" {
		// The library's message would show the rest of the word, and in -password=x that is a password.
		return usagef("unknown flag -%s: the flags of serve have long names and two dashes, such as --addr and --password", unknown.GetSpecifiedName())
	}
	if ours := config.InsteadOf(unknown.GetSpecifiedName()); ours != "" {
		return usagef("--%s is a flag of Redis: %s", unknown.GetSpecifiedName(), ours)
	}
	return flagError(cmd, err)
}

// besideAudit returns the standard output, unless the audit log needs it for itself.
func (a *app) besideAudit(cfg config.Serve) io.Writer {
	if cfg.Audit == "-" {
		return a.err
	}
	return a.out
}

// runNode runs a node until ctx ends or the node stops by itself. It calls ready when the node accepts clients.
func (a *app) runNode(ctx context.Context, cfg config.Serve, log *slog.Logger, open openFunc, ready func(runningNode)) error {
	followIndexes := tuneCollector(ctx, cfg)
	surviveHangups(ctx, log)
	if len(a.overridden) > 0 {
		log.Warn("flags are given with different values, and only the last one of each counts", "flags", a.overridden)
	}
	if cfg.Machine > 0 && cfg.Machine < leastMachine {
		log.Warn("this process may use too little memory, so the system may kill it under writes: raise the limit of its container",
			"available", cfg.Machine.String(), "needed", leastMachine.String())
	} else if cfg.Machine > 0 && cfg.Memory > cfg.Machine/2 {
		log.Warn("--memory is more than half of the memory that this process may use; the process needs more than --memory, so the system may kill it",
			"memory", cfg.Memory.String(), "available", cfg.Machine.String())
	}
	if room := cfg.RoomForSearch(); cfg.SearchMemory > room {
		log.Warn("--search-memory is too much for this machine beside --memory; the process needs up to twice what the indexes use, so the system may kill it",
			"search_memory", cfg.SearchMemory.String(), "safe", room.String())
	}
	n, err := open(ctx, cfg, log)
	if err != nil {
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			log.Info("stopped before the node was a member")
			return nil
		}
		return fmt.Errorf("start the node: %w", err)
	}
	followIndexes(n.SearchBytes)
	ready(n)

	ended := make(chan error, 1)
	go func() { ended <- n.Wait() }()
	select {
	case err := <-ended:
		return errors.Join(err, closeNode(n))
	case <-ctx.Done():
		log.Info("stopping")
		return closeNode(n)
	}
}

func closeNode(n runningNode) error {
	ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		return fmt.Errorf("stop the node: %w", err)
	}
	return nil
}

// newLogger returns a logger that writes text to a terminal and JSON otherwise, unless the settings say otherwise.
func newLogger(w io.Writer, cfg config.Serve) *slog.Logger {
	opts := &slog.HandlerOptions{Level: cfg.LogLevel}
	switch {
	case cfg.LogFormat != "json" && isTerminal(w):
		return terminalLogger(w, cfg.LogLevel)
	case cfg.LogFormat == "text":
		return slog.New(slog.NewTextHandler(w, opts))
	}
	return slog.New(slog.NewJSONHandler(w, opts))
}

// terminalLogger returns a logger with colours. The library lets escape sequences in values through, but these come from
// users: from keys, or from redis.log.
func terminalLogger(w io.Writer, level slog.Level) *slog.Logger {
	escapes := strings.NewReplacer("\x1b", "^[", `\x1b`, "^[") // it turns the latter into the former
	defuse := func(_ []string, a slog.Attr) slog.Attr {
		if kind := a.Value.Kind(); kind == slog.KindString || kind == slog.KindAny {
			if text := a.Value.String(); escapes.Replace(text) != text {
				return slog.String(a.Key, escapes.Replace(text))
			}
		}
		return a
	}
	return slog.New(tint.NewTextHandler(w, &tint.Options{Level: level, TimeFormat: "15:04:05.000", ReplaceAttr: defuse}))
}

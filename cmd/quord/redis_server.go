package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/cli/standalone"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/command"
)

// verbOfName returns the verb that the name of the binary stands for, if there is one.
func verbOfName(path string) []string {
	if name := filepath.Base(path); slices.Contains([]string{"redis-server", "valkey-server", "redis-cli", "valkey-cli"}, name) {
		return []string{name}
	}
	return nil
}

// withImpliedVerb puts redis-server before a command line without a verb that begins with a redis.conf or a setting of Redis. The entry
// point of Redis's image does the same, and Compose files rely on it.
func withImpliedVerb(root *cobra.Command, args []string) []string {
	if cmd, _, _ := root.Find(args); cmd != root || len(args) == 0 {
		return args
	}
	first, _, _ := strings.Cut(args[0], " ")
	if name, isOption := strings.CutPrefix(first, "--"); isOption && redisconf.Knows(name) || filepath.Ext(args[0]) == ".conf" {
		return append([]string{"redis-server"}, args...)
	}
	return args
}

func (a *app) redisServer() *cobra.Command {
	return &cobra.Command{
		Use:     "redis-server [redis.conf] [--SETTING VALUE ...] [-]",
		Aliases: []string{"valkey-server"},
		Short:   "Run a single node with the arguments and the redis.conf of Redis",
		Long: "Run a single node with the arguments and the redis.conf of Redis, until SIGTERM, SIGINT or SHUTDOWN. A link to this\n" +
			"binary with the name redis-server does the same. A - reads settings from the standard input.\n\n" +
			"The settings apply at every start: --port, --bind, --unixsocket, --dir, --requirepass, --aclfile, --maxmemory and\n" +
			"others. Those without a meaning, such as --hz, are named in the log. An unknown one stops the start, as does a\n" +
			"protection that Quord lacks. Clients on other machines need a password, unless you give --protected-mode no\n" +
			"or QUORD_PROTECTED_MODE=no. With --http-addr HOST:PORT or QUORD_HTTP_ADDR, the node serves the console and /metrics.\n\n" +
			"The first start imports the files of Redis in --dir, and leaves them as they are. The node keeps its own data in\n" +
			"quord-node below that directory. `quord serve` with the same --dir lets it grow into a cluster.\n\n" +
			"SAVE and BGSAVE write the files of Redis anew, and keep the old ones under other names. So do save points and a stop,\n" +
			"unless you set QUORD_AUTO_SAVE=false. To go back to Redis, stop the server, and run the same command once with\n" +
			"QUORD_SAVE_AND_EXIT=true. QUORD_IGNORE_REDIS_FILES=true starts the node although the files of Redis have other data.\n\n" +
			"For tests: with QUORD_TEMPORARY=true, and neither dir nor QUORD_DIR, the node starts empty, and its data is removed at its end.",
		Example:            "  quord redis-server --port 7000 --requirepass secret\n  quord redis-server /etc/redis/redis.conf --daemonize no",
		DisableFlagParsing: true, DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0:
			case args[0] == "--help", args[0] == "-h":
				return cmd.Help()
			case args[0] == "--version", args[0] == "-v": // fixtures parse the form of Redis
				_, err := fmt.Fprintf(a.out, "Redis server v=%s sha=00000000:0 malloc=go bits=64 build=0 (Quord %s)\n",
					command.RedisVersion(format.Number(registry.Format)), thisBuild().Version)
				return err
			}
			return a.startStandalone(cmd.Context(), args, cmd.CalledAs() == "valkey-server")
		},
	}
}

// startStandalone reads the settings, and runs the node here or in the background.
func (a *app) startStandalone(ctx context.Context, args []string, asValkey bool) (err error) {
	stdin := ""
	if redisconf.ReadsStdin(args) {
		if stdin, err = redisconf.ReadText(a.in); err != nil {
			return usagef("the standard input: %w", err)
		}
	}
	s, err := standalone.Load(args, stdin, a.environ)
	if err != nil {
		return finalError{err}
	}
	s.Files.Valkey = s.Files.Valkey || asValkey
	switch {
	case standalone.MustDetach(s):
		return standalone.Detach(ctx, stdin, a.err)
	case s.LogFile == "":
		return a.runStandalone(ctx, s, a.besideAudit(s.Node))
	}
	file := standalone.LogFile(s.LogFile)
	if _, err := file.Write(nil); err != nil {
		return finalError{fmt.Errorf("logfile: %w", err)}
	}
	err = a.runStandalone(ctx, s, file)
	if err != nil {
		newLogger(file, s.Node).Error("the node has failed", "error", err)
	}
	return err
}

// runStandalone runs the node until it stops. out gets its log.
func (a *app) runStandalone(ctx context.Context, s *redisconf.Settings, out io.Writer) (err error) {
	log := newLogger(out, s.Node)
	started := standalone.AskForTime(s)
	defer started()
	if a.variable("INVOCATION_ID") != "" { // systemd sets it
		node.ExpectForeignUnit()
	}
	if s.WorkDir != "" {
		if err := os.Chdir(s.WorkDir); err != nil {
			return fmt.Errorf("dir: %w", err)
		}
	}
	if s.Temporary {
		remove, failed := standalone.UseTemporaryDir(s)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, remove()) }()
		log.Warn("because of "+config.TemporaryName+", the node starts empty, and all its data is removed at its end", "dir", s.Node.Dir)
	}
	log.Info("Quord starts in the place of redis-server", "version", thisBuild().Version, "port", s.Shown["port"], "dir", s.Shown["dir"])
	if len(s.Ignored) > 0 {
		log.Warn("these settings of Redis have no meaning here; every write is on disk before its reply", "settings", strings.Join(s.Ignored, " "))
	}
	for _, warning := range s.Warnings {
		log.Warn(warning)
	}
	standalone.WarnOfVolume(s, log)
	if s.SaveAndExit && !node.Exists(filepath.Join(s.Node.Dir, redisconf.NodeDir)) {
		return fmt.Errorf("%s has no %s to save: give the same settings as to the server", s.Shown["dir"], redisconf.NodeDir)
	}
	dir, err := standalone.OpenDir(s.Node.Dir, s.Files)
	if errors.Is(err, standalone.ErrFilesHaveAll) {
		log.Info(standalone.ErrFilesHaveAll.Error())
		return checkImageDir(s)
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	dir.SaveMemory = int64(s.Node.Memory) / 8
	defer func() { err = dir.WithDump(err) }()
	if dir.Retired != "" {
		log.Warn("the files of Redis are newer than the node, which has taken no write, so a new node imports them. "+
			"The old one is kept; delete it when you no longer need it", "old", dir.Retired)
	}
	removePID := func() {}
	defer func() { removePID() }()
	if s.SaveAndExit {
		if err := saveAndExit(ctx, s.Node, dir, log); err != nil {
			return err
		}
		return checkImageDir(s)
	}
	var dump *server.Dump
	if s.Node.BackupTo == "" {
		save := func(ctx context.Context, connect func() net.Conn, job operator.Job) (time.Time, error) {
			return dir.Save(ctx, connect, job, log)
		}
		dump = server.NewDump(server.DumpConfig{
			Write: save, Unsaved: dir.Unsaved, LacksFile: dir.LacksFile, Points: s.SavePoints, SavedAt: dir.SavedAt(), RanBefore: dir.RanBefore,
			OnSignal: modeOfSignal(ctx, s),
		})
	}
	serving, shutdown := context.WithCancel(ctx)
	defer shutdown()
	open := func(ctx context.Context, cfg config.Serve, log *slog.Logger) (runningNode, error) {
		cfg.Dir = dir.Path
		return openNodeWith(ctx, cfg, log, dir.Fetch, &node.Standalone{
			Standalone: server.Standalone{Protected: s.Protected, Settings: s.Shown, Shutdown: shutdown, BeforeWrite: dir.BeforeWrite, Dump: dump},
			Binds:      s.Binds,
			OnLowDisk:  func() { dir.WarnOfSaves(log) },
			Prepare: func(ctx context.Context, connect func() net.Conn) error {
				removePID = standalone.WritePID(s.PIDFile, log) // only now, because the file may be that of a server which holds the port
				return dir.Prepare(ctx, s, connect, log)
			},
		})
	}
	err = a.runNode(serving, s.Node, log, open, func(runningNode) {
		started()
		standalone.Announce(s, out, log)
	})
	dir.Stopped(err)
	if err == nil && dump.HasAllWrites() {
		dir.MarkSaved()
	}
	return err
}

// modeOfSignal returns a function that tells the mode of the stop, after a signal has ended ctx.
func modeOfSignal(ctx context.Context, s *redisconf.Settings) func() server.StopMode {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	context.AfterFunc(ctx, func() { signal.Stop(interrupts) }) // a second signal must end the process
	return func() server.StopMode {
		signal.Stop(interrupts) // it waits for a delivery that is under way
		if len(interrupts) > 0 {
			return s.OnSIGINT
		}
		return s.OnSIGTERM
	}
}

// checkImageDir returns an error if Redis may look for its files in another directory.
func checkImageDir(s *redisconf.Settings) error {
	if s.ImageDir == "" {
		return nil
	}
	return fmt.Errorf("the data is saved in %s, but the settings of the image name %s: if your Redis reads that, move the files there first",
		s.Shown["dir"], s.ImageDir)
}

// saveAndExit runs the node without clients, until it has written the files of Redis.
func saveAndExit(ctx context.Context, cfg config.Serve, dir *standalone.Dir, log *slog.Logger) error {
	cfg.Dir, cfg.UnixSocket, cfg.HTTPAddr, cfg.BackupTo = dir.Path, "", "", ""
	if !node.Exists(cfg.Dir) {
		return errors.New("the import had not finished, so the files of Redis have all data")
	}
	tuneCollector(ctx, cfg)
	n, err := openNodeWith(ctx, cfg, log, nil, &node.Standalone{
		Prepare: func(ctx context.Context, connect func() net.Conn) error { return dir.Leave(ctx, connect, log) },
	})
	if err != nil {
		return err
	}
	return closeNode(n)
}

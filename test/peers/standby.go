package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/workload"
)

const (
	quordSource = "Quord, 1 node, with a standby"
	boardSize   = 200_000
)

var changingBoard = load{"ZINCRBY under a standby", 1}

// standbyDriver changes one member of a large sorted set. Its operations are the commands that the standby gets for that.
type standbyDriver struct{}

func (standbyDriver) fill(ctx context.Context, _ options, server *resp) error {
	const add = "for i = ARGV[1], ARGV[1] + 9999 do redis.call('zadd', KEYS[1], i, 'member:' .. i) end return 1"
	err := patiently(ctx, server, "QUORD.SETTING", "history", "1h")
	for first := 0; first < boardSize && err == nil; first += 10_000 {
		err = patiently(ctx, server, "EVAL", add, 1, "board", first)
	}
	return err
}

func (standbyDriver) prepare(context.Context, options, *resp, load) error { return nil }

func (standbyDriver) run(ctx context.Context, o options, server *resp, _ load) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	dest, standby := filepath.Join(o.work, "standby"), quord{nodes: 1}
	if err := standby.Start(ctx, 0); err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, standby.Stop(), os.RemoveAll(dest)) }()
	writer, err := startArchiver(ctx, dest, server.addrs[0])
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, interrupt(writer)) }()
	follower := exec.CommandContext(ctx, writer.Path, "standby", "follow", dest, "--addr", standby.addrs[0])
	follower.Stderr = os.Stderr
	if err := follower.Start(); err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, interrupt(follower)) }()

	from, to := workload.NewClient(server.addrs[0], 1), workload.NewClient(standby.addrs[0], 1)
	defer from.Close()
	defer to.Close()
	for range 2 { // the first change arrives with the whole set
		if m, err = changeBoard(ctx, from, to); err != nil {
			break
		}
	}
	return m, err
}

// changeBoard changes a score, and waits until the standby has it.
func changeBoard(ctx context.Context, source, standby *redis.Client) (m measurement, err error) {
	commands := func() (int64, error) {
		return strconv.ParseInt(standby.InfoMap(ctx, "stats").Item("Stats", "total_commands_processed"), 10, 64)
	}
	before, err1 := commands()
	begun := time.Now()
	score, err2 := source.ZIncrBy(ctx, "board", 1, "member:7").Result()
	if err := errors.Join(err1, err2); err != nil {
		return m, err
	}
	own := int64(2) // the first INFO, and the last ZSCORE
	for ; standby.ZScore(ctx, "board", "member:7").Val() != score; own++ {
		if err := workload.Sleep(ctx, 50*time.Millisecond); err != nil {
			return m, fmt.Errorf("the standby does not get the score: %w", err)
		}
	}
	after, err := commands()
	return measurement{operations: after - before - own, perSecond: 1 / time.Since(begun).Seconds()}, err
}

func writeStandby(out io.Writer, r *results) {
	if m, ok := r.median(quordSource, changingBoard); ok {
		fmt.Fprintf(out, "| a standby gets one ZINCRBY in a sorted set of %d | after %.1f s, with %d commands | |\n", boardSize, 1/m.perSecond, m.operations)
	}
}

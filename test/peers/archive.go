package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// The group archive measures a backup and its restore beside Valkey's SAVE and load of the same keys, the lag of `quord backup --follow`, the replay of its files,
// and what a change costs a standby.

const (
	quordRestore = "Quord, 1 node, restore"
	quordSmall   = "Quord, 1 node, --memory 576MiB"
	valkeyLoad   = "Valkey, load"
	quordArchive = "Quord, 3 nodes, archive"
	// archiveFor is the shortest time of the writes that are archived.
	archiveFor = 10 * time.Second
)

var (
	saving      = load{"save", 1}
	savingInUse = load{"save beside a client", 1}
	loading     = load{"load", 1}
	highestRate = load{"SET", 16}
	archiving   = load{"archive", 16}
	replaying   = load{"replay", 1}
)

func archiveSystems(o options) []system {
	q := &quord{resp: resp{name: quordRestore, loads: []load{saving, loading}}, nodes: 1}
	v := &redisServer{resp: resp{name: valkeyLoad, loads: []load{saving, loading}}, work: o.work, flags: []string{"--enable-debug-command", "local"}}
	three := &quord{resp: resp{name: quordArchive, loads: []load{highestRate, archiving, replaying}}, nodes: 3}
	small := &quord{resp: resp{name: quordSmall, loads: []load{saving, savingInUse}}, nodes: 1, flags: []string{"--memory", "576MiB"}}
	source := &quord{resp: resp{name: quordSource, loads: []load{changingBoard}}, nodes: 1}
	return []system{
		driven{q, &q.resp, restorer{q: q}},
		driven{small, &small.resp, saver{}},
		driven{v, &v.resp, reloader{}},
		driven{three, &three.resp, new(archiver)},
		driven{source, &source.resp, standbyDriver{}},
	}
}

// verb runs quord. It returns the output, and a measurement of one operation with the processor time of that process.
func verb(ctx context.Context, args ...string) (out []byte, m measurement, err error) {
	binary, err := cluster.Binary()
	if err != nil {
		return nil, m, err
	}
	var errs strings.Builder
	cmd, begun := exec.CommandContext(ctx, binary, args...), time.Now()
	cmd.Stderr = &errs
	if out, err = cmd.Output(); err != nil {
		return nil, m, fmt.Errorf("quord %s: %w: %s", args[0], err, &errs)
	}
	return out, measurement{operations: 1, perSecond: 1 / time.Since(begun).Seconds(), verbCPU: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}, nil
}

// savedValues is the data of the backup: -copy MB in values of 1,000 B.
type savedValues struct{}

func (savedValues) count(o options) int { return max(o.copied*1000, 1) }

func (v savedValues) fill(ctx context.Context, o options, server *resp) error {
	return server.fillRandomly(ctx, v.count(o), "data:%011d", 1000)
}

// restorer takes a backup, and restores it into a new node.
type restorer struct {
	savedValues
	q *quord
}

func (r restorer) prepare(ctx context.Context, _ options, _ *resp, l load) error {
	if l == saving {
		return nil
	}
	if err := r.q.Stop(); err != nil {
		return err
	}
	return r.q.Start(ctx, 0)
}

func (restorer) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	if l == saving {
		_, m, err := verb(ctx, "backup", filepath.Join(o.work, "backup"), "--addr", server.addrs[0])
		return m, err
	}
	_, m, err := verb(ctx, "restore", filepath.Join(o.work, "backup"), "--addr", server.addrs[0])
	return m, errors.Join(err, os.RemoveAll(filepath.Join(o.work, "backup")))
}

// saver takes backups of two fifths of the data: of an idle node, and beside a client with ten SETs a second.
type saver struct{}

func (saver) part(o options) options {
	o.copied = o.copied * 2 / 5
	return o
}

func (s saver) fill(ctx context.Context, o options, server *resp) error {
	return savedValues{}.fill(ctx, s.part(o), server)
}

func (saver) prepare(context.Context, options, *resp, load) error { return nil }

func (saver) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	writing, stop := context.WithCancel(ctx)
	written := make(chan error, 1)
	go func() {
		client := workload.NewClient(server.addrs[0], 1)
		defer client.Close()
		var err error
		for l == savingInUse && err == nil && workload.Sleep(writing, 100*time.Millisecond) == nil {
			err = client.Set(ctx, "key", "value", 0).Err()
		}
		written <- err
	}()
	dest := filepath.Join(o.work, "small")
	_, m, err := verb(ctx, "backup", dest, "--addr", server.addrs[0])
	stop()
	return m, errors.Join(err, <-written, os.RemoveAll(dest))
}

// reloader makes Valkey save its keys, and load them when it is empty.
type reloader struct{ savedValues }

func patiently(ctx context.Context, server *resp, command ...any) error {
	client := redis.NewClient(&redis.Options{Addr: server.addrs[0], ReadTimeout: time.Hour})
	defer client.Close()
	return client.Do(ctx, command...).Err()
}

func (reloader) prepare(ctx context.Context, _ options, server *resp, l load) error {
	if l == saving {
		return nil
	}
	return errors.Join(patiently(ctx, server, "FLUSHDB"), patiently(ctx, server, "MEMORY", "PURGE"))
}

func (reloader) run(ctx context.Context, _ options, server *resp, l load) (measurement, error) {
	begun, command := time.Now(), []any{"DEBUG", "RELOAD", "NOSAVE"}
	if l == saving {
		command = []any{"SAVE"}
	}
	err := patiently(ctx, server, command...)
	return measurement{operations: 1, perSecond: 1 / time.Since(begun).Seconds()}, err
}

// archiver finds the highest rate of writes with history, archives half of it, and replays that.
type archiver struct{ highest float64 }

func (*archiver) fill(ctx context.Context, o options, server *resp) error {
	return errors.Join(server.Fill(ctx, o), patiently(ctx, server, "QUORD.SETTING", "history", "1h"))
}

func (*archiver) prepare(context.Context, options, *resp, load) error { return nil }

func (a *archiver) run(ctx context.Context, o options, server *resp, l load) (m measurement, err error) {
	dest := filepath.Join(o.work, "archive")
	switch l {
	case highestRate:
		m, err = server.Run(ctx, o, l)
		a.highest = m.perSecond
		return m, err
	case archiving:
		return a.archive(ctx, o, server, dest)
	}
	out, m, err := verb(ctx, "restore", dest, "--at", "latest", "--dry-run", "--replace", "--json", "--addr", server.addrs[0])
	if err != nil {
		return m, err
	}
	var result struct{ Changes int64 }
	err = json.Unmarshal(out, &result)
	m.operations, m.perSecond = result.Changes, m.perSecond*float64(result.Changes)
	return m, err
}

// archive measures the writes beside a follower. Its p99 is the highest lag.
func (a *archiver) archive(ctx context.Context, o options, server *resp, dest string) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, o.duration+10*time.Minute)
	defer cancel()
	follower, err := startArchiver(ctx, dest, server.addrs[0])
	if err != nil {
		return m, err
	}
	defer func() {
		err = errors.Join(err, interrupt(follower))
		m.verbCPU = follower.ProcessState.UserTime() + follower.ProcessState.SystemTime()
	}()
	lag, begun := make(chan time.Duration), time.Now()
	writing, stop := context.WithCancel(ctx)
	go func() {
		var highest time.Duration
		for workload.Sleep(writing, 20*time.Millisecond) == nil {
			highest = max(highest, min(time.Since(begun), time.Since(archivedUntil(dest))))
		}
		lag <- highest
	}()
	report, err := server.run(ctx, bench.Config{
		Addrs: server.addrs, Clients: o.connections, Pipeline: archiving.pipeline, Duration: max(o.duration, archiveFor), Rate: a.highest / 2,
		MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys), Sets: 1,
	})
	stop()
	return measurement{operations: report.Operations, perSecond: report.PerSecond, p99: <-lag}, err
}

// startArchiver starts `quord backup --follow`, and waits for its first backup.
func startArchiver(ctx context.Context, dest, addr string) (*exec.Cmd, error) {
	binary, err := cluster.Binary()
	if err != nil {
		return nil, err
	}
	follower := exec.CommandContext(ctx, binary, "backup", dest, "--follow", "--addr", addr)
	follower.Stderr = os.Stderr
	taken, err := follower.StdoutPipe()
	if err == nil {
		err = follower.Start()
	}
	if err != nil {
		return nil, err
	}
	if _, err := taken.Read(make([]byte, 1024)); err != nil { // the line about its first backup
		return nil, errors.Join(fmt.Errorf("the follower has taken no backup: %w", err), follower.Wait())
	}
	return follower, nil
}

// interrupt ends a process as Ctrl-C does.
func interrupt(cmd *exec.Cmd) error { return errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()) }

// archivedUntil returns the time in the name of an archive's last file.
func archivedUntil(dest string) time.Time {
	files, _ := filepath.Glob(filepath.Join(dest, "changes-*", "*", "*.changes")) // the pattern is valid
	if len(files) == 0 {
		return time.Time{}
	}
	millis, _ := strconv.ParseInt(strings.Split(filepath.Base(files[len(files)-1]), "-")[1], 10, 64) // 0 shows as a lag
	return time.UnixMilli(millis)
}

func writeArchive(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. The files are in a directory. The writes are SETs of %d B to %d keys.\n\n", machine(), o.size, o.keys)
	fmt.Fprint(out, "| subject | result | CPU time |\n|---|--:|--:|\n")
	if m, ok := r.median(quordArchive, archiving); ok {
		fmt.Fprintf(out, "| the archive's highest lag at %.0f writes a second, half of what three nodes take with history | %.1f s | command %.1f us a change |\n",
			m.perSecond, m.p99.Seconds(), float64(m.verbCPU.Microseconds())/float64(m.operations))
	}
	if m, ok := r.median(quordArchive, replaying); ok {
		fmt.Fprintf(out, "| `quord restore --at latest --dry-run` replays them | %.0f a second | command %.1f us a change |\n",
			m.perSecond, float64(m.verbCPU.Microseconds())/float64(m.operations))
	}
	writeStandby(out, r)
	seconds := func(m measurement) float64 { return m.cpu * float64(m.operations) / 1e6 }
	saved, compared := r.median(valkeyLoad, saving)
	if m, ok := r.median(quordRestore, saving); ok && compared {
		fmt.Fprintf(out, "| `quord backup` of %d values of 1,000 B, which Valkey saves in %.1f s | %.1f s, %.1f times | node %.1f s, command %.1f s |\n",
			savedValues{}.count(o), 1/saved.perSecond, 1/m.perSecond, saved.perSecond/m.perSecond, seconds(m), m.verbCPU.Seconds())
	}
	idle, measured := r.median(quordSmall, saving)
	if m, ok := r.median(quordSmall, savingInUse); ok && measured {
		mb := saver{}.part(o).copied
		fmt.Fprintf(out, "| `quord backup` of %d MB with `--memory 576MiB` | %.1f s | node %.1f s a GB |\n", mb, 1/idle.perSecond, seconds(idle)*1000/float64(mb))
		fmt.Fprintf(out, "| the same beside ten SETs a second | %.2f of that rate | node %.1f s a GB |\n", m.perSecond/idle.perSecond, seconds(m)*1000/float64(mb))
	}
	theirs, compared := r.median(valkeyLoad, loading)
	if compared {
		fmt.Fprintf(out, "| Valkey loads %d values of 1,000 B | %.1f s | %.1f s |\n", savedValues{}.count(o), 1/theirs.perSecond, seconds(theirs))
	}
	if m, ok := r.median(quordRestore, loading); ok {
		multiple := ""
		if compared {
			multiple = fmt.Sprintf(", %.1f times", theirs.perSecond/m.perSecond)
		}
		fmt.Fprintf(out, "| `quord restore` of them into one node | %.1f s%s | node %.1f s, command %.1f s |\n",
			1/m.perSecond, multiple, seconds(m), m.verbCPU.Seconds())
	}
}

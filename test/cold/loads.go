package cold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/test/workload"
)

// anyKey is a key of the data set in a command of package bench.
const anyKey = "key:__rand_int__"

func command(text string) bench.Config { return bench.Config{Command: strings.Fields(text)} }

func nameOf(number int) string { return fmt.Sprintf("key:%012d", number) }

// shuffled returns the numbers of the data set in random order.
func (t *trial) shuffled() []int { return rand.New(rand.NewPCG(1, 1)).Perm(t.keys) }

// inOrderOfPages returns them in the order in which a collection stores their names. In any other, each would cost the read of a cold page.
func (t *trial) inOrderOfPages() []int {
	numbers, positions := t.shuffled(), make([]uint64, t.keys)
	for i := range positions {
		positions[i] = record.HashOf([]byte(nameOf(i)))
	}
	slices.SortFunc(numbers, func(a, b int) int { return cmp.Compare(positions[a], positions[b]) })
	return numbers
}

// fill stores the data set in an order. Each command has the given words, and then many names with values that cannot be compressed.
func (t *trial) fill(ctx context.Context, order []int, pair func(name string, value []byte) []any, words ...any) error {
	client, noise := workload.NewClient(t.leader.Addr, 1), rand.NewChaCha8([32]byte{})
	defer client.Close()
	for numbers := range slices.Chunk(order, 400_000/t.size) {
		args := slices.Clone(words)
		for _, i := range numbers {
			value := make([]byte, t.size)
			_, _ = noise.Read(value) // never fails
			args = append(args, pair(nameOf(i), value)...)
		}
		for err := client.Do(ctx, args...).Err(); err != nil; err = client.Do(ctx, args...).Err() {
			if !strings.HasPrefix(err.Error(), "TRYAGAIN") && !strings.HasPrefix(err.Error(), "UNCERTAIN") { // the disk is behind
				return fmt.Errorf("fill: %w", err)
			}
		}
	}
	return t.awaitRest(ctx)
}

func nameAndValue(name string, value []byte) []any { return []any{name, value} }

// awaitRest waits until compactions have ended, but at most for ten minutes.
func (t *trial) awaitRest(ctx context.Context) error {
	for before, end := -1.0, time.Now().Add(10*time.Minute); time.Now().Before(end); {
		written, err := t.cluster.Metric(ctx, "quord_store_tables_written_bytes_total")
		if err != nil || written == before {
			return err
		}
		before = written
		if err := workload.Sleep(ctx, 3*time.Second); err != nil {
			return err
		}
	}
	return nil
}

// strings fills the cluster with strings of a size, and measures the plain commands on them.
func (t *trial) strings(ctx context.Context, size int) error {
	t.keys, t.size = t.mb*1e6/size, size
	if err := t.fill(ctx, t.shuffled(), nameAndValue, "MSET"); err != nil {
		return err
	}
	if _, err := t.load(ctx, t.fresh(bench.Config{Gets: 1})); err != nil { // warms the caches
		return err
	}
	t.heading(fmt.Sprintf("cold values of %d B", size))
	return t.rows(ctx,
		row{"GET", bench.Config{Gets: 1}},
		row{"GET in pipelines of 16", bench.Config{Gets: 1, Pipeline: 16}},
		row{"GET through another node", bench.Config{Gets: 1, Addrs: []string{t.other.Addr}}},
		row{"SET", bench.Config{Sets: 1}},
		row{"SET in pipelines of 16", bench.Config{Sets: 1, Pipeline: 16}},
		row{"SET with a condition", command("SET " + anyKey + " __data__ XX")},
		row{"GET and SET, 1:1", bench.Config{Gets: 1, Sets: 1}},
		row{"EXPIRE", command("EXPIRE " + anyKey + " 100000")},
		row{"a script on a cold and a hot key", bench.Config{Command: []string{
			"EVAL", "redis.call('INCR', KEYS[2]) return redis.call('SETRANGE', KEYS[1], 0, 'x')", "2", anyKey, "hot",
		}}},
	)
}

func (t *trial) shortStrings(ctx context.Context) error { return t.strings(ctx, 200) }

// longStrings also measures the work in the background, and three replicas.
func (t *trial) longStrings(ctx context.Context) error {
	if err := t.strings(ctx, 1000); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{t.manyKeys, t.hotKey, t.restart, t.backup, t.replicas, t.expiry, t.eviction} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// manyKeys measures one client's MGET, when the compactions for earlier writes have ended.
func (t *trial) manyKeys(ctx context.Context) error {
	if err := t.awaitRest(ctx); err != nil {
		return err
	}
	c := command("MGET" + strings.Repeat(" "+anyKey, 100))
	c.Clients = 1
	report, err := t.load(ctx, t.fresh(c))
	took := time.Duration(report.Latency.All.P50) * time.Microsecond
	t.note("Without compactions, one client's MGET of 100 keys takes %s, as long as %.0f reads one after the other.", took.Round(time.Millisecond), float64(took)/float64(t.oneRead))
	return err
}

// hotKey measures how cold writes delay those of a hot key, for long enough to include a checkpoint.
func (t *trial) hotKey(ctx context.Context) error {
	hot := command("SET hot __data__")
	hot.Clients, hot.Rate, hot.Duration = 4, 200, 4*t.duration
	alone, err := t.load(ctx, hot)
	cold, ended := t.fresh(bench.Config{Sets: 1, Rate: 600, Duration: hot.Duration}), make(chan error)
	go func() {
		_, err := t.load(ctx, cold)
		ended <- err
	}()
	beside, besideErr := t.load(ctx, hot)
	t.note("The p99 of a hot key's SET is %.1f ms alone, and %.1f ms beside 600 cold SETs a second.", float64(alone.Latency.All.P99)/1000, float64(beside.Latency.All.P99)/1000)
	return errors.Join(err, besideErr, <-ended)
}

// restart kills the node after cold writes, which it has to evaluate again.
func (t *trial) restart(ctx context.Context) error {
	if _, err := t.load(ctx, t.fresh(bench.Config{Sets: 1, Pipeline: 16})); err != nil {
		return err
	}
	if err := t.leader.Kill(); err != nil {
		return err
	}
	begun := time.Now()
	if err := errors.Join(t.leader.Start(), t.leader.WaitReady(ctx)); err != nil {
		return err
	}
	t.note("After kill -9 under cold SETs, the node serves again in %.1f s.", time.Since(begun).Seconds())
	_, err := t.cluster.WaitHealthy(ctx, t.leader, func(admin.Status) bool { return true })
	return errors.Join(err, t.awaitRest(ctx))
}

// whole measures work that reads all data once.
func (t *trial) whole(name string, work func() error) error {
	readsBefore, _ := t.disk.Reads()
	begun := time.Now()
	if err := work(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	reads, _ := t.disk.Reads()
	t.note("%s reads %.0f MB/s, with one read of the disk for %.0f keys.", name, float64(t.mb)/time.Since(begun).Seconds(), float64(t.keys)/float64(reads-readsBefore))
	return nil
}

func (t *trial) backup(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "quord-backup-")
	if err != nil {
		return err
	}
	err = t.whole("A backup", func() error { return t.cluster.Do(ctx, t.leader, "backup", filepath.Join(dir, "backup")) })
	return errors.Join(err, os.RemoveAll(dir))
}

// replicas copies the tablet to the other nodes, and measures writes that all three have to read for.
func (t *trial) replicas(ctx context.Context) error {
	grow := func(replicas int) error {
		if err := t.cluster.Do(ctx, t.leader, "set", "replicas", strconv.Itoa(replicas)); err != nil {
			return err
		}
		for {
			held, err := t.cluster.Metric(ctx, "quord_tablets_held")
			if err != nil || int(held) >= replicas {
				return err
			}
			if err := workload.Sleep(ctx, 250*time.Millisecond); err != nil {
				return err
			}
		}
	}
	if err := t.whole("The copy for a new replica", func() error { return grow(2) }); err != nil {
		return err
	}
	if err := grow(3); err != nil {
		return err
	}
	if _, err := t.cluster.WaitHealthy(ctx, t.leader, func(admin.Status) bool { return true }); err != nil {
		return err
	}
	if err := errors.Join(t.awaitRest(ctx), t.findLeader(ctx)); err != nil {
		return err
	}
	return t.rows(ctx,
		row{"SET with three replicas on this disk", bench.Config{Sets: 1}},
		row{"the same in pipelines of 16", bench.Config{Sets: 1, Pipeline: 16}},
	)
}

// expiry lets scattered keys expire at one moment, when they are cold again.
func (t *trial) expiry(ctx context.Context) error {
	at := time.Now().Add(3 * t.duration)
	set, err := t.load(ctx, t.fresh(command(fmt.Sprint("PEXPIREAT ", anyKey, " ", at.UnixMilli()))))
	if err != nil {
		return err
	}
	for _, n := range t.cluster.Nodes { // a restart empties the caches
		if err := errors.Join(n.Terminate(ctx), n.Start(), n.WaitReady(ctx)); err != nil {
			return err
		}
	}
	if err := errors.Join(workload.Sleep(ctx, time.Until(at)), t.findLeader(ctx)); err != nil {
		return err
	}
	before, err := t.cluster.Metric(ctx, "quord_keys_expired_total")
	if err != nil {
		return err
	}
	return t.row(ctx, "scattered keys expire, with three replicas", func() (int64, error) {
		for {
			expired, err := t.cluster.Metric(ctx, "quord_keys_expired_total")
			if err != nil || expired >= 0.9*float64(set.Operations) { // some keys were drawn twice
				return int64(expired - before), err
			}
			if err := workload.Sleep(ctx, 100*time.Millisecond); err != nil {
				return 0, err
			}
		}
	})
}

// eviction writes new keys, each of which displaces a cold one.
func (t *trial) eviction(ctx context.Context) error {
	s, err := t.cluster.Status(ctx, t.leader)
	if err != nil {
		return err
	}
	client := workload.NewClient(t.leader.Addr, 1)
	defer client.Close()
	if err := client.Do(ctx, "CONFIG", "SET", "maxmemory", s.Tablets.Bytes, "maxmemory-policy", "allkeys-lru").Err(); err != nil {
		return err
	}
	return t.row(ctx, "keys are evicted for new ones, with three replicas", func() (int64, error) {
		c := command("SET new:__rand_int__ __data__")
		c.Keys = 1e12
		if _, err := t.load(ctx, t.fresh(c)); err != nil {
			return 0, err
		}
		evicted, err := t.cluster.Metric(ctx, "quord_keys_evicted_total")
		return int64(evicted), err
	})
}

// collections measures one hash and one sorted set, each with half of the data.
func (t *trial) collections(ctx context.Context) error {
	const memberBytes = 100 // in both trees of a sorted set
	t.keys, t.size = t.mb*1e6/2/(200+memberBytes), 200
	order, score := t.inOrderOfPages(), 0
	scored := func(name string, _ []byte) []any {
		score++
		return []any{score, name}
	}
	if err := errors.Join(t.fill(ctx, order, nameAndValue, "HSET", "hash"), t.fill(ctx, order, scored, "ZADD", "zset")); err != nil {
		return err
	}
	t.heading(fmt.Sprintf("collections of %d elements", t.keys))
	far := command("HGET hash " + anyKey)
	far.Addrs = []string{t.other.Addr}
	return t.rows(ctx,
		row{"HGET", command("HGET hash " + anyKey)},
		row{"HGET through another node", far},
		row{"HSET", command("HSET hash " + anyKey + " __data__")},
		row{"ZINCRBY", command("ZINCRBY zset 100000 " + anyKey)},
	)
}

package day

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// step is one event of the day.
type step struct {
	name   string // in -steps; a step without one is always taken
	title  string
	do     func(*day, context.Context) error
	excuse excuse
}

// steps lists all steps in their order. The backup precedes the repair, which frees its room only after a while.
var steps = []step{
	{"", "fill at full speed", (*day).fill, excuse{waits: true}},
	{"", "calm", (*day).calm, excuse{}},
	{"join", "a second node joins", func(d *day, ctx context.Context) error { return d.join(ctx, 1) }, excuse{}},
	{"kill", "a copy to a third node begins", (*day).beginCopy, excuse{}},
	{"kill", "kill -9 of the leader, and start", (*day).kill, excuse{waits: true, failures: true}},
	{"join", "the third node joins", func(d *day, ctx context.Context) error { return d.join(ctx, 2) }, excuse{}},
	{"restart", "each node restarts", (*day).restart, excuse{}},
	{"absence", "a follower is absent", (*day).absence, excuse{}},
	{"backup", "a backup", (*day).backup, excuse{}},
	{"outdated", "a follower misses more than the log keeps", (*day).outdated, excuse{}},
	{"damage", "a file of the leader is damaged", (*day).damage, excuse{}},
	{"split", "a split", (*day).split, excuse{}},
	{"", "read back", (*day).readBack, excuse{}},
}

// choose returns the steps for a list of names with commas, and the number of nodes that they begin with.
func choose(list string) (chosen []step, nodes int, err error) {
	names := strings.Split(list, ",")
	for _, name := range names {
		if !slices.ContainsFunc(steps, func(s step) bool { return s.name == name }) {
			return nil, 0, fmt.Errorf("there is no step %q; -help lists the steps", name)
		}
	}
	nodes = 3
	if slices.Contains(names, "join") {
		nodes = 1
	} else if slices.Contains(names, "kill") {
		return nil, 0, errors.New("the step kill interrupts a join, so it needs the step join")
	}
	return slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return s.name != "" && !slices.Contains(names, s.name) }), nodes, nil
}

// fill stores all keys in one tablet, as a program with transactions has it.
func (d *day) fill(ctx context.Context) error {
	if err := d.cluster.Do(ctx, d.cluster.Nodes[0], "set", "split", "never"); err != nil {
		return err
	}
	if err := d.load.write(ctx, 0, d.data.steady, 0); err != nil {
		return err
	}
	return d.settle(ctx, d.cluster.Nodes[0])
}

// calm starts the steady clients, and measures them without an event.
func (d *day) calm(ctx context.Context) error {
	d.load.start(d.rate)
	return workload.Sleep(ctx, 5*time.Second)
}

func (d *day) join(ctx context.Context, i int) error {
	n, err := d.node(i)
	if err != nil {
		return err
	}
	return d.settle(ctx, n)
}

func (d *day) beginCopy(ctx context.Context) error {
	n, err := d.node(2)
	if err != nil {
		return err
	}
	return d.awaitMetric(ctx, d.patience, n, receivedBytes, float64(d.size*mb/50))
}

// kill ends when both voters take writes again. Until the killed one is back, the other is no majority.
func (d *day) kill(ctx context.Context) error {
	leader, _, err := d.leader(ctx)
	if err != nil {
		return err
	}
	if err := leader.Kill(); err != nil {
		return err
	}
	voters, third := d.cluster.Nodes[:2], d.cluster.Nodes[2]
	received, err := third.Metric(ctx, receivedBytes)
	if err := errors.Join(err, leader.Start()); err != nil {
		return err
	}
	d.note("after %.0f MB of the copy", received/mb)
	d.want(int(received/mb) < d.size, "the copy had ended before the kill")
	for _, n := range voters {
		if err := d.await(ctx, d.patience, func() error { return d.load.pools[n].Del(ctx, "absent").Err() }); err != nil {
			return err
		}
	}
	return nil
}

func (d *day) restart(ctx context.Context) error {
	for _, n := range d.cluster.Nodes {
		begun := time.Now()
		if err := d.stop(ctx, n); err != nil {
			return err
		}
		received, err := d.resume(ctx, n)
		if err != nil {
			return err
		}
		d.note("%.0f s", time.Since(begun).Seconds())
		d.want(received < d.size/2, "%s received %d MB", n.Name, received)
	}
	return nil
}

// absence lets a follower miss 200 MB a minute, besides the steady writes.
func (d *day) absence(ctx context.Context) error {
	away, back, received, err := d.withoutFollower(ctx, 1, time.Duration(d.missed())*time.Minute/200)
	d.want(received <= 2*d.missed(), "it received more than twice what it had missed")
	d.want(back <= away, "it took longer to catch up than it was away")
	return err
}

// outdated lets a follower miss half the tablet's size, at 20 MB a second. So a copy replaces its replica.
func (d *day) outdated(ctx context.Context) error {
	_, _, received, err := d.withoutFollower(ctx, d.size/2/d.missed(), time.Duration(d.missed())*time.Second/20)
	d.want(err != nil || received >= d.size, "it needed no copy")
	return err
}

// withoutFollower stops a follower, writes the keys after the steady ones several times, and lets the follower catch up.
func (d *day) withoutFollower(ctx context.Context, times int, each time.Duration) (away, back time.Duration, received int, err error) {
	_, follower, err := d.leader(ctx)
	if err == nil {
		err = d.stop(ctx, follower)
	}
	left := time.Now()
	for i := 0; err == nil && i < times; i++ {
		err = d.load.write(ctx, d.data.steady, len(d.data.keys)-d.data.steady, each)
	}
	if err != nil {
		return 0, 0, 0, err
	}
	away = time.Since(left)
	received, err = d.resume(ctx, follower)
	back = time.Since(left) - away
	d.note("missed %d MB in %.0f s; received %d MB in %.0f s", times*d.missed(), away.Seconds(), received, back.Seconds())
	return away, back, received, err
}

func (d *day) backup(ctx context.Context) error {
	dir := filepath.Join(d.cluster.Dir, "backup")
	err := d.cluster.Do(ctx, d.cluster.Nodes[0], "backup", dir)
	size := int(bytesIn(dir) / mb)
	d.note("%d MB", size)
	d.want(err == nil, "%v", err)
	d.want(err != nil || size >= d.size, "the backup is smaller than the values")
	return os.RemoveAll(dir)
}

// damage damages a file of the running leader, and waits for the repair. If no request meets the damage, because the file has only old values
// or is cached, it damages a further one.
func (d *day) damage(ctx context.Context) error {
	n, _, err := d.leader(ctx)
	if err != nil {
		return err
	}
	var files []string
	begun, random := time.Now(), rand.New(rand.NewPCG(1, 1))
	err = d.await(ctx, 5*time.Minute, func() error {
		file, err := damageFile(n.Dir, random)
		if err != nil {
			return err
		}
		files = append(files, file)
		return d.awaitMetric(ctx, 15*time.Second, n, "quord_damage_found_total", 0)
	})
	if err != nil {
		return err
	}
	d.note("%s, found after %.0f s", strings.Join(files, ", "), time.Since(begun).Seconds())
	if err := d.awaitMetric(ctx, d.patience, n, "quord_replicas_mended_total", 0); err != nil {
		return err
	}
	return d.settle(ctx, n)
}

func (d *day) split(ctx context.Context) error {
	err := d.cluster.Do(ctx, d.cluster.Nodes[0], "split", "0")
	d.want(err == nil, "%v", err)
	return d.settle(ctx, d.cluster.Nodes[0])
}

// readBack ends the load, counts the keys, and checks data.sample. Each node answers a third from its own replicas.
func (d *day) readBack(ctx context.Context) error {
	d.load.close()
	var replicas []*redis.Client
	for _, n := range d.cluster.Nodes {
		client := redis.NewClient(&redis.Options{
			Addr: n.Addr, ReadTimeout: time.Minute, OnConnect: func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() },
		})
		defer client.Close()
		replicas = append(replicas, client)
	}
	keys, total := d.data.sample()
	err := inBatches(len(keys), func(from, to int) error {
		var names []string
		for _, key := range keys[from:to] {
			names = append(names, name(key))
		}
		return retry(ctx, 5*time.Second, func() error { // a follower may not have applied the last writes yet
			values, err := replicas[from/batchKeys%len(replicas)].MGet(ctx, names...).Result()
			for i := 0; err == nil && i < len(values); i++ {
				got, _ := values[i].(string)
				err = d.data.check(keys[from+i], got)
			}
			return err
		})
	})
	if err != nil {
		return err
	}
	d.note("%d of %d keys", len(keys), total)
	repairs, err1 := d.cluster.Metric(ctx, "quord_replicas_mended_total")
	damaged, err2 := d.cluster.Metric(ctx, "quord_replicas_damaged")
	stored, err3 := replicas[0].DBSize(ctx).Result()
	d.want(repairs <= 1 && damaged == 0, "%.0f replicas were repaired, and %.0f are damaged", repairs, damaged)
	d.want(stored == total, "the cluster has %d keys", stored)
	return errors.Join(err1, err2, err3)
}

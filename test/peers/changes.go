package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// The group changes measures what clients notice when tablets are split, and when a node joins. A few of them write and read all the time
// (bystanders). Each change is compared with a span before it without any.

const (
	changingName = "Quord, 3 nodes, 8 tablets"
	// fillBytes is the size of the values that fill the cluster. They are random, so that they are not compressed.
	fillBytes = 4 << 10
	// splitMiB is the most data at the splits.
	splitMiB = 64
	// beforeChange is the length of the span before a change, and afterChange the time for which the effects of a split count.
	beforeChange = 10 * time.Second
	afterChange  = 2 * time.Second
	// changesWithin bounds the time of one case.
	changesWithin = 30 * time.Minute
)

var someSplits, oneJoin = load{"splits", 1}, load{"a join", 1}

// changes is the part of a measurement that only the group changes has.
type changes struct {
	splits                []splitGap
	before, during, after noticed
}

// splitGap has the longest time without a successful write to a key, during a split and before it.
type splitGap struct {
	tablet               admin.Tablet
	took, during, before time.Duration
}

// changing is a system whose cases change it, beside other clients.
type changing struct {
	quord
	filled int // MiB
}

func (*changing) Fill(context.Context, options) error { return nil }

// Prepare adds the data for splits or a join.
func (s *changing) Prepare(ctx context.Context, o options, l load) error {
	const batch = 64
	mib := map[load]int{someSplits: min(o.mib, splitMiB), oneJoin: o.mib}[l]
	client := workload.NewClient(s.addrs[0], 1)
	defer client.Close()
	value, random := make([]byte, fillBytes), rand.NewChaCha8([32]byte{byte(s.filled)})
	for ; s.filled < mib; s.filled++ {
		for range 1 << 20 / fillBytes / batch {
			p := client.Pipeline()
			for range batch {
				_, _ = random.Read(value) // never fails
				p.Set(ctx, fmt.Sprintf("fill:%x", random.Uint64()), string(value), 0)
			}
			if _, err := p.Exec(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// PIDs leaves out a node that has joined, so that the same processes count before and after a case.
func (s *changing) PIDs() []int { return s.quord.PIDs()[:s.nodes] }

func (s *changing) Run(ctx context.Context, o options, l load) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, changesWithin)
	defer cancel()
	others, begun := startBystanders(ctx, s.addrs), time.Now()
	if l == someSplits {
		m.changes, err = splitSome(ctx, s.c, others, o.splits)
	} else {
		m.changes, err = measureJoin(ctx, s.c, others)
	}
	others.stop()
	for _, all := range others.clients {
		m.operations += int64(len(all))
	}
	m.perSecond = float64(m.operations) / time.Since(begun).Seconds()
	return m, err
}

// changeSystems leaves out the splits if there are none, or else a join without data.
func changeSystems(o options) []system {
	cases := []load{someSplits, oneJoin}
	switch {
	case o.splits == 0:
		cases = cases[1:]
	case o.mib == 0:
		cases = cases[:1]
	}
	flags := []string{"--tablets", "8", "--memory", "512MiB"} // four nodes share the machine
	return []system{&changing{quord: quord{resp: resp{name: changingName, loads: cases}, nodes: 3, flags: flags}}}
}

// splitSome splits the largest tablet several times.
func splitSome(ctx context.Context, c *cluster.Cluster, others *bystanders, splits int) (m changes, err error) {
	for range splits {
		ring, err := c.Ring(ctx, c.Nodes[0])
		if err != nil {
			return m, err
		}
		t := ring.TabletList[0]
		// These pauses are part of the measurement. They do not wait for an event.
		if err := workload.Sleep(ctx, beforeChange); err != nil {
			return m, err
		}
		begun := time.Now()
		if err := c.Do(ctx, c.Nodes[0], "split", strconv.Itoa(t.Tablet)); err != nil {
			return m, err
		}
		took := time.Since(begun)
		if err := workload.Sleep(ctx, afterChange); err != nil {
			return m, err
		}
		m.splits = append(m.splits, splitGap{t, took, others.gap(begun, time.Now()), others.gap(begun.Add(-took-afterChange), begun)})
	}
	return m, nil
}

func measureJoin(ctx context.Context, c *cluster.Cluster, others *bystanders) (m changes, err error) {
	s, err := c.WaitHealthy(ctx, c.Nodes[0], nil)
	if err == nil {
		m.before, err = others.during("nothing", func() error { return workload.Sleep(ctx, beforeChange) })
	}
	if err == nil {
		m.during, err = others.during(fmt.Sprintf("a fourth node joins %d MiB of data", s.Tablets.Bytes>>20), func() error { return joinOne(ctx, c) })
	}
	if err == nil {
		m.after, err = others.during("nothing, with four nodes", func() error { return workload.Sleep(ctx, beforeChange) })
	}
	return m, err
}

// joinOne adds a node, and waits until it has its part of the data.
func joinOne(ctx context.Context, c *cluster.Cluster) error {
	n, err := c.Grow()
	if err == nil {
		err = c.WaitJoined(ctx, n)
	}
	if err == nil {
		_, err = c.WaitHealthy(ctx, n, func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) })
	}
	return err
}

func writeChanges(out io.Writer, _ options, r *results) {
	fmt.Fprintf(out, "%s. Three nodes with eight tablets, and %d other clients.\n", machine(), bystanderCount)
	if m, ok := r.median(changingName, someSplits); ok {
		fmt.Fprintln(out, "\n| split of | keys | took | longest time without a successful write to a key | the same before the split |\n|---|--:|--:|--:|--:|")
		for _, s := range m.changes.splits {
			fmt.Fprintf(out, "| slots %d to %d | %d | %.1f s | %d ms | %d ms |\n", s.tablet.Slots[0], s.tablet.Slots[1], s.tablet.Keys, s.took.Seconds(),
				s.during.Milliseconds(), s.before.Milliseconds())
		}
	}
	if m, ok := r.median(changingName, oneJoin); ok {
		fmt.Fprintln(out)
		writeNoticed(out, []noticed{m.changes.before, m.changes.during, m.changes.after})
	}
}

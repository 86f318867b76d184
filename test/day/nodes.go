package day

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/test/cluster"
)

// receivedBytes is the metric of all that a process has got from other nodes.
const receivedBytes = "quord_peer_received_bytes_total"

// await is like retry, but gives up at once if a node has ended.
func (d *day) await(ctx context.Context, within time.Duration, try func() error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return retry(ctx, within, func() error {
		for _, n := range d.cluster.Nodes {
			if !n.Running() {
				cancel()
				return fmt.Errorf("%s has ended:\n%s", n.Name, n.Tail(10))
			}
		}
		return try()
	})
}

// awaitMetric waits until a metric of a node is above a value.
func (d *day) awaitMetric(ctx context.Context, within time.Duration, n *cluster.Node, metric string, above float64) error {
	return d.await(ctx, within, func() error {
		got, err := n.Metric(ctx, metric)
		if err == nil && got <= above {
			err = fmt.Errorf("%s of %s is %.0f", metric, n.Name, got)
		}
		return err
	})
}

// settle waits until a node is ready, and reports a healthy cluster in which no replica is behind. Then the clients use all nodes.
// It keeps one connection, because Cluster.WaitHealthy starts a process for each question, which would disturb the measurement.
func (d *day) settle(ctx context.Context, n *cluster.Node) error {
	operator := client.New(client.Login{Addr: n.Addr, Protocol: 3}, 10*time.Second)
	defer operator.Close()
	err := d.await(ctx, d.patience, func() error {
		var s admin.Status
		if err := operator.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
			return err
		}
		behind := slices.ContainsFunc(s.Workers, func(w admin.Worker) bool { return w.Name == "catch up" })
		if !s.Healthy || behind || s.Nodes.Up < len(d.cluster.Nodes) {
			return fmt.Errorf("%s reports %q, %+v", n.Name, s.Why, s.Workers)
		}
		return nil
	})
	if err == nil {
		err = n.WaitReady(ctx)
	}
	if err == nil {
		d.load.use(d.cluster.Nodes)
	}
	return err
}

// leader returns the leader of the tablet, and another node.
func (d *day) leader(ctx context.Context) (leader, other *cluster.Node, err error) {
	err = d.await(ctx, time.Minute, func() (err error) {
		leader, other, err = d.cluster.Leader(ctx, name(0))
		return err
	})
	return leader, other, err
}

// node returns the i-th node. It starts that node if it is the next one to join.
func (d *day) node(i int) (*cluster.Node, error) {
	if i < len(d.cluster.Nodes) {
		return d.cluster.Nodes[i], nil
	}
	n, err := d.cluster.Grow()
	if err == nil {
		announce(n)
	}
	return n, err
}

// stop takes a node from the clients, and ends it in an orderly way.
func (d *day) stop(ctx context.Context, n *cluster.Node) error {
	d.load.use(slices.DeleteFunc(slices.Clone(d.cluster.Nodes), func(other *cluster.Node) bool { return other == n }))
	d.processorTime()
	return n.Terminate(ctx)
}

// resume starts a stopped node, and waits until it has caught up. It returns the MB that the node has received.
func (d *day) resume(ctx context.Context, n *cluster.Node) (received int, err error) {
	if err := n.Start(); err != nil {
		return 0, err
	}
	if err := d.settle(ctx, n); err != nil {
		return 0, err
	}
	bytes, err := n.Metric(ctx, receivedBytes)
	return int(bytes / mb), err
}

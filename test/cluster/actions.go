package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// Do is like Quord for a subcommand that has to succeed.
func (c *Cluster) Do(ctx context.Context, n *Node, args ...string) error {
	stdout, stderr, code, err := c.Quord(ctx, n, args...)
	if err == nil && code != 0 {
		err = fmt.Errorf("quord %s: exit code %d: %s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return err
}

// Grow adds a node and starts it.
func (c *Cluster) Grow() (*Node, error) {
	n, err := c.Add()
	if err != nil {
		return nil, err
	}
	return n, n.Start()
}

// Leader returns the leader of a key, and the next node.
func (c *Cluster) Leader(ctx context.Context, key string) (leader, other *Node, err error) {
	l, err := c.Lookup(ctx, c.Nodes[0], key)
	if err != nil {
		return nil, nil, err
	}
	i := slices.IndexFunc(c.Nodes, func(n *Node) bool { return l.Leader != nil && c.Advertised(n.Addr) == l.Leader.Addr })
	if i < 0 {
		return nil, nil, fmt.Errorf("the key %q has no leader", key)
	}
	return c.Nodes[i], c.Nodes[(i+1)%len(c.Nodes)], nil
}

// Metric returns the sum of a metric over all nodes and labels. Each node must have it.
func (c *Cluster) Metric(ctx context.Context, name string) (sum float64, err error) {
	for _, n := range c.Nodes {
		value, err := n.Metric(ctx, name)
		if err != nil {
			return 0, err
		}
		sum += value
	}
	return sum, nil
}

// Metric returns the sum of a metric over all labels. The node must have it.
func (n *Node) Metric(ctx context.Context, name string) (sum float64, err error) {
	body, _, err := n.HTTP(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	found := false
	for line := range strings.SplitSeq(string(body), "\n") {
		if strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
			value, err := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
			if err != nil {
				return 0, fmt.Errorf("the metrics of %s: %w", n.Name, err)
			}
			sum, found = sum+value, true
		}
	}
	if !found {
		return 0, fmt.Errorf("%s has no metric %s", n.Name, name)
	}
	return sum, nil
}

// AwaitLeaderZones waits until the cluster is healthy, and all tablets are led in the leader zones.
func (c *Cluster) AwaitLeaderZones(ctx context.Context, via *Node) error {
	_, err := c.WaitHealthy(ctx, via, func(s admin.Status) bool {
		return !slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, "led outside the leader zones") })
	})
	return err
}

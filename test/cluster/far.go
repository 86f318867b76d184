package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/test/links"
)

// Evenly returns a Config.Paths with the same round trip between all nodes. rate is in bytes a second; 0 means unlimited.
func Evenly(roundTrip time.Duration, rate int64) func(a, b int) links.Link {
	return func(int, int) links.Link { return links.Link{Delay: roundTrip / 2, Rate: rate} }
}

// Network carries the connections of a cluster with Config.Paths.
type Network struct {
	*links.Network
	paths func(a, b int) links.Link

	mu    sync.Mutex
	nodes []*Node // guarded by mu
}

func newNetwork(paths func(a, b int) links.Link) *Network {
	w := &Network{paths: paths}
	w.Network = links.New(1, func(socket uint64) (string, bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, n := range w.nodes {
			if links.Owns(n.LastPID(), socket) {
				return n.Name, true
			}
		}
		return "", false
	})
	return w
}

func (w *Network) add(n *Node) {
	w.mu.Lock()
	w.nodes = append(w.nodes, n)
	w.mu.Unlock()
	w.Isolate()
}

// Isolate cuts some nodes off from the others. All other links become those of Config.Paths.
func (w *Network) Isolate(apart ...*Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[[2]string]links.Link{}
	for j, b := range w.nodes {
		for i, a := range w.nodes[:j] {
			l := w.paths(i, j)
			l.Cut = slices.Contains(apart, a) != slices.Contains(apart, b)
			all[[2]string{a.Name, b.Name}], all[[2]string{b.Name, a.Name}] = l, l
		}
	}
	w.Set(all)
}

package tablet

import "time"

// monoClock is the monotonic clock of a node. It may run slower or faster than the time of the world.
type monoClock struct {
	base, from time.Duration
	drift      int64 // per mille
}

func (c *monoClock) at(now time.Duration) time.Duration {
	return c.base + (now-c.from)*time.Duration(1000+c.drift)/1000
}

// mono returns the time of the node's monotonic clock.
func (n *node) mono() time.Duration {
	if n.lower != nil {
		return n.lower.mono()
	}
	return n.clock.at(n.w.now)
}

// drifts changes the rate of the node's monotonic clock by perMille from now on.
func (n *node) drifts(perMille int64) {
	n.clock = monoClock{base: n.mono(), from: n.w.now, drift: perMille}
}

// hangUpAfter is how long it takes until the other nodes notice that a process has stopped.
const hangUpAfter = time.Second

// pause stops the process like SIGSTOP. Incoming messages wait, and the clocks have advanced when the process
// resumes.
func (n *node) pause() {
	if !n.up || n.paused {
		return
	}
	n.w.logf("node %d is paused", n.at)
	n.paused = true
	if n.upper != nil {
		n.upper.pause()
	}
	boot := n.boot
	n.w.after(hangUpAfter, func() {
		if !n.paused || n.boot != boot {
			return
		}
		n.silent = true
		for _, o := range n.w.nodes {
			if o != n {
				o.disconnected(n.at)
			}
		}
	})
}

// resume continues a paused process.
func (n *node) resume() {
	if !n.paused || !n.up {
		return
	}
	n.w.logf("node %d goes on", n.at)
	if n.upper != nil {
		n.upper.resume()
	}
	n.paused, n.silent = false, false
	stuck := n.stuck
	n.stuck = nil
	for _, fn := range stuck {
		fn()
	}
	n.work()
	for _, o := range n.w.nodes {
		if o != n {
			o.connected(n.at)
			n.connected(o.at)
		}
	}
}

// whenRunning calls fn now, or when the process resumes.
func (n *node) whenRunning(fn func()) {
	if n.paused {
		n.stuck = append(n.stuck, fn)
		return
	}
	fn()
}

// leaseViolation returns a node with a read lease and another node that leads in a later term, or nil. Such a pair
// would violate the lease.
func (w *world) leaseViolation() (old, other *node) {
	for _, n := range w.nodes {
		if !n.up || n.group == nil || !n.hasLease() {
			continue
		}
		for _, o := range w.nodes {
			if o.up && o.group != nil && o.group.Leading() && o.group.Term() > n.group.Term() {
				return n, o
			}
		}
	}
	return nil, nil
}

// sever isolates a node, and all connections end at once.
func (w *world) sever(a int) {
	for b := range w.nodes {
		if a != b {
			w.cut[[2]int{a, b}], w.cut[[2]int{b, a}] = true, true
		}
	}
	for b := range w.nodes {
		if a != b {
			w.nodes[b].disconnected(a)
			w.nodes[a].disconnected(b)
		}
	}
}

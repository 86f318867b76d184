package sim

import (
	"context"
	"time"
)

// together starts the first nodes of a run with one list of all their addresses. For a while nodes stop and restart,
// and links between them fail, so that some candidates do not see each other, and some stop in the middle of creating
// the cluster. No disk is lost, because until all nodes have joined, a lost disk may be the only one that knows the
// cluster.
func (r *run) together(ctx context.Context) error {
	w, chance := r.w, r.w.generator("together")
	var list []string
	for range r.opts.Nodes {
		list = append(list, w.Add().addrs.Peer)
	}
	for _, m := range w.machines {
		m.list = list
		r.seed(m)
	}
	for end := w.now + between(chance, 0, 30*time.Second); w.now < end; {
		m := w.machines[chance.IntN(len(w.machines))]
		switch what := chance.IntN(8); {
		case m.proc == nil:
			m.Start()
		case what == 0:
			m.Kill()
		case what == 1:
			m.Cut()
		case what == 2:
			heal := w.network.split(func(*Machine) bool { return chance.IntN(2) == 0 })
			w.after(between(chance, 100*ms, 5*sec), heal)
		case what == 3:
			m.CutAt(1 + chance.IntN(3))
		}
		if err := r.pass(ctx, between(chance, 0, between(chance, ms, 2*sec))); err != nil || r.broken() {
			return err
		}
	}
	w.network.heal()
	for _, m := range w.machines {
		m.cutIn = 0
		r.restart(m)
	}
	return nil
}

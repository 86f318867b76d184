package sim

import (
	"fmt"
	"math/rand/v2"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// Beside the Scanners, workers wait for jobs, and a client waits for replicas.

const (
	jobsDatabase   = 7
	waitedDatabase = 8
	waitedKey      = "waited"
)

// queueJobs starts workers that wait for two lists, which mostly lie in different tablets, and a producer.
func (s *Scanners) queueJobs(workers int, chance *rand.Rand) {
	w := s.w
	var nodes []*Machine
	for range workers {
		nodes = append(nodes, w.machines[chance.IntN(len(w.machines))])
	}
	s.workers = w.workers(jobsDatabase, []string{"urgent", "usual"}, nodes)
	var produce func()
	produce = func() {
		if s.stopped {
			return
		}
		if m := w.serving(chance); m != nil {
			s.workers.Add(m)
		}
		w.after(between(chance, 0, 4*s.think), produce)
	}
	produce()
}

// waitForReplicas writes a key, sends WAIT, compares its reply with the disks, and begins again. A fault or a change of the replicas may
// take the write from a disk, so a reply is only checked if there was neither meanwhile.
func (s *Scanners) waitForReplicas(chance *rand.Rand) {
	w, value := s.w, fmt.Sprint("waited for ", chance.Uint64())
	again := func(bool) { s.waitForReplicas(chance) }
	tablet := w.slots.Tablet(slot.Of([]byte(waitedKey)))
	faults, epoch := s.faults(), w.epochOf(tablet)
	wait := func(c *fanout.Client, _ *Process) error {
		n, err := blocking.Replicas(c.Host, plainSession{}, int64(chance.IntN(w.cfg.Replicas)), between(chance, ms, 200*ms))
		if err != nil || epoch == 0 || w.epochOf(tablet) != epoch || s.faults() != faults {
			return err
		}
		if have := w.disksWith(tablet, []byte(value)); have > 0 && int64(have) <= n { // without any, the logs have been truncated
			w.violate("WAIT answers %d, and the write is on %s", n, plural(have, "disk"))
		}
		return nil
	}
	w.set(chance, waitedDatabase, waitedKey, value, func(ok bool) {
		if ok {
			s.ask(chance, waitedDatabase, wait, again)
		} else if !s.stopped {
			w.after(s.think, func() { again(false) })
		}
	})
}

// epochOf returns the epoch of a tablet's descriptor at its leader, or 0 if it has none.
func (w *World) epochOf(tablet uint32) uint64 {
	l := w.Leader(tablet)
	if l == nil {
		return 0
	}
	return l.proc.core.Replica(tablet).Descriptor().Epoch
}

package sim

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/recovery"
	"github.com/quorddb/quord/internal/storage/kv"
)

// rescue recovers the cluster from its disks. All machines lose power during writes, one of them for good, and the
// others form a new cluster. One lost disk costs no tablet its majority, so every acknowledged write must survive, even
// if no replica had applied it. Half of the recoveries are interrupted and run again.
func rescue(r *run, f Fault) {
	lost := r.victim(f)
	if lost == nil || !r.spare() {
		return
	}
	r.begin(f, "power goes everywhere; %s is lost for good, and the cluster is recovered from the others", lost.Name())
	for _, m := range r.w.machines {
		if m.proc != nil {
			m.Cut()
		}
	}
	lost.retired = true
	var survivors []*Machine
	for _, m := range r.w.machines {
		if !m.retired {
			survivors = append(survivors, m)
			m.leaves = false
		}
	}
	again := f.Pick>>40%2 == 0
	if again {
		r.recover(survivors, false, 1+int(f.Pick>>41%uint64(len(survivors))))
	}
	r.recover(survivors, again, len(survivors))
	chance := r.w.faultChance(f)
	for _, m := range survivors {
		r.finally(between(chance, 0, f.For+1), func() { r.restart(m) })
	}
}

// recover creates a new cluster from the machines' disks. It stops after it has rewritten the given number of disks.
// again is set for the second attempt.
func (r *run) recover(machines []*Machine, again bool, first int) {
	w := r.w
	var dirs []recovery.Directory
	for _, m := range machines {
		d, err := recovery.ReadDirectory(m.Name(), m.dir.id, m.dir.disk, core.System)
		if err != nil {
			w.violate("the disk of %s cannot be recovered: %v", m.Name(), err)
			return
		}
		dirs = append(dirs, d)
	}
	var cluster ident.ClusterID
	binary.BigEndian.PutUint64(cluster[:], w.cfg.Seed+1)
	binary.BigEndian.PutUint64(cluster[8:], w.generator("recovery after fault %d, again %t", r.happened, again).Uint64())
	plan, err := recovery.Make(dirs, core.System, cluster)
	if err != nil {
		w.violate("the cluster cannot be recovered: %v", err)
		return
	}
	for _, t := range append(plan.Tablets, plan.System) {
		// The second plan cannot know that the first one has compared all copies.
		if t.Loss != recovery.NoLoss && !again {
			w.violate("a recovery with a majority of all disks says that %s of tablet %d may be missing", t.Loss, int32(t.Tablet))
		}
	}
	var disks []kv.Store
	for _, m := range machines {
		disks = append(disks, m.dir.disk)
		p, err := m.dir.disk.Apply(recovery.BeginRecovery(dirs), true)
		if err == nil {
			err = p.Wait()
		}
		if err != nil {
			w.violate("the disk of %s cannot be recovered: %v", m.Name(), err)
			return
		}
	}
	if _, err := recovery.Recover(plan, dirs, disks, core.SystemMachine(), func(i int) bool { return i+1 < first }); err != nil {
		w.violate("the cluster cannot be recovered: %v", err)
		return
	}
	w.watch.cluster = cluster
}

package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// differFaults make one replica evaluate a command differently than the others. No other fault happens meanwhile: until it
// is found, the wrong replica counts as a copy of the data.
var differFaults = []kind{
	{name: "differ", what: "a disk loses a write unnoticed, so that one replica evaluates the next command on that key differently", calm: true, named: true, weight: 2, do: differ},
}

// mendedWithin is the time within which such a replica must have the same data as the others again.
const mendedWithin = 20 * sec

// appliedWithin is the time within which a replica must have applied a command, while the cluster is calm.
const appliedWithin = 60 * sec

// forged is a record that a machine stores and that differs from that of the other replicas.
type forged struct {
	m    *Machine
	slot uint16
}

// Forge replaces the record that the machine stores under a key. It is valid, so no checksum tells that it is wrong.
func (m *Machine) Forge(key, value []byte) error {
	m.w.forged = append(m.w.forged, forged{m, record.SlotOf(key)})
	if _, err := m.dir.disk.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: key, Value: value}}}, false); err != nil {
		return fmt.Errorf("forge a record of %s: %w", m.Name(), err)
	}
	return nil
}

// mayDiffer reports whether a forged record explains that a machine's replica differs from the others, or that the replicas
// of a tablet led by this machine differ.
func (w *World) mayDiffer(m *Machine, g *tablet.Group) bool {
	return slices.ContainsFunc(w.forged, func(f forged) bool { return g.Slots().Contains(f.slot) && (f.m == m || g.Disputed()) })
}

// differ puts back the previous record of a key on the disk of one replica, and changes the key. The clients of the run do
// not use this key, because the wrong replica may answer reads until it is found.
func differ(r *run, f Fault) {
	w := r.w
	number := w.pickTablet(f)
	l := w.Leader(number)
	if l == nil || !r.spare() || w.network.troubled() {
		return
	}
	voters := l.proc.core.Replica(number).Descriptor().Voters()
	m := w.holder(voters[f.Pick%uint64(len(voters))].Node)
	if m == nil || m.proc == nil {
		return
	}
	r.alone = true
	r.load.unjudged++
	key := w.keyOf(number, r.happened)
	stored := record.AppendKey(nil, record.Database(DatabaseOf(key)), slot.Of([]byte(key)), []byte(key))
	r.writeTo(m, stored, []string{"SET", key, "old"}, func(old []byte) {
		r.writeTo(m, stored, []string{"SET", key, "new"}, func([]byte) {
			r.begin(f, "the disk of %s loses a write in tablet %d", m.Name(), number)
			if err := m.Forge(stored, old); err != nil {
				w.violate("%v", err)
			}
			r.writeTo(m, stored, []string{"APPEND", key, "er"}, func([]byte) { r.mended(m, stored) })
		})
	})
}

// keyOf returns a key in a tablet that no client uses.
func (w *World) keyOf(number uint32, pick int) string {
	for i := 0; ; i++ {
		if k := fmt.Sprintf("differ%d.%d", pick, i); w.slots.Tablet(slot.Of([]byte(k))) == number {
			return k
		}
	}
}

// writeTo has a command executed, and calls then when the record of the key has changed on the machine's disk.
func (r *run) writeTo(m *Machine, stored []byte, args []string, then func(value []byte)) {
	before, _ := m.dir.disk.Get(stored) // nil if there is none
	end := r.w.now + appliedWithin
	chance := r.w.generator("write %q", args)
	var ask, await func()
	ask = func() {
		via := r.w.serving(chance)
		if via == nil {
			r.w.after(100*ms, ask)
			return
		}
		via.AskAll(func(c *Call) {
			if c.OK() {
				await()
				return
			}
			r.w.after(100*ms, ask)
		}, [][]string{args})
	}
	await = func() {
		value, _ := m.dir.disk.Get(stored)
		switch {
		case !bytes.Equal(value, before):
			then(value)
		case r.w.now > end:
			r.w.violate("%s has not applied %v after %v", m.Name(), args, appliedWithin)
		default:
			r.w.after(10*ms, await)
		}
	}
	ask()
}

// mended ends the fault when all replicas have the same record, and reports a violation if that takes too long.
func (r *run) mended(m *Machine, stored []byte) {
	end := r.w.now + mendedWithin
	var look func()
	look = func() {
		switch {
		case r.w.Damaged() == "" && r.w.agreeOn(stored):
			r.w.forged = nil
			r.alone = false
		case r.w.now > end:
			r.w.violate("%s evaluated a command differently, and is not repaired after %v", m.Name(), mendedWithin)
		default:
			r.w.after(100*ms, look)
		}
	}
	look()
}

// agreeOn reports whether all replicas of a key's tablet store the same record of the key.
func (w *World) agreeOn(stored []byte) bool {
	number := w.slots.Tablet(record.SlotOf(stored))
	var first []byte
	for _, m := range w.Running() {
		if m.proc.core.Replica(number) == nil {
			continue
		}
		value, err := m.dir.disk.Get(stored)
		if err != nil || first != nil && !bytes.Equal(first, value) {
			return false
		}
		first = value
	}
	return true
}

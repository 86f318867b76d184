package mover

import (
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
)

const (
	// maxPutOff bounds the keys that a rescue puts off until it has brought all others back.
	maxPutOff = 256
	// refusedAfter is the pause before another attempt with such a key. The coordinator may fetch much of it before it refuses.
	refusedAfter = time.Minute
)

// rescue is the work for one registry.Rescue in one version of the layout.
type rescue struct {
	carrier
	since uint64
	// putOff holds the keys that the first walk passes, because the coordinator has refused them. It is nil in the second one.
	putOff map[storedKey]bool
}

type storedKey struct {
	database uint8
	slot     uint16
	name     string
}

// tickRescue takes the next steps of the rescue that the registry asks for.
func (m *Mover) tickRescue(r *registry.Registry) {
	if !r.Rescue().Due() || !m.node.LeadsSystem() || m.node.Slots() == nil || m.registryLags() {
		m.rescue = nil
		return
	}
	m.stepRescue(r.Rescue(), r.Layout())
}

func (m *Mover) stepRescue(due registry.Rescue, l *slot.Layout) {
	v := m.rescue
	if v == nil || v.since != due.Since || v.version != l.Number() {
		v = &rescue{carrier: carrier{mover: m}, since: due.Since, putOff: map[storedKey]bool{}}
		v.walk = walk{node: m.node, version: l.Number(), query: command.UnmovedQuery{Count: maxKeys, Stranded: true}, listed: v.take, failed: v.retry}
		v.refused, m.rescue = v.refuse, v
		v.begin(due.Slots())
	}
	if v.Left() == 0 && len(v.putOff) > 0 {
		v.putOff = nil
		v.begin(due.Slots())
	}
	v.carry()
	done := v.Left() == 0 && len(v.putOff) == 0 && (l == nil || !l.Changing)
	if done || v.problem != due.Problem {
		m.propose(registry.Command{NoteRescue: &registry.NoteRescue{Since: v.since, Version: v.version, Problem: v.problem, Done: done}})
	}
}

// take is like move.take.
func (v *rescue) take(p *part, u *command.Unmoved) {
	next := keys{part: p, database: u.Database}
	for _, k := range u.Keys {
		if !v.putOff[storedKey{u.Database, k.Slot, string(k.Name)}] {
			next.offer(k)
		}
	}
	if len(next.list) == 0 {
		v.unblock(p)
		v.pass(p, u)
		return
	}
	p.Cursor.next, p.Cursor.busy, v.waiting = u.First, true, append(v.waiting, next)
}

func (v *rescue) refuse(k keys, problem string) {
	if v.putOff != nil && len(v.putOff) < maxPutOff {
		v.putOff[storedKey{k.database, k.list[0].Slot, string(k.list[0].Name)}] = true
		return
	}
	v.block(k.part, problem)
	k.part.Cursor.after = v.mover.now + refusedAfter
}

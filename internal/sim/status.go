package sim

import (
	"fmt"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// checkStatus ends a run with an outage: some of the nodes are killed or cut off. Then the status of each running node must count the
// tablets that refuse its clients. The outage comes last, because MisleadingStatus is not valid in a storm of faults.
func (r *run) checkStatus() {
	w := r.w
	chance, nodes := w.generator("last outage"), w.Running()
	w.Run(between(chance, 0, 5*time.Second)) // in some runs, the tablets become quiescent
	chance.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
	away, killed := nodes[:chance.IntN(len(nodes))], chance.IntN(2) == 0
	for _, m := range away {
		if killed {
			m.Kill()
		} else {
			w.logf("%s is cut off", m.Name())
		}
	}
	if !killed {
		w.Split(away...)
	}
	w.Run(w.cfg.RequestTimeout) // the nodes notice the outage, elect leaders and report them; far nodes get longer
	if why := w.MisleadingStatus(); why != "" && !r.broken() {
		w.violate("in the last outage: %s", why)
	}
}

// MisleadingStatus compares the status of each running node with what its clients get. It returns the first difference, or "". It takes
// the statuses first, because a request wakes a quiescent tablet. Then it writes a key of each tablet through each node, so time passes.
// It is valid while no fault begins or ends, and no node has only some of its links.
func (w *World) MisleadingStatus() string {
	nodes := w.Running()
	statuses, calls := make([]admin.Status, len(nodes)), make([]map[int]*Call, len(nodes))
	for i, m := range nodes {
		statuses[i], calls[i] = m.Core().StatusInfo(), map[int]*Call{}
	}
	for i, m := range nodes {
		slots := m.Core().Slots()
		for n := 0; len(calls[i]) < slots.Len(); n++ {
			key := strconv.Itoa(n) + ":status" // a prefix that is kept together would put it into another tablet, and none begins with a digit
			if t := int(slots.Tablet(slot.Of([]byte(key)))); calls[i][t] == nil {
				calls[i][t] = m.setInOwnSlot(key)
			}
		}
	}
	for i, m := range nodes {
		refused := 0
		for t := range m.Core().Slots().Tablets() {
			call := calls[i][int(t)]
			if !w.Until(time.Minute, call.Over) || !call.OK() {
				refused++
			}
		}
		s := &statuses[i]
		if s.Tablets.Unavailable != refused || s.Healthy && refused > 0 {
			return fmt.Sprintf("%d tablets refuse the writes of %s, and its status counts %d: %q", refused, m.Name(), s.Tablets.Unavailable, s.Why)
		}
		for _, t := range s.LargestTablets {
			if call := calls[i][t.Tablet]; t.Leader != "" && !call.OK() {
				return fmt.Sprintf("the status of %s names a leader of tablet %d, which answers %s", m.Name(), t.Tablet, call.Reply())
			}
		}
	}
	return ""
}

// setInOwnSlot writes a key in a database that is not kept together, because there it would belong to another tablet.
func (m *Machine) setInOwnSlot(key string) *Call {
	set := Command("SET", key, "v")
	for m.Core().Slots().Layout().Keeps(set.Database) {
		set.Database++
	}
	return m.sendCommands(&Call{name: [][]string{{"SET", key, "v"}}}, []request.Command{set})
}

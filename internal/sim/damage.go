package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/storage/kv"
)

// damageFaults damage stored data. Such a fault begins only in a calm period, and not before all earlier damage is
// repaired. So one machine is damaged at a time, no node fails for good meanwhile, and every acknowledged write has
// another copy.
var damageFaults = []kind{
	{name: "flip", what: "bits flip in stored records, and with a restart in heads, logs and the registry", calm: true, least: 0, most: 10 * sec, weight: 2, do: flip},
	{name: "sector", what: "a disk cannot read some neighbouring records for a while, and with a restart heads", calm: true, least: 3 * sec, most: 40 * sec, weight: 2, named: true, do: sector},
}

// flipped is a damaged stored value.
type flipped struct {
	m     *Machine
	id    ident.NodeID
	key   []byte
	value []byte // after the damage
}

// Prefixes of the keys whose values have a checksum.
const (
	recordKeys   = "\x80" // record.Head, database 0
	resultKeys   = "w"    // results that are too large for a head
	headKeys     = "m"
	registryKeys = "r"
	cachedKeys   = "nregistry" // the cached registry
)

func flip(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil || !r.spare() {
		return
	}
	coin := func(bit int) bool { return f.Pick>>bit%2 == 0 }
	restarts, n := coin(33), 1+int(f.Size*f.Size*8)
	values, entries := 0, 0
	if !restarts {
		values = m.flip(n, recordKeys, resultKeys)
	} else { // only a start reads the other values
		m.Kill()
		values = m.flip(n, recordKeys, resultKeys, headKeys)
		// Damage one of the two copies of the registry. A node that is no voter of the system group has a single copy,
		// and does not start without it.
		if _, err := m.dir.disk.Get([]byte(registryKeys)); err == nil && coin(34) {
			copies := []string{registryKeys, cachedKeys}
			values += m.flip(1, copies[f.Pick>>35%2])
		}
		if coin(36) {
			entries = m.flipLogs(n)
		}
		r.finally(f.For, func() { r.restart(m) })
	}
	r.begin(f, "%s stores %s with damage, and %d log entries", m.Name(), plural(values, "value"), entries)
}

// sector makes a range of neighbouring records of one machine unreadable.
func sector(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil || !r.spare() {
		return
	}
	prefix, restarts := []byte(recordKeys), f.Pick>>33%2 == 0
	if restarts && f.Pick>>34%2 == 0 {
		prefix = []byte(headKeys)
	}
	upper := []byte{prefix[0] + 1}
	var keys [][]byte
	if m.dir.disk.Scan(prefix, upper, func(k, _ []byte) bool { keys = append(keys, bytes.Clone(k)); return true }) != nil || len(keys) == 0 {
		return
	}
	if restarts {
		m.Kill()
		r.finally(f.For/8, func() { r.restart(m) })
	}
	n := m.Memory().MarkBad(keys[f.Pick>>35%uint64(len(keys))], upper, 1+int(f.Size*f.Size*12))
	r.begin(f, "%s cannot read %s under %q", m.Name(), plural(n, "record"), prefix)
	r.finally(f.For, func() { m.Memory().Heal() })
}

// flip damages n values with one of the key prefixes, and returns the number of damaged values.
func (m *Machine) flip(n int, prefixes ...string) int {
	var keys [][]byte
	for _, p := range prefixes {
		upper := []byte(p)
		upper[len(upper)-1]++
		if err := m.dir.disk.Scan([]byte(p), upper, func(k, v []byte) bool {
			if len(v) > 0 {
				keys = append(keys, bytes.Clone(k))
			}
			return true
		}); err != nil {
			return 0 // the disk has failed
		}
	}
	n = min(n, len(keys))
	for range n {
		at := m.chance.damage.IntN(len(keys))
		key := keys[at]
		keys = slices.Delete(keys, at, at+1)
		m.FlipBit(key, m.chance.damage.IntN(1<<16))
	}
	return n
}

// FlipBit damages a stored value of the machine. It returns false if there is none under the key. Damaged describes the
// value until it is repaired.
func (m *Machine) FlipBit(key []byte, bit int) bool {
	if !m.Memory().FlipBit(key, bit) {
		return false
	}
	if value, err := m.dir.disk.Get(key); err == nil {
		m.w.flips = append(m.w.flips, flipped{m, m.dir.id, key, bytes.Clone(value)})
	}
	return true
}

// flipLogs damages the last entries of n logs, and returns the number of damaged entries.
func (m *Machine) flipLogs(n int) int {
	var groups []kv.Group
	if err := m.dir.disk.Groups(func(g kv.Group) error {
		groups = append(groups, g)
		return nil
	}); err != nil {
		return 0
	}
	done := 0
	for range min(n, len(groups)) {
		at := m.chance.damage.IntN(len(groups))
		g := groups[at]
		groups = slices.Delete(groups, at, at+1)
		for i := g.Last; i > g.Start.Index && i+3 > g.Last; i-- {
			if m.Memory().FlipEntry(g.ID, i) {
				done++
			}
		}
	}
	return done
}

// Damaged describes remaining damage, or returns "" if all is repaired.
func (w *World) Damaged() string {
	w.flips = slices.DeleteFunc(w.flips, func(f flipped) bool {
		if f.m.dir.id != f.id || f.m.retired {
			return true
		}
		value, err := f.m.dir.disk.Get(f.key)
		return err != nil || !bytes.Equal(value, f.value)
	})
	if len(w.flips) > 0 {
		return fmt.Sprintf("%s stores a damaged value under %q", w.flips[0].m.Name(), w.flips[0].key)
	}
	for _, m := range w.Running() {
		if n := m.proc.core.Metrics().Corrupt; n > 0 {
			return fmt.Sprintf("%s has %s to be mended", m.Name(), plural(n, "replica"))
		}
	}
	return ""
}

package sim

import (
	"errors"

	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// maxLog bounds the log of a group: the entries kept for slow followers, with a margin.
	maxLog = 4096
	// A tablet of largeTablet bytes keeps more of its log, up to a quarter of its size, in entries of at least minEntry.
	largeTablet, minEntry = 16 << 20, 64
	// maxUnsent bounds the bytes in flight in one direction of a connection: package peer's default.
	maxUnsent = 64 << 20
)

// bounds checks the limits on the memory of every process, on its logs on disk, and on the bytes in flight on its
// connections.
func (j *watch) bounds() {
	for _, m := range j.w.machines {
		p := m.proc
		if p == nil {
			continue
		}
		j.holds(m, "", j.footprint(p))
		for i := range j.groups {
			if g := p.core.Replica(j.number(i)); g != nil {
				j.holds(m, " of "+j.name(i), g.Footprint())
			}
		}
		if err := m.dir.disk.Groups(func(g kv.Group) error {
			limit := maxLog
			if r := p.core.Replica(g.ID); r != nil && r.Sizes().Bytes.Total() >= largeTablet {
				limit += int(r.Sizes().Bytes.Total()) / 4 / minEntry
			}
			j.holds(m, " of group "+itoa(int(int32(g.ID))), []tablet.Usage{{Name: "entries in the log", Size: int(g.Last - g.Start.Index), Limit: limit}})
			return nil
		}); err != nil && !errors.Is(err, kv.ErrClosed) {
			j.w.violate("%s: list the logs: %v", m.Name(), err)
		}
		for _, o := range j.w.machines {
			if l := j.w.network.link(m, o); l != nil && l.ends[l.side(p)] == p {
				j.holds(m, " for "+o.Name(), []tablet.Usage{{Name: "bytes that are sent and have not arrived", Size: l.unsent[l.side(p)], Limit: maxUnsent}})
			}
		}
	}
}

func (j *watch) holds(m *Machine, of string, held []tablet.Usage) {
	for _, h := range held {
		if h.Size > h.Limit {
			j.w.violate("%s has %d %s%s; the bound is %d", m.Name(), h.Size, h.Name, of, h.Limit)
		}
	}
}

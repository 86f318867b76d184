package rdbsave

import (
	"bytes"
	"errors"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// A cut has the pending entries of a group in the order of their ids. An RDB file has them once more, by their consumers. So a group is
// read in passes, each of which collects the ids of as many consumers as fit into memory.

const (
	// consumerBytes is about the memory for a consumer without its name, and idBytes that for an id.
	consumerBytes = 128
	idBytes       = 16
)

var errNoConsumer = errors.New("a pending entry has no consumer")

func streamID(id collection.StreamID) rdb.StreamID {
	return rdb.StreamID{Time: id.Time, Number: id.Seq}
}

func (f *file) addStream(v *value) error {
	var info rdb.StreamInfo
	var latest []byte // the name of a group, which may go on in the next part
	groups := 0
	for p := range v.parts {
		for _, g := range p.Groups {
			if groups == 0 || !bytes.Equal(g.Name, latest) {
				groups, latest = groups+1, g.Name
			}
		}
		if c := p.Counters; c != nil {
			info.Last, info.Deleted, info.Added = streamID(c.Last), streamID(c.MaxDeleted), c.Added
		}
		f.LacksProducers = f.LacksProducers || p.Producers != nil
	}
	f.BeginStream(v.key, &info, func(yield func(rdb.StreamEntry) bool) {
		for p := range v.parts {
			for _, e := range p.Entries {
				if !yield(rdb.StreamEntry{ID: streamID(e.ID), Fields: e.Fields}) {
					return
				}
			}
			if len(p.Groups) > 0 { // they follow all entries
				return
			}
		}
	}, groups)
	for at, written := v.first, 0; written < groups; {
		for i, g := range at.Groups {
			if written > 0 && bytes.Equal(g.Name, latest) {
				continue
			}
			written, latest = written+1, g.Name
			if err := f.addGroup(group{v, at, i}); err != nil {
				return err
			}
		}
		if written < groups && !v.advance(&at) {
			return errMissingPart
		}
	}
	return nil
}

// group is a consumer group that can be read several times. It begins at an index among the groups of a part.
type group struct {
	stream *value
	first  place
	index  int
}

// pieces yields the shares that the parts have of the group. All consumers come before the first pending entry.
func (g group) pieces(yield func(*parts.Group) bool) {
	at, name := g.first, g.first.Groups[g.index].Name
	for i := g.index; yield(&at.Groups[i]) && i == len(at.Groups)-1; i = 0 {
		if !g.stream.advance(&at) || len(at.Groups) == 0 || !bytes.Equal(at.Groups[0].Name, name) {
			return
		}
	}
}

// pending yields the pending entries. One that XNACK has released has an empty name as its consumer.
func (g group) pending(yield func(*collection.PendingEntry) bool) {
	for piece := range g.pieces {
		for i := range piece.Pending {
			if !yield(&piece.Pending[i]) {
				return
			}
		}
	}
}

func (f *file) addGroup(g group) error {
	consumers, pending, released, hasNameless := 0, 0, false, false
	for piece := range g.pieces {
		consumers, pending = consumers+len(piece.Consumers), pending+len(piece.Pending)
		hasNameless = hasNameless || len(piece.Consumers) > 0 && len(piece.Consumers[0].Name) == 0 // they are ordered by name
		for _, e := range piece.Pending {
			released = released || e.Released
		}
	}
	head := g.first.Groups[g.index]
	f.BeginGroup(rdb.Group{Name: head.Name, Last: streamID(head.Last), Read: head.Read}, pending)
	for e := range g.pending {
		f.Pending(rdb.Pending{ID: streamID(e.ID), Delivered: e.DeliveredAt, Deliveries: e.Deliveries})
	}

	var batch []owner
	if released && !hasNameless { // as in rdb.Group.Owned
		batch, consumers = append(batch, owner{}), consumers+1
	}
	f.BeginConsumers(consumers)
	var size int64
	for piece := range g.pieces {
		for _, c := range piece.Consumers {
			batch = append(batch, owner{Consumer: rdb.Consumer{Name: bytes.Clone(c.Name), Seen: c.SeenAt}}) // the copy keeps no page in memory
			size += consumerBytes + 2*int64(len(c.Name))
			if size > f.memory/2 {
				pending -= f.addOwners(g, batch)
				batch, size = nil, 0
			}
		}
		if len(piece.Pending) > 0 {
			break
		}
	}
	if pending != f.addOwners(g, batch) {
		return errNoConsumer
	}
	return nil
}

// owner is a consumer with the number of its pending entries.
type owner struct {
	rdb.Consumer
	count int
}

// addOwners writes some consumers of a group with their pending entries, and returns the number of those.
func (f *file) addOwners(g group, owners []owner) (total int) {
	indexes := make(map[string]int, len(owners))
	for i, o := range owners {
		indexes[string(o.Name)] = i
	}
	for e := range g.pending {
		if i, ok := indexes[string(e.Consumer)]; ok {
			owners[i].count++
			total++
		}
	}
	// A pass writes the ids of its first consumer at once, so there may be any number of them. It collects those of the next ones.
	for first := 0; first < len(owners); {
		var later [][]rdb.StreamID
		room := f.memory / 2 / idBytes
		for _, o := range owners[first+1:] {
			room -= int64(o.count)
			if room < 0 {
				break
			}
			later = append(later, make([]rdb.StreamID, 0, o.count))
		}
		f.BeginConsumer(owners[first].Consumer, owners[first].count)
		for e := range g.pending {
			switch i, ok := indexes[string(e.Consumer)]; {
			case ok && i == first:
				f.Owned(streamID(e.ID))
			case ok && i > first && i <= first+len(later):
				later[i-first-1] = append(later[i-first-1], streamID(e.ID))
			}
		}
		for i, ids := range later {
			f.BeginConsumer(owners[first+1+i].Consumer, len(ids))
			for _, id := range ids {
				f.Owned(id)
			}
		}
		first += 1 + len(later)
	}
	return total
}

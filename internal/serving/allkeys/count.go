package allkeys

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// Counts holds the number of keys in each tablet.
type Counts []tabletKeys

type tabletKeys struct {
	slots slot.Range // of the tablet when the keys were counted
	keys  [record.Databases]command.KeyCount
}

// Total counts the keys of a database in all tablets.
func (k Counts) Total(database uint8) (n command.KeyCount) {
	for i := range k {
		n.Keys += k[i].keys[database].Keys
		n.Expiring += k[i].keys[database].Expiring
	}
	return n
}

// All returns the number of keys in all databases and tablets.
func (k Counts) All() (n int64) {
	for db := range uint8(record.Databases) {
		n += k.Total(db).Keys
	}
	return n
}

// In returns the counts of the given tablets, which are in the order of their slots.
func (k Counts) In(tablets []slot.Range) (some Counts) {
	for _, t := range k {
		if i := tabletAfter(tablets, t.slots.First); i < len(tablets) && tablets[i].First <= t.slots.First {
			some = append(some, t)
		}
	}
	return some
}

// maxAge is the time for which a count is fresh.
const maxAge = 5 * time.Second

// Recent keeps a node's latest count for INFO and RANDOMKEY, because counting queries all tablets.
type Recent struct{ latest atomic.Pointer[count] }

type count struct {
	counts Counts // never modified
	at     time.Duration
}

// Latest returns the latest count, or nil, and whether it is fresh at the given time.
func (r *Recent) Latest(now time.Duration) (counts Counts, fresh bool) {
	latest := r.latest.Load()
	if latest == nil {
		return nil, false
	}
	return latest.counts, now-latest.at <= maxAge
}

// Count counts the keys of all tablets, and keeps the result.
func (r *Recent) Count(h fanout.Host) (counts Counts, err error) {
	fanout.Each(h, fanout.Tablets(h.Slots()), request.NewCommand(command.Len()...), func(ended []*request.Request) bool {
		for _, q := range ended {
			t := tabletKeys{slots: slot.Range{First: uint16(q.Tablet), End: q.TabletEnd}}
			if t.keys, err = fanout.Parse(q, command.ParseLen); err != nil {
				return false
			}
			counts = append(counts, t)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	r.latest.Store(&count{counts, h.Now()})
	return counts, nil
}

// Size executes DBSIZE.
func Size(c *fanout.Client, recent *Recent) (int64, error) {
	before := c.Slots().Layout()
	counts, err := recent.Count(c.Host)
	if err != nil {
		return 0, err
	}
	if keysHaveMoved(c, before) {
		return fanout.Parse(readAtOnce(c, "dbsize"), command.ParseInteger)
	}
	return counts.In(c.Tablets()).Total(c.Database).Keys, nil
}

// keysHaveMoved reports whether keys may have gone to other tablets since the node had a layout. Questions to each tablet may then have
// found a key twice, or not at all. Clients of Redis Cluster ask only for this node's tablets, and expect that.
func keysHaveMoved(c *fanout.Client, since *slot.Layout) bool {
	now := c.Slots()
	return c.Shard == nil && now.Len() > 1 && (since.IsMoving() || now.Layout().MovesBegun() > since.MovesBegun())
}

// readAtOnce has the coordinator execute a read without arguments, which then sees all tablets at one moment.
func readAtOnce(c *fanout.Client, name string) *request.Request {
	return fanout.AskCoordinator(c.Host, c.Command([][]byte{[]byte(name)}))
}

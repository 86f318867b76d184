package allkeys

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// randomAttempts bounds the steps of one RANDOMKEY. A step counts the keys, or asks a tablet for one.
const randomAttempts = 8

// RandomKey executes RANDOMKEY, and returns nil if there is no key. It selects a tablet, each with a probability in proportion to its keys,
// and asks it for a key.
func RandomKey(c *fanout.Client, recent *Recent) ([]byte, error) {
	before := c.Slots().Layout()
	sizes, fresh := recentSizes(c, recent), false
	for range randomAttempts {
		t := pickTablet(c, sizes)
		if t == nil && fresh {
			break
		}
		if t == nil {
			c.Leave()
			counts, err := recent.Count(c.Host)
			if err != nil {
				return nil, err
			}
			sizes, fresh = counts.In(c.Tablets()).sizes(c.Database), true
			continue
		}
		r := askForKey(c, t.slots)
		if key, err := fanout.Parse(r, command.ParseText); key != nil || err != nil {
			return key, err
		}
		t.keys = 0 // all its keys have expired or were deleted
		if split := r.Tablet != t.slots.Tablet() || r.TabletEnd != t.slots.End; split || !fresh {
			sizes, fresh = nil, false // the keys may be in the other half, or a move may have emptied the other tablets, too
		}
	}
	if keysHaveMoved(c, before) {
		return fanout.Parse(readAtOnce(c, "randomkey"), command.ParseText)
	}
	return nil, nil
}

// askForKey asks for a key near a random place within some slots. Their tablet may have been split since its keys were counted.
func askForKey(c *fanout.Client, within slot.Range) *request.Request {
	s := within.First + uint16(c.Random()%uint64(within.End-within.First))
	cmd := c.Command(command.RandomKey(command.Cursor(s, c.Random()), int(c.Random()%command.RandomSpread)))
	return fanout.AimOne(c.Host, func(slots *slot.Map) *request.Request {
		r := fanout.About(slots.Range(slots.Tablet(s)), false, cmd)
		if scansInRounds(c) { // a session read of the key must find it, so this node has to know of its move
			r.Layout = slots.Layout().Number()
		}
		return r
	})
}

// tabletSize is the number of keys of one database in a tablet.
type tabletSize struct {
	slots slot.Range
	keys  int64
}

// pickTablet returns a random tablet, each with a probability in proportion to its size, or nil if all are empty.
func pickTablet(h fanout.Host, sizes []tabletSize) *tabletSize {
	var sum int64
	for i := range sizes {
		sum += sizes[i].keys
	}
	if sum == 0 {
		return nil
	}
	at := int64(h.Random() % uint64(sum))
	for i := range sizes {
		at -= sizes[i].keys
		if at < 0 {
			return &sizes[i]
		}
	}
	return nil
}

// sizes returns the number of keys of a database in each tablet.
func (k Counts) sizes(database uint8) []tabletSize {
	sizes := make([]tabletSize, len(k))
	for i := range k {
		sizes[i] = tabletSize{k[i].slots, k[i].keys[database].Keys}
	}
	return sizes
}

// recentSizes returns the sizes of the client's tablets from a fresh count, or nil.
func recentSizes(c *fanout.Client, recent *Recent) []tabletSize {
	if c.Shard != nil {
		return nil
	}
	if c.Slots().Len() == 1 {
		return []tabletSize{{slot.All, 1}} // there is nothing to weigh
	}
	counts, fresh := recent.Latest(c.Now())
	if !fresh {
		return nil
	}
	return counts.sizes(c.Database)
}

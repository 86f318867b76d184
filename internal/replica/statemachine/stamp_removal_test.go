package statemachine

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/storage/kv"
)

// removeOld applies the entries that the leader would propose at a time, and returns their number.
func (c *carts) removeOld(at int64) (entries int) {
	for c.now = at; c.state.RemovalDue(someTime + at); entries++ {
		c.apply(Entry{Kind: RemoveStamps, Time: someTime + at, TimeSets: c.state.TimeSets})
		c.flush()
	}
	return entries
}

// storedWith returns the stored keys with a first byte.
func (c *carts) storedWith(prefix byte) (keys [][]byte) {
	if err := c.store.Scan([]byte{prefix}, []byte{prefix + 1}, func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return true
	}); err != nil {
		c.t.Fatal(err)
	}
	return keys
}

// damage overwrites the values of these keys.
func (c *carts) damage(prefix byte) {
	for _, key := range c.storedWith(prefix) {
		if _, err := c.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: key, Value: []byte("twelve bytes")}}}, false); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestAStampStaysForSevenDays(t *testing.T) {
	const week = 7 * 24 * 3600 * 1000
	c := newCarts(t)
	c.lead(30, "del c")
	for at := day; at <= week; at += day {
		if n := c.removeOld(at); n != 1 {
			t.Fatalf("%d entries on day %d, want 1", n, at/day)
		}
	}
	c.merge(week+20, stream(1), hintsAt(20, "set c hint"))
	c.want("c", "none")
	if n := len(c.storedWith(prefixStamp)); n != 1 || len(c.rejections()) > 0 {
		t.Errorf("%d stamps after a week; rejected: %v", n, c.rejections())
	}
	c.removeOld(week + day)
	c.merge(week+day, stream(2), hintsAt(20, "set c hint"))
	c.want("c", "none")
	if list := c.rejections(); len(c.storedWith(prefixStamp)) != 0 || len(list) != 1 || !strings.Contains(list[0].Reason, "older") {
		t.Errorf("%d stamps after eight days; rejected: %v", len(c.storedWith(prefixStamp)), list)
	}
	c.merge(week+day, stream(3), hintsAt(day, "set c hint"))
	c.want("c", "hint")
}

// The second holder returns after weeks.
func TestAHintIsNotAppliedAgainAfterItsMarkHasGone(t *testing.T) {
	c := newCarts(t)
	hints := hintsAt(0, "incr c")
	c.merge(10, stream(1), hints)
	for _, k := range []struct {
		days int64
		mark uint64
	}{{14, 1}, {15, 0}} {
		c.removeOld(k.days * day)
		if got := c.merge(k.days*day, stream(1), nil).Mark; got != k.mark {
			t.Errorf("the mark is %d after %d days, want %d", got, k.days, k.mark)
		}
	}
	c.merge(15*day, stream(1), hints)
	c.want("c", "1")
}

func TestTheRemovalOfStampsIsBoundedAndEnds(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "sadd c"+many(" m%d", 2*stampsPerEntry))
	c.merge(10, stream(1), hintsAt(0, "incr c2"))
	c.setLayout(&slot.Layout{Version: 2})
	if n := c.removeOld(day); n != 3 || len(c.storedWith(prefixStamp)) != 2*stampsPerEntry+2 {
		t.Errorf("%d entries have left %d stamps", n, len(c.storedWith(prefixStamp)))
	}
	c.removeOld(15 * day)
	if n := len(c.storedWith(prefixStamp)) + len(c.storedWith(prefixHints)); n > 0 || c.removeOld(100*day) > 0 {
		t.Errorf("%d stamps and marks are left, or the search goes on", n)
	}
}

// Stamps from a wrong clock would supersede all hints for a year.
func TestHintsAreMergedAfterTheTimeWasSetBack(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "set c2 old")
	c.lead(365*day, "set c future")
	c.removeOld(365 * day)
	c.state.Time = someTime
	c.merge(30, stream(1), hintsAt(20, "set c hint"))
	c.want("c", "hint")
	if n := c.removeOld(40); n != 1 {
		t.Errorf("%d entries look for old stamps, want 1", n)
	}
}

func TestTheHeadKeepsTheStateAboutHints(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "sadd c"+many(" m%d", stampsPerEntry)+";set c2 v")
	c.merge(20, stream(1), []hint.Hint{{Number: 1, Command: line("incr c2")}})
	c.lead(5*day, "sadd c"+many(" m%d", 100))
	c.apply(Entry{Kind: RemoveStamps, Time: someTime + 8*day})
	var decoded State
	r := codec.NewReader(c.state.AppendPartition(nil))
	decoded.DecodePartition(&r)
	if h := decoded.hints; !r.Done() || h != c.state.hints || h.cursor == "" || h.horizon == 0 || h.Kept != 1 {
		t.Errorf("%+v became %+v", c.state.hints, h)
	}
}

func FuzzHintState(f *testing.F) {
	f.Add((&hintState{1, 2, "cursor", true, Rejected{3, 4}, 5, 6}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := codec.NewReader(b)
		h := decodeHintState(&r)
		if !r.Done() {
			return
		}
		again := codec.NewReader(h.append(nil))
		if got := decodeHintState(&again); !again.Done() || got != h {
			t.Fatalf("%+v became %+v", h, got)
		}
	})
}

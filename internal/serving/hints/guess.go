package hints

import (
	"cmp"
	"encoding/binary"
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// compareEvery is how often the guessed time is compared with the wall clock, and with the time of the tablets.
	compareEvery = 100 * time.Millisecond
	// tolerated is the difference in milliseconds up to which two clocks agree.
	tolerated = 200
	guessKey  = "nguess"
)

// guess is the time of the tablets as this node keeps it. It runs with the monotonic clock. The wall clock only tells for
// how long the node was down, so it may be wrong, and may be set while the node runs.
type guess struct {
	offset    int64 // from the monotonic clock, in milliseconds
	confirmed bool  // the time of a tablet, or two wall clocks, have agreed with it in this process
	compareAt time.Duration
	turn      int // index of the tablet that was compared last
	guessed
	stored guessed
}

// guessed is the part of a guess that outlives the process.
type guessed struct {
	lead int64 // of the time over the wall clock
	// first and last are the positions of the hints with a guessed time, or 0.
	first, last uint64
}

// loadGuess goes on with the time of the last process. If the stored value is damaged, the wall clock has to do.
func (h *Hints) loadGuess(store kv.Reader) error {
	g := &h.guess
	value, err := store.Get([]byte(guessKey))
	if err == nil {
		value, err = kv.Unseal([]byte(guessKey), value)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) && !errors.Is(err, kv.ErrCorrupt) {
		return err
	}
	r := codec.NewReader(value)
	if stored := (guessed{int64(r.Uint64()), r.Uint64(), r.Uint64()}); r.Done() {
		g.guessed, g.stored = stored, stored
	}
	g.offset = h.node.Clock.Wall + g.lead - h.node.Now.Milliseconds()
	return nil
}

func agree(a, b int64) bool { return max(a-b, b-a) <= tolerated }

// timeOf gives a new hint its estimated time. That is a guess unless the tablet's time agrees with it.
func (h *Hints) timeOf(t uint32, e *held) {
	g := &h.guess
	h.compare(t)
	seen, least := h.host.TabletTime(t)
	e.notBefore, e.Time = seen, max(h.node.Now.Milliseconds()+g.offset, 1)
	if agree(e.Time, least) || !h.host.KeepsGuesses() {
		e.Time = max(e.Time, least)
		return
	}
	g.last = h.position + 1
	g.first = cmp.Or(g.first, g.last)
}

// stepGuess compares the time with that of each tablet in turn.
func (h *Hints) stepGuess() {
	g := &h.guess
	if h.node.Now < g.compareAt {
		return
	}
	g.compareAt = h.node.Now + compareEvery
	if slots := h.node.Slots(); slots != nil && len(slots.Layout().AllWritable()) > 0 {
		g.turn = (g.turn + 1) % slots.Len()
		h.compare(slots.At(g.turn).Tablet())
		h.storeGuess()
	}
}

// compare takes the time of a tablet if a wall clock confirms it, and notes how wrong this node's is. While hints wait, the time is not
// corrected, because its error is also theirs. A node that knows nothing of the tablet takes the time of the members.
func (h *Hints) compare(t uint32) {
	g, now := &h.guess, h.node.Now.Milliseconds()
	_, least := h.host.TabletTime(t)
	if h.stats.Own == 0 {
		g.first, g.last = 0, 0
		if !agree(least, now+g.offset) && h.host.ClocksShow(least, 1) {
			g.offset = least - now
		}
		if least == 0 && !g.confirmed && agree(now+g.offset, h.node.Clock.Wall) { // only its own clock speaks for the guess
			if median := h.host.MedianClock(); h.host.ClocksShow(median, 2) {
				g.offset = median - now
			}
		}
	}
	g.confirmed = g.confirmed || agree(least, now+g.offset) || h.host.ClocksShow(now+g.offset, 2)
	if lead := now + g.offset - h.node.Clock.Wall; !agree(lead, g.lead) {
		g.lead = lead
	}
}

// storeGuess adds a change for the next turn to write.
func (h *Hints) storeGuess() {
	g := &h.guess
	if g.guessed == g.stored || !h.host.KeepsGuesses() {
		return
	}
	h.disk.urgent = h.disk.urgent || g.lead != g.stored.lead
	g.stored = g.guessed
	var value []byte
	for _, n := range [...]uint64{uint64(g.lead), g.first, g.last} {
		value = binary.BigEndian.AppendUint64(value, n)
	}
	h.disk.ops = append(h.disk.ops, kv.Op{Kind: kv.Set, Key: []byte(guessKey), Value: kv.Seal([]byte(guessKey), value)})
}

// estimated returns the time of a hint whose arrival has not been timed by this process. It had arrived at the given time.
//
// If the guessed time proves wrong, the wall clock was set while the node was down: before the hint, which then has the same error, or
// after it. The later of the possible times counts, so that the hint yields to no write that came before it.
func (h *Hints) estimated(q *queue, e *held, arrived int64) int64 {
	g, times := &h.guess, []int64{e.Time}
	if e.stream.Origin == h.node.Self && g.first <= e.position && e.position <= g.last {
		times = append(times, e.Time+q.clock.offset-g.offset)
	}
	best := int64(0)
	for _, t := range times {
		if e.notBefore-tolerated <= t && t <= arrived+tolerated {
			best = max(best, t)
		}
	}
	return min(cmp.Or(best, arrived), arrived)
}

// doubts reports whether a copy that has just come is much older by its origin's estimate than a timely one can be. The result is
// false until the time of this node is confirmed.
func (h *Hints) doubts(e *held) bool {
	return h.guess.confirmed && e.Time < (h.node.Now-copyTimeout).Milliseconds()+h.guess.offset-tolerated
}

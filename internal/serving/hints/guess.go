package hints

import (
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

// guess is the time of the tablets for a process that is not sure of it. It runs with the monotonic clock. The wall clock only tells for
// how long the node was down, so it may be wrong, and may be set while the node runs.
type guess struct {
	offset    int64 // from the monotonic clock, in milliseconds
	compareAt time.Duration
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

// timeOf gives a new hint its estimated time. A time that the wall clock does not confirm is a guess too: a leader that has restarted lags
// until it has heard a majority of right clocks.
func (h *Hints) timeOf(t uint32, e *held) {
	e.notBefore, e.Time = h.host.TabletTime(t)
	if e.Time > 0 && (agree(e.Time, h.node.Clock.Wall) || !h.host.KeepsGuesses()) {
		return
	}
	g := &h.guess
	e.Time, g.last = max(h.node.Now.Milliseconds()+g.offset, 1), h.position+1
	if g.first == 0 {
		g.first = g.last
	}
	h.storeGuess()
}

// stepGuess notes how wrong the wall clock is. While hints wait, the time is not corrected, because its error is also theirs.
func (h *Hints) stepGuess() {
	g, now := &h.guess, h.node.Now
	if now < g.compareAt {
		return
	}
	g.compareAt = now + compareEvery
	slots := h.node.Slots()
	if slots == nil || len(slots.Layout().AllWritable()) == 0 {
		return
	}
	if h.stats.Own == 0 {
		g.first, g.last = 0, 0
		if _, known := h.host.TabletTime(slots.At(0).Tablet()); known > 0 {
			g.offset = known - now.Milliseconds()
		}
	}
	if lead := now.Milliseconds() + g.offset - h.node.Clock.Wall; !agree(lead, g.lead) {
		g.lead = lead
	}
	h.storeGuess()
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

// estimated returns the time of a hint whose arrival has not been timed by this process. It was not taken after latest.
//
// If the guessed time proves wrong, the wall clock was set while the node was down: before the hint, which then has the same error, or
// after it. The later of the possible times counts, so that the hint yields to no write that came before it.
func (h *Hints) estimated(q *queue, e *held, latest int64) int64 {
	g, times := &h.guess, []int64{e.Time}
	if e.stream.Origin == h.node.Self && g.first <= e.position && e.position <= g.last {
		times = append(times, e.Time+q.clock.offset-g.offset)
	}
	best := int64(0)
	for _, t := range times {
		if e.notBefore-tolerated <= t && t <= latest+tolerated {
			best = max(best, t)
		}
	}
	if best == 0 {
		return latest
	}
	return min(best, latest)
}

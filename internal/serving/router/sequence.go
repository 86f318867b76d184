package router

import "slices"

// writeSequence assigns sequence numbers to this process's writes to one tablet. The leader uses them to deduplicate
// retries.
type writeSequence struct {
	next     uint64
	inFlight []inFlightWrite // unfinished writes, and finished ones behind them, in order of number
}

// inFlightWrite is a write that has not ended, or that ended before an earlier one.
type inFlightWrite struct {
	number uint64
	done   bool
}

// maxInFlight bounds the writes that this node has under way to one tablet. The tablet remembers as many results.
const maxInFlight = 1024

// take returns the number of a new write.
func (n *writeSequence) take() uint64 {
	n.next++
	n.inFlight = append(n.inFlight, inFlightWrite{number: n.next})
	return n.next
}

// low returns the lowest number of an unfinished write. The leader may forget the results of all lower ones.
func (n *writeSequence) low() uint64 {
	if len(n.inFlight) == 0 {
		return n.next + 1
	}
	return n.inFlight[0].number
}

// done records that a write has ended.
func (n *writeSequence) done(number uint64) {
	i, ok := slices.BinarySearchFunc(n.inFlight, number, func(f inFlightWrite, v uint64) int {
		switch {
		case f.number < v:
			return -1
		case f.number > v:
			return 1
		}
		return 0
	})
	if !ok {
		return
	}
	n.inFlight[i].done = true
	i = 0
	for i < len(n.inFlight) && n.inFlight[i].done {
		i++
	}
	n.inFlight = slices.Delete(n.inFlight, 0, i)
}

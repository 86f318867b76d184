package eval

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

// A command that waits for keys in several tablets asks each leader for a part of its condition. When one leader has answered, the
// client withdraws its other questions. So each has a ticket, which follows the first number of the condition after a #. Format 1
// has no tickets.

var ticketMark = []byte("#")

// Withdrawn is the wait of a condition that withdraws the question with the same ticket.
const Withdrawn = -2 * time.Millisecond

// WithTicket returns a condition with a ticket. No other client in the cluster may use this ticket.
func WithTicket(condition [][]byte, ticket string) [][]byte {
	args := slices.Clone(condition)
	args[1] = slices.Concat(args[1], ticketMark, []byte(ticket))
	return args
}

// Ticket returns the ticket of a condition, or "".
func Ticket(condition [][]byte) string {
	_, ticket, _ := bytes.Cut(condition[1], ticketMark)
	return string(ticket)
}

// Withdraw returns the arguments that make the leader answer a condition with a ticket at once, without a promise.
func Withdraw(condition [][]byte) [][]byte {
	args := slices.Clone(condition)
	args[1] = strconv.AppendInt(nil, Withdrawn.Milliseconds(), 10)
	return WithTicket(args, Ticket(condition))
}

// ConditionOf returns the part of a condition that concerns the keys at the given positions among its keys.
func ConditionOf(condition [][]byte, positions []int) [][]byte {
	const keys = ConditionStart + 1
	part := slices.Clone(condition[:keys])
	for _, i := range positions {
		part = append(part, condition[keys+i])
	}
	n, isStreams := resp.ParseInt(condition[ConditionStart])
	if !isStreams {
		return part
	}
	part[ConditionStart] = strconv.AppendInt(nil, int64(len(positions)), 10)
	for _, i := range positions {
		part = append(part, condition[keys+int(n)+i])
	}
	return append(part, condition[keys+2*n:]...)
}

// PopFromFirst returns the arguments of BLPOP, BLMPOP or a similar command with only its first n keys, where n is at least 1. If
// that command finds an element, the whole command would have taken the same one. It returns nil for all other commands.
func (s *Spec) PopFromFirst(args [][]byte, n int) [][]byte {
	first, last, _ := s.KeyRange(args)
	switch s.Name {
	case "blpop", "brpop", "bzpopmin", "bzpopmax":
		return slices.Concat(args[:first+n], args[last+1:])
	case "blmpop", "bzmpop":
		if count, _ := resp.ParseInt(args[s.Count]); count != int64(last-first+1) {
			return nil // the whole command reports the wrong number
		}
		some := slices.Concat(args[:first+n], args[last+1:])
		some[s.Count] = strconv.AppendInt(nil, int64(n), 10)
		return some
	}
	return nil
}

package core

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// An operator can ask any node to split a tablet. That node asks the leader again and again, with a read without keys: the
// leader begins the split, or reports its progress. The split is done when the tablet no longer has the slots that the
// request names. So nothing is lost if the leader changes, and no node has to remember the operator.

// splitCommand is the request to a leader. Its argument is one of these words.
const splitCommand = "_split"

const (
	splitBegin    = "begin"    // the leader begins the split
	splitContinue = "continue" // the split has begun, maybe with another leader. If this leader has given up, it tells why
	splitDryRun   = "dryrun"   // the leader only answers
	splitSpanned  = "spanned " // and growth.Origins: see reminder. It is sent only after a move, so the leader knows it
)

// askSplitEvery is the interval at which the leader is asked.
const askSplitEvery = 50 * time.Millisecond

// operatorSplit is an operator's request to split a tablet.
type operatorSplit struct {
	core   *Core
	slots  slot.Range // of the tablet before the split
	dryRun bool
	begun  bool // a leader has accepted it
	done   func(admin.Split, error)
	again  time.Duration // when the leader is asked again; 0 while a request is under way
}

// Split splits a tablet in two. It calls done once, when the new tablet exists or the leader refuses, however long that
// takes. It continues if the operator disconnects.
func (c *Core) Split(t uint32, dryRun bool, done func(admin.Split, error)) {
	p := c.tablet(t)
	if p == nil || t == System {
		done(admin.Split{}, fmt.Errorf("there is no tablet %d: `quord lookup` names the tablet of a key", t))
		return
	}
	s := &operatorSplit{core: c, slots: c.Slots().Range(t), dryRun: dryRun, done: done}
	if _, upper := s.slots.Halves(); upper.Empty() {
		done(admin.Split{}, fmt.Errorf("tablet %d has only slot %d: it cannot be split", t, t))
		return
	}
	c.splits.operators = append(c.splits.operators, s)
	s.ask()
}

func (s *operatorSplit) ask() {
	s.again = 0
	word := splitBegin
	if s.dryRun {
		word = splitDryRun
	} else if s.begun {
		word = splitContinue
	}
	s.core.submit(&request.Request{
		Tablet: s.slots.Tablet(), TabletEnd: s.slots.End, Layout: request.AnyLayout, Commands: []request.Command{request.NewCommand([]byte(splitCommand), []byte(word))}, Owner: s,
	})
}

// Ended implements request.Owner.
func (s *operatorSplit) Ended(r *request.Request) {
	t := s.slots.Tablet()
	lower, upper := s.slots.Halves()
	var problem []byte
	failed := false
	if r.Failure == nil {
		problem, failed = bytes.CutPrefix(r.Replies[0], []byte("-ERR "))
	}
	out := admin.Split{Tablet: int(t), Slots: [2]int{int(lower.First), int(lower.Last())}, New: int(upper.Tablet()), NewSlots: [2]int{int(upper.First), int(upper.Last())}, DryRun: s.dryRun}
	switch {
	case r.Failure != nil && r.Failure.Outcome == request.Moved:
		out.Answer = fmt.Sprintf("tablet %d is split: it has slots %d to %d, and tablet %d has slots %d to %d", t, lower.First, lower.Last(), upper.Tablet(), upper.First, upper.Last())
		s.end(out, nil)
	case r.Failure != nil:
		s.end(out, r.Failure)
	case failed:
		s.end(out, errors.New(string(bytes.TrimSpace(problem))))
	case s.dryRun:
		_, rest, err := resp.Elements(r.Replies[0])
		keys, rest, err2 := resp.IntAt(rest)
		crossSlot, _, err3 := resp.IntAt(rest)
		out.CrossSlot = crossSlot != 0
		out.Answer = fmt.Sprintf("tablet %d with slots %d to %d and %s would be split at slot %d", t, s.slots.First, s.slots.Last(), plural(int(keys), "key", "keys"), upper.First)
		fate := "they answer CROSSSLOT"
		if s.core.Rules().Coordinator {
			fate = "they go to the coordinator, which is slower,"
		}
		if out.CrossSlot {
			out.Answer += "; within the last day, commands used keys of several of its slots together, and " + fate + " if the split separates these keys"
		}
		s.end(out, errors.Join(err, err2, err3))
	default:
		s.begun, s.again = true, s.core.now.Mono+askSplitEvery
	}
}

func (s *operatorSplit) end(out admin.Split, err error) {
	s.again = -1
	s.done(out, err)
}

// serveSplit answers a request to split a tablet that this node leads: with the number of its keys, and 1 if it has
// cross-slot commands, otherwise 0. If it has given up the split, it answers with the reason.
func (c *Core) serveSplit(p *tabletState, commands []request.Command, w tablet.Waiter) request.Outcome {
	word := string(commands[0].Args[1])
	if takeReminder(p, word) {
		w.Ended(request.Done, [][]byte{resp.AppendInt(nil, 0)})
		return request.Accepted
	}
	if word == splitBegin {
		p.splitProblem = ""
	}
	if word == splitContinue && p.splitProblem != "" {
		w.Ended(request.Done, [][]byte{resp.AppendError(nil, fmt.Sprintf("ERR tablet %d was not split: %s", p.id, p.splitProblem))})
		return request.Accepted
	}
	if word != splitDryRun {
		if o := c.startSplit(p); o != request.Accepted {
			return o
		}
	}
	crossSlot := int64(0)
	measureSpanning(c, p)
	if hasSpanned(c, p) {
		crossSlot = 1
	}
	w.Ended(request.Done, [][]byte{resp.AppendInt(resp.AppendInt(resp.AppendArray(nil, 2), p.group.Keys()), crossSlot)})
	return request.Accepted
}

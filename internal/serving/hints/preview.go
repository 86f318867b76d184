package hints

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

const (
	// previewTimeout is how long another node's replica may take to answer.
	previewTimeout = 300 * time.Millisecond
	// maxReplyBytes is the size of replies from which the rest of the commands needs another request.
	maxReplyBytes = 1 << 20
)

// answer evaluates the commands without a leader, one after the other, as far as they can do without one.
func (j *job) answer() {
	j.replicas = j.all.willing(j.all.host.Replicas(j.req.Tablet))
	j.evaluate()
}

// command returns the first command without a reply.
func (j *job) command() *request.Command { return &j.req.Commands[len(j.replies)] }

// evaluate goes on until the request ends, or has to wait for another node's replica.
func (j *job) evaluate() {
	h := j.all
	for j.goesOn() {
		p, ok := j.preview()
		if !ok {
			j.refuse(fmt.Sprintf("the hints on this key change more than %d fields", hint.MaxPreviewHints))
			return
		}
		read, at := p.Encode(), j.slot()
		reply := h.host.Peek(at, read)
		switch seen, err := hint.ParsePreviewed(reply); {
		case err == nil:
			ok = j.see(&seen)
		case len(j.replicas) > 0:
			j.ask(at, read)
			return
		case j.req.Write:
			ok = j.reply(h.host.PreviewEmpty(j.req.Tablet, &p))
		default:
			j.refuse("none of its replicas answers")
			return
		}
		if !ok {
			return
		}
	}
	j.finish()
}

// goesOn reports whether the request takes a further command.
func (j *job) goesOn() bool {
	h, n := j.all, len(j.replies)
	return n == 0 || n < len(j.req.Commands) && j.bytes < maxReplyBytes && h.node.Now < j.deadline && answerable(h.slots.Layout(), j.req, n)
}

// refuse ends the request before the next command.
func (j *job) refuse(why string) {
	if len(j.replies) > 0 {
		j.finish()
		return
	}
	j.fail(&request.Failure{Outcome: request.NoMajority, Message: fmt.Sprintf("tablet %d has no leader, and %s; nothing was applied", j.req.Tablet, why)})
}

// slot returns the slot of the next command's first key.
func (j *job) slot() (at uint16) {
	c := j.command()
	c.EachKey(func(db uint8, key []byte) bool {
		at = j.all.slots.Layout().Slot(db, key)
		return false
	})
	return at
}

// eachKey calls fn once for each key of the next command that has hints.
func (j *job) eachKey(fn func(*keyHints)) {
	c, seen := j.command(), map[*keyHints]bool{}
	c.EachKey(func(db uint8, key []byte) bool {
		if k := j.all.keys[keyName{db, string(key)}]; k != nil && !seen[k] {
			seen[k] = true
			fn(k)
		}
		return true
	})
}

// preview returns the preview of the next command. Its first run has the digests, in a stream without a mark. The others are empty, and
// ask for the marks of the real streams. It returns false if there are too many hints.
func (j *job) preview() (hint.Preview, bool) {
	var folded hint.Run
	j.streams, j.firsts = nil, nil
	j.eachKey(func(k *keyHints) {
		if k.digest == nil {
			k.digest = digestOf(k.hints)
		}
		folded.Hints = k.digest.appendFor(folded.Hints, j.command())
		j.firsts = append(j.firsts, k.digest.firsts...)
	})
	for _, e := range j.firsts {
		j.streams = append(j.streams, e.stream)
	}
	slices.SortFunc(j.streams, hint.Stream.Compare)
	j.streams = slices.Compact(j.streams)
	p := hint.Preview{Runs: []hint.Run{folded}, Command: *j.command()}
	for _, s := range j.streams {
		p.Runs = append(p.Runs, hint.Run{Stream: s})
	}
	return p, len(folded.Hints) <= hint.MaxPreviewHints
}

// see takes a replica's answer. If the replica has merged hints of the digests, they have counted twice, and the command needs another
// preview. It returns false if the request has ended.
func (j *job) see(seen *hint.Previewed) bool {
	merged := func(e *held) bool {
		i, ok := slices.BinarySearchFunc(j.streams, e.stream, hint.Stream.Compare)
		return ok && i+1 < len(seen.Marks) && e.Number <= seen.Marks[i+1]
	}
	if !slices.ContainsFunc(j.firsts, merged) {
		return j.reply(seen.Reply)
	}
	j.eachKey(func(k *keyHints) {
		for _, e := range slices.Clone(k.hints) {
			if merged(e) {
				j.all.unlist(e)
			}
		}
	})
	if j.all.node.Now >= j.deadline {
		j.refuse("its hints are being merged")
		return false
	}
	return true
}

// reply records the reply to the next command, and takes a write as a hint. It returns false if the request has ended.
func (j *job) reply(reply []byte) bool {
	h, c := j.all, j.command()
	if j.req.Write && reply[0] != '-' {
		why := h.refusal(costOf(&hint.Hint{Command: *c, Role: h.host.Role()}))
		if !h.node.Slots().Layout().TakesHints(c.Database, c.Args[1]) {
			why = "the keyspace is no longer always writable"
		}
		if h.host.Role().IsStandby() {
			why = "the cluster has become a standby"
		}
		if why != "" {
			h.stats.Refused++
			j.refuse(why)
			return false
		}
		j.last = h.take(j.req.Tablet, *c)
	}
	if !j.req.Write {
		h.stats.Previews++
	}
	j.replies, j.bytes = append(j.replies, slices.Clone(reply)), j.bytes+len(reply)
	return true
}

// ask sends a preview to the first of the other replicas.
func (j *job) ask(at uint16, read request.Command) {
	h := j.all
	h.ticket++
	h.node.Out.Add(j.replicas[0], false, &wire.PreviewRequest{
		Ticket: h.ticket, Slot: uint32(at), Commands: statemachine.AppendCommands(nil, []request.Command{read}),
	})
	h.asking.Add(h.node.Now, h.ticket, j.replicas[0], j)
	h.wake(h.asking.Next())
}

func (h *Hints) handlePreviewRequest(from ident.NodeID, m *wire.PreviewRequest) {
	answer := wire.PreviewReply{Ticket: m.Ticket}
	commands, err := statemachine.DecodeCommands(m.Commands)
	if err == nil && m.Slot < slot.Count && len(commands) == 1 && commands[0].Spec == hint.PreviewCommand && len(commands[0].Args) == 2 {
		answer.Reply = h.host.Peek(uint16(m.Slot), commands[0])
	}
	h.node.Out.Add(from, false, &answer)
}

func (h *Hints) handlePreviewReply(from ident.NodeID, m *wire.PreviewReply) {
	j, ok := h.asking.Take(m.Ticket, from)
	if !ok {
		return
	}
	seen, err := hint.ParsePreviewed(m.Reply)
	if err != nil {
		j.replicas = j.replicas[1:]
	}
	if err != nil || j.see(&seen) {
		j.evaluate()
	}
}

// stepPreviews asks the next replica for the requests whose replica is silent.
func (h *Hints) stepPreviews() {
	for _, j := range h.asking.Expired(h.node.Now) {
		h.avoid[j.replicas[0]] = h.node.Now + avoidFor
		j.replicas = j.replicas[1:]
		j.evaluate()
	}
	h.wake(h.asking.Next())
}

package coordinator

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/acks"
)

// repeat answers a request with the replies that an earlier batch has stored.
func (c *Coordinator) repeat(p *pending) {
	c.remove(p)
	k := &call{coordinator: c, then: func(k *call) {
		switch k.outcome {
		case request.Done:
			c.reply(p, k.replies)
		case request.Forgotten:
			p.waiter.Ended(k.outcome, nil)
		default:
			p.waiter.Ended(request.Unknown, nil)
		}
	}}
	repeat := tablet.Request{ID: p.id, Commands: txn.Commands(txn.RepeatCommand, nil), Waiter: k}
	if o := c.group.Write(c.node.Now, &repeat, tablet.Fullness{}); o != request.Accepted {
		k.Ended(o, nil)
	}
	c.node.Touch(0)
}

// reply answers a committed request. If it wants more replicas than a majority, it first waits until so many have the Prepares and the
// Commit. It finds that out with an entry without effect behind each of them.
func (c *Coordinator) reply(p *pending, replies [][]byte) {
	last := len(replies) - 1
	if p.copies == 0 || last < 1 || last > len(p.commands) || !acks.WroteAny(p.commands, replies[:last]) {
		p.waiter.Ended(request.Done, replies)
		return
	}
	positions, _ := txn.DecodePositions(replies[last]) // the tablet has verified its checksum
	positions = append(positions, txn.Position{})
	left, have := len(positions), int(p.copies)
	for _, at := range positions {
		r := txn.NewRequest(at.Tablet, txn.FinishCommand, txn.Finish{}.Append(nil), nil)
		r.Copies = p.copies
		c.send(r, func(k *call) {
			if _, enough := k.number(); !enough {
				have = min(have, acks.Have(k.replies))
			}
			if left--; left > 0 {
				return
			}
			if have < int(p.copies) {
				replies = append(acks.Short(p.commands, replies[:last], have, p.copies), replies[last])
			}
			p.waiter.Ended(request.Done, replies)
		})
	}
}

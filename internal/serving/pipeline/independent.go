package pipeline

import (
	"sync"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// With Rules.Independent, consecutive calls of one script do not wait for each other, if its text proves that it uses only its declared keys
// (command.Confined), and those of each call are in one slot. Calls with a common key are then in the same tablet, and keep their order.
// Together they wait for all earlier commands, and all later ones wait for them, as for any script.

// askEvery is the least time between two questions of a node for the text of a script.
const askEvery = 100 * time.Millisecond

// Verdicts remembers which scripts are confined or have the flag no-writes, for up to maxUses of them. If a node knows only the SHA1 of a script, it asks for the text,
// and no client waits for that: the calls keep their order meanwhile.
//
// A node has one Verdicts for all its plans. The zero value is ready for use, by any goroutine.
type Verdicts struct {
	functions functionFlags

	mu      sync.Mutex
	scripts map[script.Digest]verdict
	next    time.Duration // of the next question
	fetched []byte        // the latest text that has arrived, until it is examined
}

type verdict struct{ confined, noWrites bool }

// Ended implements request.Owner for the question.
func (v *Verdicts) Ended(q *request.Request) {
	if q.Failure == nil && len(q.Replies) == 1 {
		text, _, _ := resp.BulkAt(q.Replies[0]) // nil for a null
		v.mu.Lock()
		defer v.mu.Unlock()
		v.fetched = text
	}
}

// find returns the verdict on a script, if it is known, and takes the text that has arrived.
func (v *Verdicts) find(d script.Digest) (found verdict, known bool, fetched []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	found, known = v.scripts[d]
	fetched, v.fetched = v.fetched, nil
	return found, known, fetched
}

// examine records and returns the verdict on a script.
func (v *Verdicts) examine(text []byte) verdict {
	d, found := script.DigestOf(text), verdict{command.Confined(text), script.DeclaresNoWrites(text)}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.scripts == nil || len(v.scripts) == maxUses {
		v.scripts = map[script.Digest]verdict{}
	}
	v.scripts[d] = found
	return found
}

// mayAsk reports whether it is time for another question.
func (v *Verdicts) mayAsk(now time.Duration) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if now < v.next {
		return false
	}
	v.next = now + askEvery
	return true
}

// confined reports whether a script is known to be confined. text may be nil.
func (p *Plan) confined(d script.Digest, text []byte) bool {
	found, _ := p.verdictOn(d, text)
	return found.confined
}

// verdictOn returns the verdict on a script, or the zero one, and whether the node had it before. text may be nil.
func (p *Plan) verdictOn(d script.Digest, text []byte) (found verdict, known bool) {
	v := p.host.Verdicts()
	found, known, fetched := v.find(d)
	if fetched != nil {
		v.examine(fetched)
		return p.verdictOn(d, text)
	}
	if text == nil {
		text = p.texts[d]
	}
	switch {
	case known:
	case text != nil:
		return v.examine(text), false
	case v.mayAsk(p.host.Now()):
		q := p.about(Home(p.host.Slots(), d), AskText(d))
		q.Owner = v
		p.host.Start(q)
	}
	return found, known
}

// keepsToItsKeys reports whether a command is known to use only the keys that it names.
func (p *Plan) keepsToItsKeys(cmd *request.Command) bool {
	if !cmd.Spec.IsScript() {
		return !cmd.UsesOtherKeys()
	}
	d, text, ok := command.SlotCall(cmd, p.slots.Layout())
	return ok && p.confined(d, text)
}

// advance makes cmd, which is for one tablet, the current command of the order. An independent call shares that role with the one before it.
func (p *Plan) advance(cmd *request.Command) {
	o := &p.order
	if p.rules.Unordered && p.keepsToItsKeys(cmd) {
		o.nextUnordered(cmd)
		return
	}
	if !p.rules.Independent || !cmd.Spec.IsScript() {
		o.next(cmd, p.isStrict(cmd))
		return
	}
	d, text, ok := command.SlotCall(cmd, p.slots.Layout())
	if ok && o.spec != nil && o.script == d && p.confined(d, text) {
		return
	}
	if o.next(cmd, p.isStrict(cmd)); ok {
		o.script = d
	}
}

package pipeline

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// A tablet needs the text of a script once, and then executes it by its SHA1. The tablet with the slot of the SHA1 is the
// home of the script: it has the text if the cluster knows the script. So EVALSHA works with all keys and at every node.
//
// A plan sends the SHA1 instead of the text when its node has sent the text before. If a tablet does not have the text,
// or not any more, it refuses the command (eval.Missing), and the plan sends the text after all.

var (
	specEval   = command.Lookup([]byte("eval"))
	specEvalRO = command.Lookup([]byte("eval_ro"))
	specLoad   = LoadScript(nil).Spec
)

// Home returns the tablet that has the text of a script if the cluster knows the script.
func Home(slots *slot.Map, d script.Digest) uint32 { return slots.Tablet(slot.Of(d[:])) }

func homeOfText(slots *slot.Map, text []byte) uint32 { return Home(slots, script.DigestOf(text)) }

// LoadScript returns the command that stores the script of a SCRIPT LOAD in a tablet.
func LoadScript(text []byte) request.Command { return request.NewCommand([]byte("_loadscript"), text) }

// storeText returns the command that stores a script which is used for the first time, or again.
func (p *Plan) storeText(text []byte, first bool) request.Command {
	load := LoadScript(text)
	if first {
		load.Args = append(load.Args, []byte(command.UsedOnce))
	} else if p.rules.LoadedScripts {
		load.Args = append(load.Args, []byte(command.UsedAgain))
	}
	return load
}

// AskText returns the command that asks a tablet for the text of a script.
func AskText(d script.Digest) request.Command {
	return request.NewCommand([]byte("_script"), []byte(d.String()))
}

// Uses counts how often a node has sent each script. Only the first time, the home of the script need not keep it.
type Uses struct{ sent map[script.Digest]int }

// maxUses bounds the scripts in Uses.
const maxUses = 4096

// Count counts a use of a script up to 3, and returns the number. If there are too many scripts, it forgets the others.
func (u *Uses) Count(d script.Digest) int {
	n := u.sent[d]
	switch {
	case n == 3:
		return n
	case u.sent == nil || len(u.sent) == maxUses && n == 0:
		u.sent = map[script.Digest]int{}
	}
	u.sent[d] = n + 1
	return n + 1
}

// sendHome counts a use of the script of EVAL or EVAL_RO in a tablet. The first two times, it sends the text to the home of the
// script, unless the command is certain to store it there.
func (p *Plan) sendHome(tablet uint32, sent *eval.Spec, text []byte, o Options) (d script.Digest, use int) {
	d = script.DigestOf(text)
	use = p.host.CountUse(d)
	if home := Home(p.slots, d); use < 3 && (home != tablet || sent == specEvalRO || p.ordering) {
		p.AddTo(home, p.storeText(text, use == 1), len(text), o)
	}
	return d, use
}

// AddTransaction is AddTo for a transaction with these commands. It first sends their scripts to their homes, so the
// cluster may know a script although a watched key prevents the transaction.
func (p *Plan) AddTransaction(tablet uint32, cmd request.Command, commands []eval.Command, size int, o Options) Call {
	for _, c := range commands {
		if spec := command.Resolve(c.Args); spec != nil && (spec.Public() == specEval || spec.Public() == specEvalRO) {
			p.sendHome(tablet, spec.Public(), c.Args[1], o)
		}
	}
	return p.AddTo(tablet, cmd, size, o)
}

// shorten returns EVAL with the SHA1 in place of the text if the tablet probably has it. The home of the script gets the text.
func (p *Plan) shorten(tablet uint32, cmd request.Command, o Options) request.Command {
	sent := cmd.Spec.Public()
	if sent != specEval && sent != specEvalRO {
		return cmd
	}
	text := cmd.Args[1]
	d, use := p.sendHome(tablet, sent, text, o)
	if use == 1 || sent == specEvalRO { // a read is not in the log, so its length does not matter
		return cmd
	}
	if p.texts == nil {
		p.texts = map[script.Digest][]byte{}
	}
	p.texts[d] = text
	cmd.Args = slices.Clone(cmd.Args)
	cmd.Spec = command.WithName(cmd.Spec, "evalsha")
	cmd.Args[0], cmd.Args[1] = []byte(cmd.Spec.Name), []byte(d.String())
	return cmd
}

// fromScript reports whether a reply begins with an effect of a script, or is a refusal.
func fromScript(reply []byte) bool { return len(reply) > 0 && (reply[0] == '>' || reply[0] == '!') }

// resolve executes the effects of scripts, which precede the replies. If the tablet has refused the last command, resolve
// removes that reply and prepares another attempt, or replaces it by an error.
func (p *Plan) resolve(r *Run) {
	q := &r.request
	for i, reply := range q.Replies {
		if len(reply) > 0 && reply[0] == '>' {
			q.Replies[i] = p.act(reply)
		}
	}
	last := len(q.Replies) - 1
	m, refused := command.ParseMissing(q.Replies[last])
	if !refused {
		return
	}
	if m.Key == nil {
		// The node may read a failed request after the session has reused its buffer.
		r.supply = &supply{at: len(r.answers) + last, digest: m.Script, text: bytes.Clone(p.texts[m.Script])}
		p.askHome(r)
	} else if problem := p.seek(place{r, len(r.answers) + last}, m.Key); problem != nil {
		q.Replies[last] = problem
		return
	}
	q.Replies = q.Replies[:last]
}

// act executes the effects before a reply, and returns the reply.
func (p *Plan) act(reply []byte) []byte {
	for {
		words, rest := command.CutEffect(reply)
		if words == nil {
			return rest
		}
		p.host.Effect(words)
		reply = rest
	}
}

// scriptOf returns the SHA1 of the script or the name of the function that a command executes, or "" for other commands.
func scriptOf(cmd request.Command) string {
	switch {
	case !cmd.Spec.IsScript():
		return ""
	case cmd.Spec.Public() == specEval || cmd.Spec.Public() == specEvalRO:
		return script.DigestOf(cmd.Args[1]).String()
	}
	return string(cmd.Args[1])
}

// undeclared reports whether a command is a script without declared keys.
func undeclared(cmd request.Command) bool {
	first, last, _ := cmd.Spec.KeyRange(cmd.Args)
	return first > last && cmd.Spec.IsScript()
}

// seek finds another place for a command that needs a key of another tablet; an empty key stands for all keys. A script without
// declared keys begins again in the tablet of that key, once. Otherwise the command goes to the coordinator. If there is none, seek
// returns an error reply.
func (p *Plan) seek(refused place, key []byte) (problem []byte) {
	r, cmd, slots := refused.run, refused.command(), p.host.Slots()
	mayMove := undeclared(cmd) && len(key) > 0
	switch {
	case r.request.Coordinated:
		p.Fail(r, errMoving)
	case mayMove && Outdated(slots, &r.request): // the key may have left the tablet just now
		p.moved = true
	case !mayMove || r.sought && len(r.request.Replies) == 1 || p.rules.Coordinator && slots.Layout().HasTwoPlaces(cmd.Database, key):
		if !p.rules.Coordinator {
			return command.AppendRefusal(nil, cmd.Spec, key)
		}
		p.escalate(refused)
	case slots.Layout().Moves(cmd.Database, key):
		p.Fail(r, errMoving)
	case r.alone:
		r.aim(slots, slots.TabletOf(cmd.Database, key))
	}
	r.sought = true
	return nil
}

var errMoving = &request.Failure{Outcome: request.Busy, Message: "the keyspace of a key that a script needs is being changed; nothing was applied"}

// supply brings the text of a script to a tablet that has refused a command. The text is that of the client, or else
// from the home of the script. Then the command is repeated with the text. If the cluster does not know the script, the
// repeated command replies so.
type supply struct {
	at      int // of the command in its run
	digest  script.Digest
	text    []byte
	request *request.Request
	home    bool // the request is for the home of the script
}

// askHome is the first step of a supply.
func (p *Plan) askHome(r *Run) {
	s := r.supply
	home := Home(p.host.Slots(), s.digest)
	switch {
	case home == r.request.Tablet && !r.request.Coordinated:
		p.store(r)
	case s.text != nil: // the scripts were flushed
		s.request, s.home = p.about(home, p.storeText(s.text, false)), true
	default:
		s.request, s.home = p.about(home, AskText(s.digest)), true
	}
}

// store is the second step of a supply: a read stores nothing, so its tablet gets the text from a write. Nor does a
// script that the tablet goes on to refuse for a key.
func (p *Plan) store(r *Run) {
	s := r.supply
	if s.text == nil || r.commands[s.at].Spec.IsWrite() && (!p.ordering || r.request.Coordinated) {
		r.repeatWithText()
		return
	}
	s.request, s.home = p.about(r.request.Tablet, p.storeText(s.text, false)), false
}

// repeatWithText is the last step of a supply.
func (r *Run) repeatWithText() {
	s, cmd := r.supply, &r.commands[r.supply.at]
	cmd.Args = command.WithText(cmd.Args, s.digest, s.text)
	cmd.Spec = command.Resolve(cmd.Args)
	cmd.Decode()
	r.supply = nil
}

// supplied takes the next step of a supply whose request has ended. A failure does not end the command: clients send the
// text after NOSCRIPT, so this reply is also right after an error.
func (p *Plan) supplied(r *Run) {
	s := r.supply
	q := s.request
	switch {
	case !s.home:
		r.repeatWithText()
	case p.redirected(q):
		p.askHome(r)
	default:
		if s.text == nil && q.Failure == nil && len(q.Replies) == 1 && !isError(q.Replies[0]) {
			s.text, _, _ = resp.BulkAt(q.Replies[0])
		}
		p.store(r)
	}
}

// about returns a request with one command without keys for a tablet.
func (p *Plan) about(tablet uint32, cmd request.Command) *request.Request {
	return &request.Request{
		Tablet: tablet, TabletEnd: p.host.Slots().Range(tablet).End, Layout: request.AnyLayout, Write: cmd.Spec.IsWrite(),
		Commands: []request.Command{cmd}, Owner: p.host,
	}
}

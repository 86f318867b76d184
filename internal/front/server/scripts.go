package server

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/fanout"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// A tablet needs the text of a script once, and then executes it by its SHA1. The tablet with the slot of the SHA1 is the
// home of the script: it has the text if the cluster knows the script. So EVALSHA works with all keys and at every node.
//
// A session sends the SHA1 instead of the text when its node has sent the text before. If a tablet does not have the text,
// or not any more, it refuses the command (command.Missing), and the session sends the text after all.

// sentScripts counts how often this node has sent a script. Only the first time, the home of the script need not keep it.
type sentScripts struct {
	mu   sync.Mutex
	sent map[script.Digest]int // guarded by mu
}

// maxSentScripts bounds sentScripts.
const maxSentScripts = 4096

// add counts a use of a script up to 3, and returns the number. If there are too many scripts, it forgets the others.
func (s *sentScripts) add(d script.Digest) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.sent[d]
	switch {
	case n == 3:
		return n
	case s.sent == nil || len(s.sent) == maxSentScripts && n == 0:
		s.sent = map[script.Digest]int{}
	}
	s.sent[d] = n + 1
	return n + 1
}

// shorten returns EVAL with the SHA1 in place of the text if the tablet probably has it. The first two times, it also sends the
// text to the home of the script.
func (b *batch) shorten(tablet uint32, cmd request.Command) request.Command {
	if cmd.Spec != specEval && cmd.Spec != specEvalRO {
		return cmd
	}
	text := cmd.Args[1]
	d := script.DigestOf(text)
	use := b.srv.scripts.add(d)
	if home := b.slots.Tablet(slot.Of(d[:])); use < 3 && (home != tablet || cmd.Spec == specEvalRO) {
		load := loadScript(text)
		if use == 1 {
			load.Args = append(load.Args, []byte("once"))
		}
		b.add(home, load, len(text))
	}
	if use == 1 || cmd.Spec == specEvalRO { // a read is not in the log, so its length does not matter
		return cmd
	}
	if b.texts == nil {
		b.texts = map[script.Digest][]byte{}
	}
	b.texts[d] = text
	cmd.Args = slices.Clone(cmd.Args)
	cmd.Args[0], cmd.Args[1], cmd.Spec = []byte(specEvalSHA.Name), []byte(d.String()), specEvalSHA
	return cmd
}

var (
	specEval    = command.Lookup([]byte("eval"))
	specEvalRO  = command.Lookup([]byte("eval_ro"))
	specEvalSHA = command.Lookup([]byte("evalsha"))
)

func loadScript(text []byte) request.Command { return request.NewCommand([]byte("_loadscript"), text) }

// resolve acts on the effects of scripts, which precede the replies. If the tablet has refused the last command, resolve
// supplies what is missing.
func (b *batch) resolve(r *run) {
	for i, reply := range r.Replies {
		if len(reply) > 0 && reply[0] == '>' {
			r.Replies[i] = b.act(reply)
		}
	}
	last := len(r.Replies) - 1
	m, refused := command.ParseMissing(r.Replies[last])
	switch {
	case !refused:
	case m.Key != nil:
		r.Replies[last] = b.callElsewhere(r.Commands[last], r.Copies, m.Key, nil)
	default:
		r.Commands[last] = b.srv.supply(r.Tablet, r.Commands[last], m.Script, b.texts[m.Script])
		r.Replies = r.Replies[:last] // the command will be executed again
	}
}

// act executes the effects before a reply, and returns the reply.
func (b *batch) act(reply []byte) []byte {
	for {
		words, rest := command.CutEffect(reply)
		if words == nil {
			return rest
		}
		reply = rest
		if is(words[0], "log") {
			level := slog.LevelInfo
			switch words[1][0] - '0' {
			case 0, 1:
				level = slog.LevelDebug
			case 3:
				level = slog.LevelWarn
			}
			b.srv.cfg.Log.Log(context.Background(), level, "redis.log in a script", "line", string(words[2]))
			continue
		}
		kind := pubsub.Channel
		if is(words[0], "spublish") {
			kind = pubsub.Shard
		}
		b.send(b.srv, kind, words[1], words[2])
	}
}

// supply returns a command that a tablet has refused because it has no text for a script. The new command contains the text,
// which is that of the client, or else from the home of the script. If the cluster does not know the script, the new command
// replies so.
func (s *Server) supply(tablet uint32, cmd request.Command, d script.Digest, text []byte) request.Command {
	home := s.backend.Slots().Tablet(slot.Of(d[:]))
	text = bytes.Clone(text) // the node may read a failed request after the session has reused its buffer
	switch {
	case home == tablet:
	case text != nil: // the scripts were flushed
		s.askHome(d, loadScript(text)) // the command does not depend on the result
	default:
		r := s.askHome(d, request.NewCommand([]byte("_script"), []byte(d.String())))
		if reply, problem := fanout.Answer(r); problem == "" { // clients send the text after NOSCRIPT, so it is also right after an error
			text, _, _ = resp.BulkAt(reply)
		}
	}
	if text != nil && !cmd.Spec.IsWrite() { // a read stores nothing
		s.fanout.Ask([]*request.Request{fanout.About(s.backend.Slots().Range(tablet), true, loadScript(text))})
	}
	next := request.NewCommand(command.WithText(cmd.Args, d, text)...)
	next.Database, next.RESP3 = cmd.Database, cmd.RESP3
	return next
}

// askHome executes a command in the home of a script.
func (s *Server) askHome(d script.Digest, cmd request.Command) *request.Request {
	return s.askSlot(slot.Of(d[:]), cmd)
}

// askSlot executes a command in the tablet with a slot.
func (s *Server) askSlot(at uint16, cmd request.Command) *request.Request {
	for {
		slots := s.backend.Slots()
		r := fanout.About(slots.Range(slots.Tablet(at)), cmd.Spec.IsWrite(), cmd)
		s.fanout.Ask([]*request.Request{r})
		if s.fanout.Divided(r) == nil {
			return r
		}
	}
}

// call executes one command outside of the runs, in the tablet that where selects. copies is that of the request. key is not nil if a script needs that key of
// another tablet. problem is the text of an error.
func (b *batch) call(cmd request.Command, copies uint8, where func(*slot.Map) (tablet uint32, ok bool)) (reply, key []byte, problem string) {
	for until := time.Duration(0); ; {
		slots := b.srv.backend.Slots()
		tablet, ok := where(slots)
		if !ok {
			return nil, nil, errCrossSlot
		}
		r := fanout.AboutKeys(slots, tablet, cmd.Spec.IsWrite(), cmd)
		r.Deadline, r.Copies = until, copies
		b.srv.fanout.Ask([]*request.Request{r})
		if b.srv.fanout.Divided(r) != nil {
			until = r.Deadline
			continue
		}
		until = 0
		if r.Failure != nil || len(r.Replies) != 1 {
			b.failed = true // the node may still read the command, see session.done
			_, problem = fanout.Answer(r)
			return nil, nil, problem
		}
		r.Replies[0] = b.act(r.Replies[0])
		m, refused := command.ParseMissing(r.Replies[0])
		if !refused || m.Key != nil {
			reply, problem = fanout.Answer(r)
			return reply, m.Key, problem
		}
		cmd = b.srv.supply(tablet, cmd, m.Script, nil)
	}
}

// callAnywhere executes a script without declared keys in a cluster with several tablets. If the script uses a key of another
// tablet than expected, it begins again there.
func (b *batch) callAnywhere(cmd request.Command, copies uint8, out []byte) []byte {
	reply, key, problem := b.call(cmd, copies, func(m *slot.Map) (uint32, bool) {
		return tabletWithoutKeys(m, cmd.Database, cmd.Spec, cmd.Args), true
	})
	switch {
	case key != nil:
		return b.callElsewhere(cmd, copies, key, out)
	case problem != "":
		return resp.AppendError(out, problem)
	}
	return append(out, reply...)
}

// callElsewhere executes a command that a tablet has refused because a script needs a key of another one. If the command
// declares keys, the reply is an error.
func (b *batch) callElsewhere(cmd request.Command, copies uint8, key, out []byte) []byte {
	if first, last, _ := cmd.Spec.KeyRange(cmd.Args); first <= last || !cmd.Spec.IsScript() {
		return command.AppendElsewhere(out, key)
	}
	if b.srv.backend.Slots().Layout().Moves(cmd.Database, key) {
		return resp.AppendError(out, request.Busy.Word()+" the keyspace of a key that the script needs is being changed; the script has changed nothing")
	}
	reply, other, problem := b.call(cmd, copies, func(m *slot.Map) (uint32, bool) { return m.TabletOf(cmd.Database, key), true })
	switch {
	case other != nil:
		return command.AppendElsewhere(out, other)
	case problem != "":
		return resp.AppendError(out, problem)
	}
	return append(out, reply...)
}

// scriptLoad implements SCRIPT LOAD.
func (c *session) scriptLoad(args [][]byte, out []byte) []byte {
	// The node may read a failed request after this session has reused its buffer (Backend.Submit).
	reply, problem := fanout.Answer(c.srv.askHome(script.DigestOf(args[2]), loadScript(bytes.Clone(args[2]))))
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return append(out, reply...)
}

// scriptExists implements SCRIPT EXISTS.
func (c *session) scriptExists(args [][]byte, out []byte) []byte {
	known, problem := c.srv.knownScripts(args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = resp.AppendArray(out, len(args)-2)
	for _, name := range args[2:] {
		d, _ := script.ParseDigest(name)
		out = resp.AppendInt(out, known[d])
	}
	return out
}

// knownScripts asks the homes of scripts which of them they know: 1 or 0. problem is the text of an error.
func (s *Server) knownScripts(names [][]byte) (known map[script.Digest]int64, problem string) {
	slots, of := s.backend.Slots(), map[uint32][]script.Digest{}
	for _, name := range names {
		if d, ok := script.ParseDigest(name); ok {
			home := slots.Tablet(slot.Of(d[:]))
			of[home] = append(of[home], d)
		}
	}
	var reqs []*request.Request
	for home, digests := range of {
		cmd := request.NewCommand([]byte("_knownscripts"))
		for _, d := range digests {
			cmd.Args = append(cmd.Args, []byte(d.String()))
		}
		reqs = append(reqs, fanout.About(slots.Range(home), false, cmd))
	}
	s.fanout.Ask(reqs)
	known = map[script.Digest]int64{}
	for _, r := range reqs {
		if s.fanout.Divided(r) != nil {
			return s.knownScripts(names)
		}
		reply, problem := fanout.Answer(r)
		if problem != "" {
			return nil, problem
		}
		_, rest, err := resp.Elements(reply)
		for _, d := range of[r.Tablet] {
			if err == nil {
				known[d], rest, err = resp.IntAt(rest)
			}
		}
	}
	return known, ""
}

// scriptFlush implements SCRIPT FLUSH [ASYNC|SYNC].
func (c *session) scriptFlush(args [][]byte, out []byte) []byte {
	if len(args) > 3 || len(args) == 3 && !is(args[2], "sync") && !is(args[2], "async") {
		return resp.AppendError(out, "ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	return c.changeAll(request.NewCommand([]byte("_flushscripts")), "flushed", out)
}

// scriptDebug implements SCRIPT DEBUG.
func (c *session) scriptDebug(args [][]byte, out []byte) []byte {
	switch {
	case is(args[2], "no"):
		return resp.AppendOK(out)
	case is(args[2], "yes"), is(args[2], "sync"):
		return resp.AppendError(out, "ERR there is no debugger for scripts")
	}
	return resp.AppendError(out, "ERR Use SCRIPT DEBUG YES/SYNC/NO")
}

// scriptKill implements SCRIPT KILL.
func (c *session) scriptKill(_ [][]byte, out []byte) []byte {
	return resp.AppendError(out, "NOTBUSY No scripts in execution right now.")
}

package server

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// auditTimeout is how long an administrative command waits for its line in the audit log.
const auditTimeout = 5 * time.Second

// trail writes the events of a session to the audit log. Without a log the session has a nil trail, whose methods do nothing.
type trail struct {
	c   *session
	log *audit.Log
	// latest is the latest result of origin.
	latest *origin
	// dumped identifies the latest recorded reply to QUORD.USERS DUMP, and its recipient.
	dumped [sha256.Size]byte
}

// origin is the user and the database of a call. Later commands of its batch may change both before it has a reply.
type origin struct {
	user     string
	database uint8
	writes   bool           // the log has the writes of the user
	begun    map[int]uint64 // the serials of the lines that have announced the call, or its commands by their positions
}

func newTrail(c *session) *trail {
	if c.srv.cfg.Audit == nil {
		return nil
	}
	return &trail{c: c, log: c.srv.cfg.Audit}
}

// origin returns the origin of a call that arrives now.
func (t *trail) origin() *origin {
	if t == nil {
		return nil
	}
	user, database := t.c.rights.name(), uint8(t.c.database.Load())
	if o := t.latest; o == nil || o.user != user || o.database != database {
		t.latest = &origin{user: user, database: database, writes: slices.Contains(t.c.srv.cfg.AuditWrites, user)}
	}
	return t.latest
}

func (t *trail) event(kind string, o *origin, spec *eval.Spec) audit.Event {
	return audit.Event{Kind: kind, User: o.user, Address: t.c.addr, Command: spec.FullName(), Database: o.database}
}

// login records a login with the right password.
func (t *trail) login(name []byte) {
	if t != nil {
		t.log.Note(audit.Event{Kind: audit.Login, User: t.c.rights.name(), Address: t.c.addr, Command: strings.ToLower(string(name)), Outcome: "OK"})
	}
}

// refusal records a wrong password, or a command for which a right is missing.
func (t *trail) refusal(r users.Refusal, name string) {
	if t == nil {
		return
	}
	e := audit.Event{Kind: audit.Refusal, User: r.User, Address: t.c.addr, Command: name, Outcome: "NOPERM"}
	switch r.Reason {
	case "auth":
		e.Kind, e.Command, e.Outcome = audit.Login, strings.ToLower(r.Object), "WRONGPASS"
	case "command":
		e.Command = r.Object
	default:
		e.Keys = []string{r.Object}
	}
	t.log.NoteRefusal(e)
}

// flushedByScript records a command on all keys that a script has executed. words are its name, its database and its arguments.
func flushedByScript(c *session, words [][]byte) {
	database, _ := command.ParseDatabase(words[1]) // the node has written this number itself
	args := slices.Concat(words[:1], words[2:])
	spec := command.Resolve(args)
	noteChange(c, database, spec, args, "OK")
	if t := c.trail; t != nil {
		e := t.administration(&origin{user: c.rights.name(), database: database}, spec, args)
		e.Outcome = "OK"
		t.log.Note(e)
	}
}

// administration returns the event of an administrative command, without an outcome.
func (t *trail) administration(o *origin, spec *eval.Spec, args [][]byte) audit.Event {
	e, shown := t.event(audit.Admin, o, spec), shownInAudit(spec, args)
	e.Args, e.Omitted = shown.List, shown.Omitted
	return e
}

// announce puts the line before an administrative command on the disk. Otherwise it returns the text of an error.
func (t *trail) announce(e audit.Event) (serial uint64, problem string) {
	ctx, cancel := context.WithTimeout(t.c.srv.ctx, auditTimeout)
	defer cancel()
	e.Outcome = audit.Begun
	serial, err := t.log.Commit(ctx, e)
	if err != nil {
		e.Outcome = "ERR"
		t.log.Note(e) // the first line may still be written
		return 0, "ERR the command was not executed, because the audit log of this node cannot be written: " + err.Error()
	}
	return serial, ""
}

// audited returns a handler that records an administrative command before and after handle.
func audited(spec *eval.Spec, handle handler) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		if !administrative(spec, args) {
			return handle(c, args, out)
		}
		before, dumps := len(out), spec.Name == "quord.users" && len(args) == 2 && is(args[1], "dump")
		if dumps { // an archive and a standby ask every second, and learn nothing from the same reply
			if out = handle(c, args, out); c.trail.identify(out[before:]) == c.trail.dumped {
				return out
			}
			out = out[:before]
		}
		e, problem := c.trail.administration(c.trail.origin(), spec, args), ""
		if e.Begun, problem = c.trail.announce(e); problem != "" {
			return resp.AppendError(out, problem)
		}
		out = handle(c, args, out)
		e.Outcome = outcomeOfHandler(out[before:])
		c.trail.log.Note(e)
		if dumps {
			c.trail.dumped = c.trail.identify(out[before:])
		}
		return out
	}
}

// identify returns a hash of a reply and of the session's user.
func (t *trail) identify(reply []byte) [sha256.Size]byte {
	return sha256.Sum256(slices.Concat(reply, []byte(t.c.rights.name())))
}

// outcomeOfHandler is like outcomeOf for the reply of a handler, which may have stopped waiting for its change.
func outcomeOfHandler(reply []byte) string {
	outcome := outcomeOf(reply)
	if outcome == request.Busy.Word() && (bytes.Contains(reply, []byte("no answer within")) || bytes.Contains(reply, []byte("is stopping"))) {
		return request.Unknown.Word()
	}
	return outcome
}

// noteChange logs a command that is a report.Change, with or without an audit log. It leaves out one that had no effect.
func noteChange(c *session, database uint8, spec *eval.Spec, args [][]byte, outcome string) {
	if !report.IsChange(spec.FullName(), args) || outcome != "OK" && outcome != request.Unknown.Word() && outcome != request.NoQuorum.Word() {
		return
	}
	shown := shownInAudit(spec, args)
	c.srv.reports.Changes.Note(report.Change{
		Command: spec.FullName(), Args: strings.Join(shown.List, " "), Database: database, User: c.rights.name(), Addr: c.addr, Outcome: outcome,
	})
}

// noted returns a handler that calls noteChange after handle.
func noted(spec *eval.Spec, handle handler) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		before := len(out)
		out = handle(c, args, out)
		noteChange(c, uint8(c.database.Load()), spec, args, outcomeOfHandler(out[before:]))
		return out
	}
}

// noteQueuedChanges calls noteChange for the commands of a transaction that tablets have executed. reply has only their replies.
func noteQueuedChanges(c *session, queue []queuedCommand, reply []byte) {
	if resp.IsNullArray(reply) { // a watched key has changed
		return
	}
	_, replies, _ := resp.Elements(reply) // none after an error, which is the outcome of all
	outcome := outcomeOf(reply)
	eachQueued(&origin{database: uint8(c.database.Load())}, queue, func(i int, o *origin) {
		q := &queue[i]
		if q.own {
			return
		}
		if size, err := resp.Len(replies); err == nil {
			outcome, replies = outcomeOf(replies[:size]), replies[size:]
		}
		noteChange(c, o.database, q.entry.spec, q.args, outcome)
	})
}

// announceCall announces a command for a tablet if it is administrative. It returns the text of an error, or "".
func (t *trail) announceCall(k *call) (problem string) {
	if t == nil || !administrative(k.entry.spec, k.args) {
		return ""
	}
	announced := *k.origin
	serial, problem := t.announce(t.administration(k.origin, k.entry.spec, k.args))
	announced.begun, k.origin = map[int]uint64{0: serial}, &announced
	return problem
}

// announceQueue announces the administrative commands of a transaction that a tablet executes, such as FLUSHALL. It returns the text
// of an error, or "".
func (t *trail) announceQueue(k *call, queue []queuedCommand) (problem string) {
	if t == nil {
		return ""
	}
	begun := map[int]uint64{}
	eachQueued(k.origin, queue, func(i int, o *origin) {
		if q := &queue[i]; problem == "" && !q.own && administrative(q.entry.spec, q.args) {
			begun[i], problem = t.announce(t.administration(o, q.entry.spec, q.args))
		}
	})
	announced := *k.origin
	announced.begun, k.origin = begun, &announced
	return problem
}

// eachQueued calls fn with the position and the origin of each command of a transaction.
func eachQueued(first *origin, queue []queuedCommand, fn func(i int, o *origin)) {
	o := *first
	for i, q := range queue {
		fn(i, &o)
		if q.entry.name != "select" {
			continue
		}
		if n, problem := command.ParseDatabase(q.args[1]); problem == "" {
			o.database = n
		}
	}
}

// ended records a call after its reply. A nil reply means that its outcome is unknown.
func (t *trail) ended(k *call, reply []byte) {
	switch {
	case k.rejected && bytes.HasPrefix(reply, []byte("-NOAUTH")):
		t.log.NoteRefusal(audit.Event{Kind: audit.Refusal, Address: t.c.addr, Command: k.entry.name, Outcome: "NOAUTH"})
	case k.rejected, k.queued:
	case k.queue != nil && (k.origin.writes || len(k.origin.begun) > 0):
		t.endedQueue(k, reply)
	case k.origin.begun[0] != 0:
		t.concluded(k.origin, 0, k.entry.spec, k.args, outcomeOf(reply))
	case k.origin.writes && !administrative(k.entry.spec, k.args):
		t.wrote(k.origin, k.entry.spec, k.args, outcomeOf(reply))
	}
}

// endedQueue records the commands of a transaction. If EXEC has failed, they all have its outcome.
func (t *trail) endedQueue(k *call, reply []byte) {
	n, replies, err := resp.Elements(reply)
	outcome := outcomeOf(reply)
	if outcome == "OK" && (err != nil || n != len(k.queue)) {
		outcome = "EXECABORT" // a watched key has changed
	}
	executed := outcome == "OK"
	eachQueued(k.origin, k.queue, func(i int, o *origin) {
		if size, err := resp.Len(replies); executed && err == nil {
			outcome, replies = outcomeOf(replies[:size]), replies[size:]
		}
		switch q := &k.queue[i]; {
		case o.begun[i] != 0:
			t.concluded(o, i, q.entry.spec, q.args, outcome)
		case o.writes:
			t.wrote(o, q.entry.spec, q.args, outcome)
		}
	})
}

// concluded records the outcome of the announced command at a position of its call.
func (t *trail) concluded(o *origin, at int, spec *eval.Spec, args [][]byte, outcome string) {
	e := t.administration(o, spec, args)
	e.Begun, e.Outcome = o.begun[at], outcome
	t.log.Note(e)
}

// abandoned records the calls whose replies the session does not wait for, because its client has gone. It returns err.
func (t *trail) abandoned(calls []call, err error) error {
	for i := 0; t != nil && i < len(calls); i++ {
		t.ended(&calls[i], nil)
	}
	return err
}

// wrote records a command if it is a write.
func (t *trail) wrote(o *origin, spec *eval.Spec, args [][]byte, outcome string) {
	if !spec.IsWrite() {
		return
	}
	e, keys := t.event(audit.Write, o, spec), audit.Names{}
	for _, key := range spec.UsedKeys(args) {
		keys.Add(key)
	}
	e.Keys, e.Omitted, e.Outcome = keys.List, keys.Omitted, outcome
	t.log.Note(e)
}

// errorWords are the first words of errors that the log shows. A script chooses that of its error, which may be a value.
var errorWords = strings.Fields("UNCERTAIN TRYAGAIN CLUSTERDOWN NOQUORUM OOM NOPERM WRONGTYPE EXECABORT CROSSSLOT NOSCRIPT BUSYKEY NOGROUP")

// outcomeOf returns the outcome of a command with a reply, or with none.
func outcomeOf(reply []byte) string {
	switch {
	case reply == nil:
		return request.Unknown.Word()
	case !isError(reply):
		return "OK"
	}
	for _, word := range errorWords {
		if bytes.HasPrefix(reply[1:], []byte(word+" ")) {
			return word
		}
	}
	return "ERR"
}

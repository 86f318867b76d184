package server

import (
	"fmt"
	"sync/atomic"

	"github.com/quorddb/quord/internal/front/secure"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

const errUnnamed = "NOAUTH the client's certificate names no enabled user (--tls-client-user): create that user with ACL SETUSER, " +
	"or log in as one that has a password"

// rights checks the commands of a session against the rules of its user.
type rights struct {
	c *session
	// account is that of the default user until the client logs in. Other goroutines read it.
	account atomic.Pointer[users.Account]
	// rescued is set for a client on loopback with Config.Rescue.
	rescued bool
	// unnamed is set if the client's certificate should name its user, and names no enabled one. Only a password lets it in.
	unnamed bool
	// changing is set while the session changes users. If it has to be closed, it closes itself after its reply.
	changing atomic.Bool
}

// begin gives a new or reset session its first user, and reports whether it is logged in.
func (r *rights) begin(c *session) (authenticated bool) {
	if r.c == nil {
		r.c, r.rescued = c, c.srv.cfg.Rescue && secure.IsLocal(c.conn.RemoteAddr())
	}
	if console, ok := c.conn.(*visitorConn); ok {
		r.become(console.visitor.account)
		return true
	}
	if r.rescued {
		r.become(users.Rescuer())
		return true
	}
	r.become(c.srv.users.Find(acl.Default))
	return c.srv.users.Open() && !r.unnamed && !c.srv.cfg.Standalone.needsPassword(c.conn)
}

// login checks a password, and makes its user that of the session.
func (r *rights) login(name, password, command []byte) bool {
	c := r.c
	if r.rescued {
		c.trail.login(command)
		return true
	}
	a := c.srv.users.Login(c.srv.stopping, name, password, c.from, c.disconnected)
	if a == nil || a.Now().NoPassword && c.srv.cfg.Standalone.needsPassword(c.conn) || r.unnamed && c.srv.users.TakesAnyPassword(a.Name, a.Now()) {
		r.note(users.NewRefusal("auth", r.context(), command, name), "")
		return false
	}
	r.become(a)
	c.trail.login(command)
	c.quit = c.quit || a.Now().Deleted // AdoptUsers may have missed the session
	r.checkFeeds()
	return true
}

// loginByCertificate gives a new session the first enabled user in its client's certificate. If there is none, the session is logged
// out, also if the default user needs no password: deleting a user revokes its certificate.
func (r *rights) loginByCertificate(named secure.Named) {
	if !named.Wanted || r.rescued {
		return
	}
	a := r.c.srv.users.FirstEnabled(named.Users)
	r.unnamed = a == nil
	r.c.setAuthenticated(a != nil)
	if a != nil {
		r.become(a)
		r.c.takePlace() // its first command gets the error
		r.c.trail.login([]byte("certificate"))
		r.c.quit = r.c.quit || a.Now().Deleted // AdoptUsers may have missed the session
	}
}

// loginError returns the error for a command of a client that has not logged in.
func (r *rights) loginError() string {
	if r.unnamed && r.c.srv.users.Open() {
		return errUnnamed
	}
	return "NOAUTH Authentication required."
}

// NeedsPassword reports whether a client gets nothing without a password, because its certificate names no enabled user.
func (s *Server) NeedsPassword(named secure.Named) bool {
	return named.Wanted && s.users.FirstEnabled(named.Users) == nil
}

func (r *rights) name() string        { return r.account.Load().Name }
func (r *rights) now() *users.Version { return r.account.Load().Now() }

// context returns the word of ACL LOG for the state of the session.
func (r *rights) context() string {
	if t := &r.c.transaction; t.open || t.executing {
		return "multi"
	}
	return "toplevel"
}

// note records the refusal of a command with a name.
func (r *rights) note(refusal users.Refusal, name string) {
	r.c.trail.refusal(refusal, name)
	now := r.c.srv.cfg.Now()
	r.c.srv.users.Refusals.Add(refusal, r.c.describe(now), now)
}

// refuse records the refusal of a command, and returns the text of its error.
func (r *rights) refuse(e *entry, refusal eval.Refusal, context string) (problem string) {
	r.note(users.NewRefusal(refusal.Reason.String(), context, refusal.Object, []byte(r.name())), e.name)
	return refusal.Reply("NOPERM ", r.name())
}

// check returns the text of an error if the user may not execute a command now, or "".
func (r *rights) check(e *entry, args [][]byte) (problem string) {
	v := r.now()
	if v.All() {
		return ""
	}
	refusal := e.spec.CheckRights(&v.Rights, r.database(), args)
	if refusal.Reason == acl.Allowed || refusal.BySort() && r.c.transaction.open { // EXEC finds the latter
		return ""
	}
	r.c.last.Store(e)
	return r.refuse(e, refusal, r.context()) + r.account.Load().Remedy(r.database(), args)
}

// database returns the database of the next command. Within a transaction, the queued SELECTs count.
func (r *rights) database() uint8 {
	if t := &r.c.transaction; t.selects {
		return t.database
	}
	return uint8(r.c.database.Load())
}

// rejects is check for the last call of a batch. It appends the error to the replies.
func (r *rights) rejects(b *batch, k *call, args [][]byte) bool {
	problem := r.check(k.entry, args)
	if problem == "" {
		return false
	}
	switch k.entry.name {
	case "exec":
		r.c.endTransaction()
		problem = "EXECABORT Transaction discarded because of: " + problem
	case "replconf": // redis-cli goes on after this error, and as in Redis the right to SYNC is enough for it
		replConf(r.c, args, nil)
	}
	k.rejected = true
	b.inline = resp.AppendError(b.inline, problem)
	return true
}

// rejectsAfterPause is rejects for a call that CLIENT PAUSE has held since the user had a version. A transaction is encoded by then,
// with the rights of its scripts.
func (r *rights) rejectsAfterPause(b *batch, k *call, spec *eval.Spec, args [][]byte, before *users.Version) bool {
	switch v := r.now(); {
	case v == before || v.All() || v.Rights.String() == before.Rights.String():
		return false
	case spec.Flags&eval.Nested == 0:
		return r.rejects(b, k, args)
	}
	k.rejected = true
	b.inline = resp.AppendError(b.inline, "EXECABORT Transaction discarded because of: NOPERM the rights of the user have changed during a pause")
	return true
}

// restrict lets a script carry the rights of the user, and returns the added bytes. It leaves other commands as they are.
func (r *rights) restrict(cmd *request.Command) (added int) {
	v := r.now()
	if v.All() || !cmd.Spec.IsScript() {
		return 0
	}
	cmd.Spec, cmd.Args = cmd.Spec.Restricted(cmd.Args, v.Caller)
	return len(v.Caller)
}

// changedRules are the reasons in the error for a queued command that the user may no longer execute.
var changedRules = map[acl.Reason]string{
	acl.NoDatabase: "no permission to access the specified database",
	acl.NoCommand:  "no permission to execute the command or subcommand",
	acl.NoKey:      "no permission to touch the specified keys",
	acl.NoChannel:  "no permission to access one of the channels used as arguments",
}

// refusedSpec stands for a refused command in a transaction. Its flag keeps it from MONITOR.
var refusedSpec = &eval.Spec{Name: "refused", Flags: eval.Admin}

// recheck checks the commands of a transaction at EXEC. A refused one becomes a command of the session that answers with the error.
// As in Redis, the others are executed.
func (r *rights) recheck(queue []queuedCommand) {
	v, database := r.now(), uint8(r.c.database.Load())
	for i := 0; i < len(queue) && !v.All(); i++ {
		refusal := queue[i].entry.spec.CheckRights(&v.Rights, database, queue[i].args)
		if refusal.Reason == acl.Allowed {
			if n, selects := queue[i].selects(); selects {
				database = n
			}
			continue
		}
		problem := r.refuse(queue[i].entry, refusal, "multi")
		if !refusal.BySort() {
			problem = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
				"This command is no longer allowed for the following reason: " + changedRules[refusal.Reason]
		}
		queue[i].entry = &entry{spec: refusedSpec, handle: reply(resp.AppendError(nil, problem))}
	}
}

// restrictAll is restrict for the commands of a transaction, whose size it increases. It returns the text of an error, or "".
func (r *rights) restrictAll(commands []eval.Command, size *int) (problem string) {
	if r.now().All() {
		return ""
	}
	for i := range commands {
		cmd := request.NewCommand(commands[i].Args...)
		*size += r.restrict(&cmd)
		commands[i].Args = cmd.Args
	}
	if limit := r.c.srv.cfg.limits(true).MaxCommand; *size > limit {
		return fmt.Sprintf("EXECABORT Transaction discarded because it takes more than %d bytes, with the rights of its scripts", limit)
	}
	return ""
}

package server

import (
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Standalone holds what differs for the clients of a node that runs in the place of redis-server.
type Standalone struct {
	// Protected is the protected mode of Redis: a client on another machine gets in only with a password.
	Protected bool
	// Settings are further values for CONFIG GET.
	Settings map[string]string
	// Shutdown begins to stop the node. It must not wait.
	Shutdown func()
	// BeforeWrite, unless it is nil, is called before each command of a client that may write. An error refuses the command.
	BeforeWrite func() error
	// Dump is nil if SAVE and BGSAVE write no RDB file.
	Dump *Dump
}

const errProtected = "DENIED Quord runs in protected mode and has no password, so it accepts only clients on its own machine. " +
	"Start it with --requirepass PASSWORD, or with --protected-mode no to accept everybody who can reach it"

// needsPassword reports whether the protected mode applies to a client. s may be nil.
func (s *Standalone) needsPassword(client net.Conn) bool {
	if s == nil || !s.Protected {
		return false
	}
	from, isTCP := client.RemoteAddr().(*net.TCPAddr)
	return isTCP && !from.IP.IsLoopback()
}

// refusesWrite calls BeforeWrite for the last command of the batch, and reports whether that has refused it. s may be nil.
func (s *Standalone) refusesWrite(c *session, b *batch, k *call) bool {
	if s == nil || s.BeforeWrite == nil || !k.entry.spec.IsWrite() || c.addr == string(setupAddr) {
		return false
	}
	err := s.BeforeWrite()
	if err != nil {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, "ERR "+err.Error())
	}
	return err != nil
}

// refuseSaving replaces the commands that would promise that a change outlasts the next start.
func refuseSaving(table map[*eval.Spec]*entry) {
	for _, e := range table {
		if e.name == "config|rewrite" || e.name == "acl|save" {
			e.handle = reply(resp.AppendError(nil, "ERR Quord does not write redis.conf or the ACL file: edit the file, which applies at every start"))
		}
	}
}

// isShutdown reports whether a command is SHUTDOWN at a node that has it. s may be nil. The table of commands lacks SHUTDOWN, because
// the table is the same on all nodes, and a member of a cluster must not stop for a client that has merely happened to reach it.
func (s *Standalone) isShutdown(args [][]byte) bool {
	return s != nil && strings.EqualFold(string(args[0]), "shutdown")
}

// shutdown executes SHUTDOWN, the last command of the batch. As in Redis, success has no reply.
func (s *Standalone) shutdown(c *session, b *batch, args [][]byte) {
	b.inline = b.inline[:b.mark]
	k, problem := c.finishEarlier(b), checkShutdown(c, args[1:])
	has := func(option string) bool {
		return slices.ContainsFunc(args[1:], func(a []byte) bool { return is(a, option) })
	}
	if problem == "" {
		mode := StopPlain
		if has("save") {
			mode = StopSaving
		} else if has("nosave") {
			mode = StopNotSaving
		}
		c.task.Leave()
		c.shutsDown.Store(true)
		defer c.shutsDown.Store(false)
		if err := s.Dump.Stop(c.srv.stopping, mode); err != nil && has("force") {
			_ = s.Dump.Stop(c.srv.stopping, StopNotSaving) // it fails only if the node stops already
		} else if err != nil && mode == StopSaving {
			problem = "ERR Errors trying to SHUTDOWN. Check logs."
		}
	}
	if problem == "" {
		c.srv.cfg.Log.Warn("a client has sent SHUTDOWN", "client", c.addr, "user", c.rights.name())
		if log := c.srv.cfg.Audit; log != nil {
			log.Note(audit.Event{Kind: audit.Admin, User: c.rights.name(), Address: c.addr, Command: "shutdown", Outcome: "OK"})
		}
		s.Shutdown()
		<-c.srv.stopping.Done() // the client takes the end of its connection for that of the server
		k.muted, problem = true, c.giveUp()
	}
	k.rejected = true
	b.inline = resp.AppendError(b.inline, problem)
}

// checkShutdown returns the error that refuses a SHUTDOWN, or "".
func checkShutdown(c *session, options [][]byte) (problem string) {
	switch {
	case !c.authenticated:
		return "NOAUTH Authentication required."
	case !slices.ContainsFunc(c.rights.now().Selectors, allowsShutdown):
		c.rights.note(users.NewRefusal(acl.NoCommand.String(), c.rights.context(), []byte("shutdown"), []byte(c.rights.name())), "shutdown")
		return "NOPERM User " + c.rights.name() + " has no permissions to run the 'shutdown' command"
	case c.transaction.open:
		return "ERR Command not allowed inside a transaction"
	}
	for _, option := range options {
		switch strings.ToLower(string(option)) {
		case "save", "nosave", "now", "force":
		case "abort":
			return "ERR No shutdown in progress."
		default:
			return errSyntax
		}
	}
	return ""
}

// allowsShutdown applies the last rule that names SHUTDOWN, or one of the categories that it has in Redis.
func allowsShutdown(s acl.Selector) (allowed bool) {
	for _, rule := range strings.Fields(s.Commands()) {
		if slices.Contains([]string{"shutdown", "@all", "@admin", "@dangerous", "@slow"}, rule[1:]) {
			allowed = rule[0] == '+'
		}
	}
	return allowed
}

// setupAddr is the address of the connections of ConnectSetup.
const setupAddr = browserAddr("setup")

// ConnectSetup returns a connection within the process that has all rights, for the start and for saves. Config.MaxClients
// does not refuse it. The caller must close it.
func (s *Server) ConnectSetup() net.Conn {
	return (&Visitor{srv: s, account: users.Rescuer(), client: setupAddr}).Connect()
}

// InitialParameter returns the value of a parameter of CONFIG SET in a new cluster. The parameter must exist.
func InitialParameter(name string) string { return runtimeParameter(name).initial(&Config{}) }

// CheckParameter returns the reason why CONFIG SET would refuse a value, or nil. The parameter must exist.
func CheckParameter(name, value string) error {
	if problem := runtimeParameter(name).apply(&parameters{}, value); problem != "" {
		return errors.New(problem)
	}
	return nil
}

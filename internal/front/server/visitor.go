package server

import (
	"context"
	"net"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/usage"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
)

// consoleQuestion marks a question from the console of another node; see Server.Answer.
const consoleQuestion = "console"

// ConsoleQuestion wraps a question, so that Server.Answer passes it to Config.AnswerConsole.
func ConsoleQuestion(question []byte) []byte {
	return resp.AppendCommand(nil, "quord.status", consoleQuestion, string(question))
}

// Visitor is a user of the console. Any goroutine may use it.
type Visitor struct {
	// HasPassword is true if the visitor had to know a password.
	HasPassword bool

	srv     *Server
	account *users.Account
	version *users.Version // at the login
	client  net.Addr
}

// Visit returns the default user, or nil if clients have to log in.
func (s *Server) Visit(client net.Addr) *Visitor {
	account := s.users.Find(acl.Default)
	version := account.Now()
	if !s.users.Open() {
		return nil
	}
	return &Visitor{srv: s, account: account, version: version, client: client}
}

// VisitAs returns the user with a name and a password, or nil. Wrong passwords count like those of AUTH.
func (s *Server) VisitAs(ctx context.Context, user, password string, client net.Addr) *Visitor {
	// The check of a password is slow. A change of the user during the check must end the login too.
	var version *users.Version
	if before := s.users.Find(user); before != nil {
		version = before.Now()
	}
	account := s.loginOverHTTP(ctx, "/console", user, password, client)
	if account == nil || version == nil {
		return nil
	}
	if s.cfg.Audit != nil {
		s.cfg.Audit.Note(audit.Event{Kind: audit.Login, User: account.Name, Address: addrOf(client), Command: "/console", Outcome: "OK"})
	}
	return &Visitor{HasPassword: !s.users.TakesAnyPassword(account.Name, version), srv: s, account: account, version: version, client: client}
}

// Viewer returns the user for Server.Reports.
func (v *Visitor) Viewer() report.Viewer { return viewerOf(v.account) }

// Usage measures the keys that the user may read.
func (v *Visitor) Usage(ctx context.Context, o usage.Options) (admin.Usage, error) {
	return measureUsage(ctx, v.srv, v.account, o)
}

// Name returns the name of the user.
func (v *Visitor) Name() string { return v.account.Name }

// Outdated reports whether the user was changed or deleted after the login.
func (v *Visitor) Outdated() bool { return v.version.Deleted || v.account.Now() != v.version }

// Check returns the error NOPERM if the user may not execute a command of the table in a database. It records no refusal.
func (v *Visitor) Check(database uint8, words ...string) error {
	return v.Viewer().Require(database, words...)
}

// MayRead reports whether the user may read a key or ask for its type.
func (v *Visitor) MayRead(database uint8, key []byte) bool {
	return mayRead(&v.account.Now().Rights, database, key)
}

// MayReadPrefix reports whether the user may know a prefix, which may be of any database.
func (v *Visitor) MayReadPrefix(prefix string) bool {
	return mayReadPrefix(&v.account.Now().Rights, prefix)
}

func mayReadPrefix(r *acl.Rights, prefix string) bool {
	return !r.RestrictsDatabases() && mayRead(r, 0, []byte(prefix))
}

func mayRead(r *acl.Rights, database uint8, key []byte) bool {
	allows := func(name string) bool {
		args := [][]byte{[]byte(name), key}
		return command.Resolve(args).CheckRights(r, database, args).Reason == acl.Allowed
	}
	return allows("GET") || allows("TYPE")
}

// Connect returns a connection within the process on which the user is logged in. The caller must close it.
func (v *Visitor) Connect() net.Conn {
	near, far := net.Pipe()
	go v.srv.admit(&visitorConn{far, v}, plainAddress) // a refusal waits for its reader
	return near
}

// ConnectBackup returns a connection within the process that has all rights, for the backup that a client has asked for. The caller
// must close it.
func (s *Server) ConnectBackup() net.Conn {
	return (&Visitor{srv: s, account: users.Rescuer(), client: browserAddr("backup")}).Connect()
}

// visitorConn is the server's end of a Visitor's connection.
type visitorConn struct {
	net.Conn
	visitor *Visitor
}

// RemoteAddr returns the address of the browser. It is no *net.TCPAddr, so neither --require-tls nor --rescue applies to it.
func (c *visitorConn) RemoteAddr() net.Addr { return browserAddr(addrOf(c.visitor.client)) }

type browserAddr string

func (browserAddr) Network() string  { return "console" }
func (a browserAddr) String() string { return string(a) }

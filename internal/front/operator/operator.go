// Package operator executes the commands that inspect and change the cluster: QUORD.STATUS, QUORD.SPLIT and their
// relatives. The verbs of `quord` send them.
//
// It parses their arguments, calls the Node, and turns the result into a reply in RESP3. It knows nothing of
// connections: the caller has checked the password and the number of arguments. Any goroutine may use an Operator, and
// each call blocks until its command has ended.
package operator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// Config is what an Operator needs of its host.
type Config struct {
	Node Node
	// NewHost returns a host that blocks the calling goroutine while it waits for tablets.
	NewHost func() fanout.Host
	// NodeID returns the identifier of this node.
	NodeID func() string
	// Timeout bounds a command, unless it may take hours. Stopping ends those.
	Timeout  time.Duration
	Stopping context.Context
}

// Operator executes the commands of operators on one node.
type Operator struct {
	cfg     Config
	leaving leaveState
}

// New returns an Operator. It starts no goroutine.
func New(cfg Config) *Operator { return &Operator{cfg: cfg} }

// call is the execution of one command.
type call struct {
	*Operator
	ctx      context.Context
	client   string // its address
	database uint8  // that the client has selected
	recheck  func() (problem string)
}

// commands are the commands of operators, by their names in the command table.
var commands = map[string]func(c call, args [][]byte, out []byte) []byte{
	"quord.lookup":   call.quordLookup,
	"quord.ring":     call.quordRing,
	"quord.leave":    call.quordLeave,
	"quord.remove":   call.quordRemove,
	"quord.replace":  call.quordReplace,
	"quord.backup":   call.quordBackup,
	"quord.changes":  call.quordChanges,
	"quord.split":    call.quordSplit,
	"quord.recover":  call.quordRecover,
	"quord.setting":  call.quordSetting,
	"quord.token":    call.quordToken,
	"quord.ca":       call.quordCA,
	"quord.keyspace": call.quordKeyspace,
	"quord.hints":    call.quordHints,
	"quord.ledger":   call.quordLedger,
	"quord.receipt":  call.quordReceipt,
}

// Handles reports whether a name of the command table is that of a command of operators.
func Handles(name string) bool { return commands[name] != nil }

// Handle executes a command for which Handles is true, and appends its reply. A command that waits for data calls recheck, which returns
// the text of an error if the user has lost the right to the command, or "".
func (o *Operator) Handle(ctx context.Context, client string, database uint8, recheck func() (problem string), args [][]byte, out []byte) []byte {
	return commands[strings.ToLower(string(args[0]))](call{o, ctx, client, database, recheck}, args, out)
}

const (
	errSyntax     = "ERR syntax error"
	errNotInteger = "ERR value is not an integer or out of range"
)

// is reports whether b equals word, ignoring case.
func is(b []byte, word string) bool { return len(b) == len(word) && strings.EqualFold(string(b), word) }

// withAdminTimeout calls fn with a timeout of Config.Timeout and appends its result or error.
func withAdminTimeout[T any](c call, out []byte, fn func(ctx context.Context) (T, error)) []byte {
	ctx, cancel := context.WithTimeout(c.ctx, c.cfg.Timeout)
	defer cancel()
	v, err := fn(ctx)
	return c.AppendResult(out, v, err)
}

// AppendResult appends a value of package admin, or else the error.
func (o *Operator) AppendResult(out []byte, v any, err error) []byte {
	if err != nil {
		return o.AppendFailure(out, err)
	}
	return appendTree(out, v)
}

// AppendFailure appends an error of the node.
func (o *Operator) AppendFailure(out []byte, err error) []byte {
	var f *request.Failure
	var r Refusal
	switch {
	case errors.As(err, &r):
		return resp.AppendError(out, string(r))
	case errors.As(err, &f):
		return resp.AppendError(out, f.Error())
	case errors.Is(err, context.DeadlineExceeded):
		return resp.AppendError(out, fmt.Sprintf("%s no answer within %s: %v", request.Busy.Word(), o.cfg.Timeout, err))
	case errors.Is(err, context.Canceled):
		return resp.AppendError(out, request.Busy.Word()+" this node is stopping")
	}
	return resp.AppendError(out, "ERR "+err.Error())
}

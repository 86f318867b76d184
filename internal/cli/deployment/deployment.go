package deployment

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

var (
	// ErrChanged is wrapped by the error if servers have restarted or changed their roles meanwhile. Another attempt may
	// succeed.
	ErrChanged = errors.New("the servers have changed")
	// ErrIncomplete is wrapped by the error if some keys are out of reach at present.
	ErrIncomplete = errors.New("keys would be missing")
)

// Deployment is the set of servers behind an address.
type Deployment struct {
	// Waits, if not nil, makes commands wait while a server is busy or loading, and receives the reason. The whole pipeline
	// is sent again, so only a caller that does not write may set it, before the first command.
	Waits io.Writer

	login   client.Login
	servers map[string]*Server // by address
	view    *view              // nil until the servers are found, and after an error
	seeds   []string           // addresses of the nodes of a Redis Cluster, of which any can name the masters
	cursors map[string]*Server // the server that has returned the cursor of a collection, by its key

	greetings []client.Greeting // of the masters
}

// Master is a server that holds keys.
type Master struct {
	*Server
	// Run changes when the server restarts. It is empty if that does not matter, as for Quord, or is unknown.
	Run string
	// Version is the version of Redis that the server reports.
	Version string
	// Valkey tells that the server is one.
	Valkey bool

	quord bool
	epoch string // in a Redis Cluster: changes when the master takes slots
}

// view is the state of a deployment at one time. It is immutable.
type view struct {
	masters []Master
	slots   []place // nil unless it is a Redis Cluster
	partial error   // the reason why SCAN does not cover all keys, or nil
}

// New returns the deployment behind an address. It does not connect yet.
func New(l client.Login) *Deployment {
	l.Database = 0 // each command names its database
	return &Deployment{login: l, greetings: l.Greetings, servers: map[string]*Server{}, cursors: map[string]*Server{}}
}

// Name returns the address as the user has given it, and the name of a Sentinel's master.
func (d *Deployment) Name() string {
	return strings.TrimSuffix(d.login.Addr+"/"+d.login.Master, "/")
}

// Close closes all connections.
func (d *Deployment) Close() {
	for _, s := range d.servers {
		s.close()
	}
}

// Masters returns the servers that hold the keys, as they were last found.
func (d *Deployment) Masters(ctx context.Context) ([]Master, error) {
	v, err := d.current(ctx)
	if err != nil {
		return nil, err
	}
	return v.masters, nil
}

// Refresh finds the servers again, and returns them. It returns an error unless they have all keys.
func (d *Deployment) Refresh(ctx context.Context) ([]Master, error) {
	d.view = nil
	return d.Masters(ctx)
}

// IsQuord reports whether a server is Quord. If the user may not run INFO, it sends a command of all releases without its argument.
// Other servers do not know that, and say so before they look at arguments or rights.
func (m *Master) IsQuord(ctx context.Context) (bool, error) {
	if m.Version != "" {
		return m.quord, nil
	}
	replies, err := m.ask(ctx, 0, [][]any{{"QUORD.LOOKUP"}})
	if err != nil {
		return false, err
	}
	refusal, _ := replies[0].(client.ReplyError)
	return client.Code(refusal) == "NOPERM" || strings.Contains(string(refusal), "wrong number of arguments"), nil
}

// GreetMasters sets the greetings of all further commands to masters. Other servers keep those of the login, because a Sentinel knows none.
func (d *Deployment) GreetMasters(greetings []client.Greeting) {
	d.greetings = greetings
	if d.view == nil {
		return
	}
	for _, m := range d.view.masters {
		if !slices.Equal(m.Greetings, greetings) {
			m.close()
			m.Greetings = greetings
		}
	}
}

// MoveTo replaces the address by another one of the same deployment.
func (d *Deployment) MoveTo(addr string) {
	d.Close()
	d.login, d.view = d.login.At(addr), nil
}

// Sharded reports whether the servers that were last found are a Redis Cluster. The keys of one command must then lie
// in one slot.
func (d *Deployment) Sharded() bool { return d.view != nil && d.view.slots != nil }

// IsMoving reports whether the slot of a key was moving to another master of a Redis Cluster when the servers were last found.
func (d *Deployment) IsMoving(key string) bool {
	return d.Sharded() && d.view.slots[slot.Of([]byte(key))].importer.Server != nil
}

// In returns the function that sends commands to a database.
func (d *Deployment) In(database int) keycopy.Ask {
	return func(ctx context.Context, commands [][]any) ([]any, error) { return d.Ask(ctx, database, commands) }
}

// Ask sends commands to a database and returns their replies. An error reply is a reply. In a Redis Cluster, commands on
// one key keep their order.
func (d *Deployment) Ask(ctx context.Context, database int, commands [][]any) (replies []any, err error) {
	v, err := d.current(ctx)
	if err != nil {
		return nil, err
	}
	if v.slots == nil {
		replies, err = v.masters[0].ask(ctx, database, commands)
	} else {
		replies, err = d.route(ctx, database, commands)
	}
	if err != nil {
		d.view = nil
	}
	return replies, err
}

// Do sends one command as Ask does, and returns its reply. An error reply becomes the error.
func (d *Deployment) Do(ctx context.Context, database int, command ...any) (any, error) {
	replies, err := d.Ask(ctx, database, [][]any{command})
	if err != nil {
		return nil, err
	}
	return replies[0], d.Problem(ctx, replies[0])
}

// Problem returns the error that an operator understands for an error reply, and nil for other replies.
func (d *Deployment) Problem(ctx context.Context, reply any) error {
	if refusal, ok := reply.(client.ReplyError); ok {
		return d.server(d.login.Addr).Explain(ctx, refusal)
	}
	return nil
}

func (d *Deployment) current(ctx context.Context) (v *view, err error) {
	if d.view == nil {
		if d.view, err = d.discover(ctx); err == nil {
			d.GreetMasters(d.greetings)
		}
	}
	return d.view, err
}

// server returns the server at an address. It has the user's login.
func (d *Deployment) server(addr string) *Server {
	if d.servers[addr] != nil {
		return d.servers[addr]
	}
	l := d.login.At(addr)
	d.servers[addr] = &Server{Login: l, clients: map[int]*client.Client{}, waits: d.Waits}
	return d.servers[addr]
}

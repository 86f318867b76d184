package node

import (
	"context"
	"encoding/binary"
	"math"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/front/web"
	"github.com/quorddb/quord/internal/node/config"
)

// openConsole serves the pages, the probes and the metrics. Without --http-addr, the node only answers other consoles.
func (n *Node) openConsole(l listeners) {
	hostName, _ := os.Hostname() // "" is left out
	n.pages = web.New(web.Config{
		Node: consoleNode{&backend{n}}, NodeID: n.self.Short(), Server: n.serverForHTTP, Hosts: n.cfg.CertificateNames(hostName, l.bound()),
		OnlyLoopback: config.IsLoopback(n.cfg.Addr) && !n.standalone.admitsOthers(),
	})
	n.spawn(func() { n.pages.Record(n.ctx) })
	if l.http == nil {
		return
	}
	cfg := n.consoleConfig()
	cfg.Pages = n.pages
	n.console = httpd.Open(l.http, cfg)
	n.spawn(func() { n.pages.Watch(n.ctx) })
}

// serverForHTTP returns nil until the server can check a login. In the place of redis-server, it gets its users only with Prepare.
func (n *Node) serverForHTTP() *server.Server {
	if n.standalone != nil && !n.listening.Load() {
		return nil
	}
	return n.server.Load()
}

// consoleNode implements web.Node. The console asks only once the node is a member, so the registry exists.
type consoleNode struct{ *backend }

// Members implements web.Node.
func (n consoleNode) Members(ctx context.Context) (web.Members, error) {
	return ask(ctx, n.node.worker, func(c *core.Core, done func(web.Members, error)) {
		reg := c.Membership().Registry()
		out := web.Members{Cluster: reg.Cluster().String(), Replicas: reg.Settings().Replicas, ReplaceAfterMillis: reg.Settings().ReplaceAfter.Milliseconds()}
		for _, m := range reg.Members() {
			state := m.State.String()
			if (m.State == registry.Up || m.State == registry.Joining) && !c.Membership().Live(m.ID) {
				state = "suspect"
			}
			out.Nodes = append(out.Nodes, web.Member{
				ID: m.ID.Short(), Addr: m.Addresses.RESP, HTTPAddr: m.Addresses.HTTP, Zone: m.Zone, State: state, SinceMillis: m.Since,
			})
		}
		done(out, nil)
	})
}

// Positions implements web.Node. It computes the tokens outside the worker.
func (n consoleNode) Positions(ctx context.Context) (map[string][]web.Position, error) {
	members, err := n.registered(ctx)
	positions := map[string][]web.Position{}
	for _, m := range members {
		id := m.ID.Short()
		for _, t := range m.RingTokens() {
			positions[id] = append(positions[id], position(t.ID))
		}
	}
	return positions, err
}

// Routes implements web.Node.
func (n consoleNode) Routes(ctx context.Context) ([]web.Route, error) {
	return ask(ctx, n.node.worker, func(c *core.Core, done func([]web.Route, error)) {
		state, _ := c.Membership().RingState() // empty until the node has tokens
		routes := []web.Route{}
		for _, t := range state.Tokens {
			routes = append(routes, web.Route{At: position(t.ID), Successors: knownTokens(t.Successors), Fingers: knownTokens(t.Fingers)})
		}
		done(routes, nil)
	})
}

// Ask implements web.Node.
func (n consoleNode) Ask(ctx context.Context, node string, question []byte, within time.Duration) (map[string][]byte, error) {
	answered := make(signal)
	q := &pubsub.Question{Text: server.ConsoleQuestion(question), Within: within, Owner: answered}
	if node != "" {
		members, err := n.registered(ctx)
		i := slices.IndexFunc(members, func(m registry.Member) bool { return m.ID.Short() == node })
		if i < 0 {
			return nil, err
		}
		q.To = members[i].ID
	}
	var sent bool
	n.node.publisher.do(func(h *pubsub.Hub) { sent = h.Ask(q) })
	if !sent {
		return nil, nil
	}
	select {
	case <-answered:
		answers := make(map[string][]byte, len(q.From))
		for i, from := range q.From {
			answers[from.Short()] = q.Answers[i]
		}
		return answers, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Machine implements web.Node.
func (n consoleNode) Machine() web.Machine {
	stored, _ := n.node.store.Metrics()        // zero after an error, which INFO logs
	free, total, _ := n.node.store.DiskSpace() // the same, and watchDiskSpace logs it
	return web.Machine{
		StoreBytes: stored.DiskBytes, DiskFree: free, DiskBytes: total, MemoryBudget: uint64(n.node.cfg.Memory), SearchBytes: uint64(n.node.SearchBytes()),
		Busy: math.Float64frombits(n.node.busy.Load()), Processors: runtime.GOMAXPROCS(0), UptimeMillis: time.Since(n.node.started).Milliseconds(),
	}
}

// registered returns the members in the registry.
func (n consoleNode) registered(ctx context.Context) ([]registry.Member, error) {
	return ask(ctx, n.node.worker, func(c *core.Core, done func([]registry.Member, error)) {
		done(c.Membership().Registry().Members(), nil)
	})
}

func position(id ring.ID) web.Position { return web.Position(binary.BigEndian.Uint32(id[:])) }

// knownTokens returns a list without its unknown and repeated tokens.
func knownTokens(tokens []ring.Token) []web.Token {
	out := []web.Token{}
	for _, t := range tokens {
		if !t.IsZero() {
			out = append(out, web.Token{At: position(t.ID), Node: t.Node.Short()})
		}
	}
	return slices.Compact(out)
}

package node

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/secure"
	"github.com/quorddb/quord/internal/node/config"
)

// tlsHost holds what a node needs for TLS with its clients.
type tlsHost struct {
	keeper *authority.Keeper
	gate   *secure.Gate
	lacks  chan struct{} // capacity 1: the registry may have an authority, and has none
	// unsaved has capacity 1, and holds the latest authorities until saveAuthorities takes them.
	unsaved chan registry.Authorities
}

// newTLSHost returns an error if the operator's certificate or authorities cannot be used.
func newTLSHost(cfg *config.Serve, l listeners, log *slog.Logger) (*tlsHost, error) {
	hostName, _ := os.Hostname() // "" is left out
	keeper, err := authority.NewKeeper(authority.Config{
		CertFile: cfg.TLSCert, KeyFile: cfg.TLSKey, Names: cfg.CertificateNames(hostName, l.bound()), Now: wall, Log: log,
	})
	if err != nil {
		return nil, err
	}
	clients := secure.Clients{Optional: cfg.TLSClientOptional, User: cfg.TLSClientUser}
	if cfg.TLSClientCA != "" {
		trusted, err := authority.NewClients(cfg.TLSClientCA, wall, log)
		if err != nil {
			return nil, err
		}
		clients.Authorities = trusted.Pool
	}
	gate := secure.NewGate(secure.Config{Certificate: keeper.Certificate, Required: cfg.RequireTLS, RequiredLocally: cfg.RequireLocalTLS, Clients: clients, Log: log})
	return &tlsHost{keeper: keeper, gate: gate, lacks: make(chan struct{}, 1), unsaved: make(chan registry.Authorities, 1)}, nil
}

// adopt takes the authority of a new registry. It runs on the worker.
func (h *tlsHost) adopt(reg *registry.Registry) {
	current := reg.Authorities().Current
	h.keeper.Adopt(current)
	select {
	case <-h.unsaved:
	default:
	}
	h.unsaved <- reg.Authorities()
	if current == nil && reg.Settings().Has(format.Authority) {
		select {
		case h.lacks <- struct{}{}:
		default:
		}
	}
}

// saveAuthorities keeps the certificates of the authorities in the node's directory, for `quord ca`. After a failure, the next
// registry brings another attempt.
func (n *Node) saveAuthorities() {
	saved, _ := os.ReadFile(filepath.Join(n.cfg.Dir, authority.File)) // it is written if it cannot be read
	for {
		select {
		case <-n.ctx.Done():
			return
		case all := <-n.tls.unsaved:
			text := authority.Encode(all)
			if bytes.Equal(text, saved) || all.Current == nil {
				continue
			}
			if err := durable.WriteFile(filepath.Join(n.cfg.Dir, authority.File), text); err != nil {
				n.log.Warn("the authority's certificate is not saved for `quord ca --dir`", "error", err)
			} else {
				saved = text
			}
		}
	}
}

// createEvery is the interval at which a node checks whether it has to create the authority, while there is none.
const createEvery = 50 * time.Millisecond

// createAuthority gives the cluster its first authority, if this node leads the system group while there is none.
func (n *Node) createAuthority() {
	select {
	case <-n.tls.lacks:
	case <-n.ctx.Done():
		return
	}
	for {
		var reg *registry.Registry
		leads := false
		if !n.worker.do(n.ctx, func(c *core.Core) { reg, leads = c.Membership().Registry(), c.Membership().LeadsRegistry() }) ||
			reg.Authorities().Current != nil {
			return
		}
		if leads {
			first, err := authority.New(reg.Cluster().String(), wall())
			if err == nil {
				err = (&backend{n}).changeAuthorities(n.ctx, registry.Authorities{}, registry.Authorities{Current: first})
			}
			if err != nil {
				n.log.Debug("the certificate authority is not created yet", "error", err)
			}
		}
		select {
		case <-time.After(createEvery):
		case <-n.ctx.Done():
		}
	}
}

func (b *backend) changeAuthorities(ctx context.Context, from, to registry.Authorities) error {
	change := registry.Command{ChangeAuthorities: &registry.ChangeAuthorities{From: from, To: to}}
	return b.change(ctx, change, func(r *registry.Registry) bool { return r.Authorities().Equal(to) })
}

// Authorities implements server.Backend.
func (b *backend) Authorities(ctx context.Context, step operator.Rotation) (admin.Authorities, error) {
	n := b.node
	if err := n.tls.keeper.AwaitAuthority(ctx); err != nil {
		return admin.Authorities{}, err
	}
	var reg *registry.Registry
	if !n.worker.do(ctx, func(c *core.Core) { reg = c.Membership().Registry() }) {
		return admin.Authorities{}, errStopping
	}
	now, err := rotated(reg, step)
	if err == nil && step != operator.NoRotation {
		err = b.changeAuthorities(ctx, reg.Authorities(), now)
	}
	if err != nil {
		return admin.Authorities{}, err
	}
	all := admin.Authorities{Current: authority.Describe(now.Current), Unused: n.cfg.TLSCert != ""}
	if now.Next != nil {
		all.Next = new(authority.Describe(now.Next))
	}
	return all, nil
}

// rotated returns the authorities of a registry after a step.
func rotated(reg *registry.Registry, step operator.Rotation) (a registry.Authorities, err error) {
	switch a = reg.Authorities(); {
	case step == operator.NoRotation:
	case step == operator.BeginRotation && a.Next != nil:
		err = errors.New("a rotation is under way: `quord ca` prints both authorities; end it with `quord ca rotate --finish` or `--cancel`")
	case step == operator.BeginRotation:
		a.Next, err = authority.New(reg.Cluster().String(), wall())
	case a.Next == nil:
		err = errors.New("no rotation is under way: `quord ca rotate` begins one")
	case step == operator.FinishRotation:
		a = registry.Authorities{Current: a.Next}
	default:
		a.Next = nil
	}
	return a, err
}

// plainClients implements core.Config.PlainClients.
func (h *tlsHost) plainClients() admin.PlainClients {
	switch m := h.gate.Metrics(); {
	case m.Plain > 0:
		return admin.PlainClients{Connections: m.Plain}
	case m.PlainLeft.IsZero():
		return admin.PlainClients{LastSeenSeconds: -1}
	default:
		return admin.PlainClients{LastSeenSeconds: int64(time.Since(m.PlainLeft).Seconds())}
	}
}

func (h *tlsHost) metrics(e httpd.Emitter) {
	m := h.gate.Metrics()
	e.Counter("quord_tls_handshakes_total", "Successful TLS handshakes of clients.", float64(m.Handshakes))
	e.Counter("quord_tls_handshake_failures_total", "Failed TLS handshakes of clients.", float64(m.Failures))
	e.Gauge("quord_clients_plain", "Connections without TLS that --require-tls would refuse.", float64(m.Plain))
	e.Counter("quord_clients_plain_refused_total", "Connections refused by --require-tls.", float64(m.Refused))
	e.Gauge("quord_tls_certificate_expiry_seconds", "End of the node's certificate, since 1970; 0 without one.", float64(max(h.keeper.Expiry().Unix(), 0)))
}

// metricsLogin returns httpd.Config.Login. Nobody gets in until the node knows its users.
func (n *Node) metricsLogin() func(ctx context.Context, user, password string, from httpd.Client) bool {
	if !n.cfg.MetricsAuth {
		return nil
	}
	return func(ctx context.Context, user, password string, from httpd.Client) bool {
		s := n.serverForHTTP()
		return s != nil && s.MayReadMetrics(ctx, user, password, from.Addr, from.Named)
	}
}

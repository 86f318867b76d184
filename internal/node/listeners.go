package node

import (
	"fmt"
	"net"

	"github.com/quorddb/quord/internal/node/config"
)

// listeners holds the node's addresses. They are bound before anything is written, so that an address in use is detected first.
type listeners struct {
	clients []*boundAddress // one, unless the node is Standalone
	cluster *boundAddress   // may be nil
	// sentinel and failover are nil without a Sentinel.
	sentinel, failover *boundAddress
	peer, http, unix   net.Listener // http and unix may be nil
}

func listen(cfg *config.Serve, standalone *Standalone) (l listeners, err error) {
	open := func(flag, addr string, fn func() error) {
		if err != nil || addr == "" {
			return
		}
		if err = fn(); err != nil {
			err = fmt.Errorf("--%s %s cannot be listened on: %w", flag, addr, err)
		}
	}
	if standalone != nil {
		l, err = standalone.listen()
	} else {
		open("addr", cfg.Addr, func() error { at, err := bind(cfg.Addr); l.clients = []*boundAddress{at}; return err })
		open("cluster-addr", cfg.ClusterAddr, func() (err error) { l.cluster, err = bind(cfg.ClusterAddr); return err })
		open("sentinel-addr", cfg.SentinelAddr, func() (err error) { l.sentinel, err = bind(cfg.SentinelAddr); return err })
		open("failover-addr", cfg.FailoverAddr, func() (err error) { l.failover, err = bind(cfg.FailoverAddr); return err })
		open("peer-addr", cfg.PeerAddr, func() (err error) { l.peer, err = net.Listen("tcp", cfg.PeerAddr); return err })
	}
	open("http-addr", cfg.HTTPAddr, func() (err error) { l.http, err = net.Listen("tcp", cfg.HTTPAddr); return err })
	open("unixsocket", cfg.UnixSocket, func() (err error) { l.unix, err = listenUnix(cfg.UnixSocket, cfg.UnixSocketPerm); return err })
	if err != nil {
		l.close()
	}
	return l, err
}

// clientAddr returns the address for Redis clients that the node advertises.
func (l *listeners) clientAddr() net.Addr {
	if len(l.clients) == 0 {
		return nowhere
	}
	return l.clients[0].addr
}

// rescueWarning returns the warning of --rescue. A client on this machine comes from loopback only if it connects to loopback, as a rule.
func (l *listeners) rescueWarning() string {
	for _, a := range append([]*boundAddress{l.cluster, l.failover}, l.clients...) {
		if a == nil {
			continue
		}
		if at, isTCP := a.addr.(*net.TCPAddr); isTCP && (at.IP.IsLoopback() || at.IP.IsUnspecified() || at.IP == nil) {
			return "--rescue gives all rights to every client on this machine that connects to loopback: set a new password, and start the node without it"
		}
	}
	return "--rescue counts only for clients on loopback, and the node does not listen there: start it with --addr 127.0.0.1:6379, and its usual --peer-addr"
}

// bound returns the addresses for Redis clients and for HTTP.
func (l *listeners) bound() (addrs []string) {
	for _, a := range append([]*boundAddress{l.cluster, l.sentinel, l.failover}, l.clients...) {
		if a != nil {
			addrs = append(addrs, a.addr.String())
		}
	}
	if l.http != nil {
		addrs = append(addrs, l.http.Addr().String())
	}
	return addrs
}

func (l *listeners) close() {
	for _, a := range append([]*boundAddress{l.cluster, l.sentinel, l.failover}, l.clients...) {
		if a != nil {
			a.close()
		}
	}
	for _, x := range []net.Listener{l.peer, l.http, l.unix} {
		if x != nil {
			x.Close() //nolint:errcheck // no connection was accepted
		}
	}
}

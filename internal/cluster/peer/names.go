package peer

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A resolver waits several seconds for a silent name server before it asks the next one. So a lookup has its own time limit,
// and goes on after the attempt to connect that began it. Meanwhile the attempts use the last answer. An outdated address does
// no harm, because a node is recognised by its key.

const (
	// lookupTimeout bounds a lookup. It allows for three name servers, two of them silent, and several search domains.
	lookupTimeout = time.Minute
	// headStart is how long a lookup must have run before the last answer is used instead.
	headStart = 100 * time.Millisecond
	// maxAddresses is the number of a name's addresses that are tried.
	maxAddresses = 8
)

// names holds the last answer for each host name, for at most twice Settings.MaxPeers names.
type names struct {
	mu    sync.Mutex
	hosts map[string]*host
}

// host is what is known of one name. names.mu guards it.
type host struct {
	addresses []string  // the one that has worked last comes first, and the one that has failed last comes last
	answered  time.Time // when a lookup has last succeeded
	running   *lookup   // nil if there is none
}

// lookup is one question to the resolver.
type lookup struct {
	began time.Time
	done  chan struct{}
	err   error // valid after done
}

// splitName returns the parts of an address, and whether its host is a name.
func splitName(addr string) (name, port string, isName bool) {
	name, port, err := net.SplitHostPort(addr)
	_, noIP := netip.ParseAddr(name)
	return name, port, err == nil && name != "" && noIP != nil
}

// dialled is a connection before its handshake.
type dialled struct {
	nc            net.Conn
	name, address string // empty if the host is no name
	remembered    bool   // no recent lookup has confirmed the address
}

// dial opens a connection to an address. If its host is a name, each of its addresses gets Settings.DialTimeout. For since, see resolve.
func (t *Transport) dial(ctx context.Context, addr string, since time.Time) (dialled, error) {
	name, port, isName := splitName(addr)
	if !isName {
		nc, err := t.dialAddress(ctx, addr)
		return dialled{nc: nc}, err
	}
	addresses, remembered, err := t.resolve(ctx, name, since)
	for _, address := range addresses {
		nc, failure := t.dialAddress(ctx, net.JoinHostPort(address, port))
		if failure == nil {
			return dialled{nc, name, address, remembered}, nil
		}
		if err == nil {
			err = failure
		}
	}
	return dialled{}, err
}

func (t *Transport) dialAddress(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, t.cfg.DialTimeout)
	defer cancel()
	return t.cfg.Dial(ctx, addr)
}

// resolve returns at least one address of a name, or an error. It returns the last answer if the lookup is slow or fails, and
// otherwise waits for the lookup. That answer counts as remembered unless it came after since, which is the beginning of the caller's
// last failed attempt, or zero if there is none.
func (t *Transport) resolve(ctx context.Context, name string, since time.Time) (addresses []string, remembered bool, err error) {
	h, l := t.lookUp(name)
	slow := time.NewTimer(time.Until(l.began.Add(headStart)))
	defer slow.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		case <-slow.C:
			if addresses, recent := t.names.addressesOf(h, since); len(addresses) > 0 {
				return addresses, !recent, nil
			}
		case <-l.done:
			if addresses, recent := t.names.addressesOf(h, since); len(addresses) > 0 {
				return addresses, l.err != nil && !recent, nil
			}
			return nil, false, &net.OpError{Op: "dial", Net: "tcp", Err: l.err}
		}
	}
}

// learnAddress looks up the name of a node that has opened the connection itself. So this node can reconnect too, if the name
// servers are silent by then.
func (t *Transport) learnAddress(addr string) {
	if name, _, isName := splitName(addr); isName {
		t.lookUp(name)
	}
}

// lookUp begins a lookup of a name, unless one is running. The caller must be counted in t.wg.
func (t *Transport) lookUp(name string) (*host, *lookup) {
	n := &t.names
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	if h == nil {
		if n.hosts == nil || len(n.hosts) >= 2*t.cfg.MaxPeers { // most of these names are no longer in use
			n.hosts = map[string]*host{}
		}
		h = new(host)
		n.hosts[name] = h
	}
	if h.running == nil {
		h.running = &lookup{began: time.Now(), done: make(chan struct{})}
		t.wg.Go(func() {
			ctx, cancel := context.WithTimeout(t.ctx, lookupTimeout)
			defer cancel()
			addresses, err := t.cfg.LookupHost(ctx, name)
			if err == nil && len(addresses) == 0 {
				err = &net.DNSError{Name: name, Err: "no such host", IsNotFound: true}
			}
			n.finish(h, addresses, err)
		})
	}
	return h, h.running
}

// finish ends the running lookup of a host. A failure leaves the last answer in place, even if the name seems not to exist: when
// the zone of a search domain fails, Go reports the NXDOMAIN of the bare name.
func (n *names) finish(h *host, addresses []string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err == nil {
		for _, known := range slices.Backward(h.addresses) { // they keep their order
			addresses = withFirst(addresses, known)
		}
		h.addresses, h.answered = addresses[:min(len(addresses), maxAddresses)], time.Now()
	}
	h.running.err = err
	close(h.running.done)
	h.running = nil
}

// addressesOf returns the last answer, and whether it came after since. It never came after the zero time.
func (n *names) addressesOf(h *host, since time.Time) (addresses []string, recent bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return h.addresses, !since.IsZero() && h.answered.After(since)
}

// rank moves an address of a name to the front if its handshake has worked, and otherwise to the end.
func (n *names) rank(name, address string, worked bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	if h == nil || !slices.Contains(h.addresses, address) {
		return
	}
	if h.addresses = withFirst(h.addresses, address); !worked {
		h.addresses = slices.Concat(h.addresses[1:], h.addresses[:1])
	}
}

// withFirst returns the addresses with first at the front, if it is among them. It does not change its argument.
func withFirst(addresses []string, first string) []string {
	i := slices.Index(addresses, first)
	if i <= 0 {
		return addresses
	}
	return slices.Concat(addresses[i:i+1], addresses[:i], addresses[i+1:])
}

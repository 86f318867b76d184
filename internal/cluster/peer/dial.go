package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// SetPeer keeps a connection to a node at this address, until the next call changes it. It ignores the node's own id,
// so that the caller can pass all members. If there are Settings.MaxPeers nodes already, it logs an error and does
// nothing.
func (t *Transport) SetPeer(id ident.NodeID, addr string) {
	if err := t.want(id, addr); err != nil {
		t.log.Error("cannot keep a connection", "node", id, "addr", addr, "error", err)
	}
}

func (t *Transport) want(id ident.NodeID, addr string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || id == t.id {
		return nil
	}
	l, err := t.linkTo(id)
	if err != nil {
		return err
	}
	moved := l.addr != addr
	l.addr = addr
	switch {
	case l.cancel == nil:
		ctx, cancel := context.WithCancel(t.ctx)
		l.cancel = cancel
		t.wg.Go(func() { t.maintain(ctx, l) })
	case moved:
		select {
		case l.addrChanged <- struct{}{}:
		default: // the previous signal is still pending
		}
	}
	return nil
}

// DropPeer closes the connection to a node and does not reconnect. The other node may still connect again, unless Check
// refuses it.
func (t *Transport) DropPeer(id ident.NodeID) {
	t.mu.Lock()
	var held *conn
	if l := t.links[id]; l != nil {
		if l.cancel != nil {
			l.cancel()
			l.cancel = nil
		}
		held = l.conn
		t.prune(l)
	}
	t.mu.Unlock()
	if held != nil {
		held.close(ErrDropped)
	}
}

// DialSeed connects to an address whose node is unknown, and returns that node. The connection works like any other,
// but is not re-established without SetPeer. If there is already a connection to that node, it returns the Peer of that
// connection.
func (t *Transport) DialSeed(ctx context.Context, addr string) (Peer, error) {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return Peer{}, ErrClosed
	}
	t.wg.Add(1) // under mu, so that Close does not wait yet
	t.mu.Unlock()
	defer t.wg.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()

	c, err := t.connect(ctx, addr, ident.NodeID{}, time.Time{})
	if duplicate, ok := errors.AsType[*duplicateError](err); ok {
		c, err = t.connTo(duplicate.id)
	}
	if err != nil {
		if t.ctx.Err() != nil {
			err = ErrClosed
		}
		return Peer{}, fmt.Errorf("dial %s: %w", addr, err)
	}
	select {
	case <-c.ready:
		return c.peer, nil
	case <-c.done:
		return Peer{}, fmt.Errorf("dial %s: %w", addr, c.cause)
	case <-ctx.Done():
		return Peer{}, fmt.Errorf("dial %s: %w", addr, context.Cause(ctx))
	}
}

// maintain reconnects to a node whenever there is no connection, until ctx ends.
func (t *Transport) maintain(ctx context.Context, l *link) {
	wait := backoff{least: t.cfg.BackoffMin, most: t.cfg.BackoffMax}
	var said string
	var tried time.Time // the beginning of the last attempt since there was a connection
	for ctx.Err() == nil {
		if c := t.connOf(l); c != nil {
			tried = time.Time{}
			if !c.peer.Dialled {
				t.learnAddress(t.addrOf(l))
			}
			select {
			case <-c.done:
			case <-ctx.Done():
				return
			}
			// A very short connection counts as a failed attempt. Otherwise two nodes that cannot keep a connection
			// would reconnect all the time.
			if since := c.since.Load(); since != 0 && t.nanos()-since >= int64(t.cfg.BackoffMax) {
				wait.reset()
			}
			continue
		}
		timer := time.NewTimer(wait.next())
		select {
		case <-timer.C:
		case <-l.addrChanged:
			wait.reset()
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil || t.connOf(l) != nil {
			continue // the other node has connected first
		}
		addr, began := t.addrOf(l), time.Now()
		c, err := t.connect(ctx, addr, l.id, tried)
		tried = began
		switch {
		case err == nil && ctx.Err() != nil:
			c.close(ErrDropped)
		case err == nil:
			said = ""
		case ctx.Err() == nil:
			// Log each error once. reportFailure has already handled refusals and duplicates.
			if text := err.Error(); text != said && !alreadyLogged(err) {
				said = text
				t.log.Warn("cannot connect to peer", "node", l.id, "addr", addr, "error", err)
			}
		}
	}
}

// connect dials an address and performs the handshake. It returns a duplicateError if another connection to the same
// node is kept. For since, see resolve.
func (t *Transport) connect(ctx context.Context, addr string, want ident.NodeID, since time.Time) (*conn, error) {
	d, err := t.dial(ctx, addr, since)
	if err != nil {
		return nil, err
	}
	c, err := t.handshake(ctx, t.cfg.Loop.Adopt(d.nc), dialler, target{want, d.remembered})
	_, duplicate := errors.AsType[*duplicateError](err)
	t.names.rank(d.name, d.address, err == nil || duplicate)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		t.reportFailure(addr, err)
		return nil, err
	}
	return c, nil
}

func alreadyLogged(err error) bool {
	_, duplicate := errors.AsType[*duplicateError](err)
	_, refusal := errors.AsType[*RefusedError](err)
	return duplicate || refusal
}

// connTo returns the existing connection to a node, after a duplicate was closed.
func (t *Transport) connTo(id ident.NodeID) (*conn, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.links[id]; l != nil && l.conn != nil {
		return l.conn, nil
	}
	return nil, ErrConnecting
}

func (t *Transport) connOf(l *link) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return l.conn
}

func (t *Transport) addrOf(l *link) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return l.addr
}

// backoff computes the waits between attempts. The first wait is random and less than least. Then the maximum doubles
// up to most, and each wait is between half of the maximum and all of it. So nodes that lost their connections at the
// same moment do not all reconnect at the same moment.
type backoff struct {
	least, most time.Duration
	attempts    uint
}

func (b *backoff) next() time.Duration {
	if b.attempts == 0 {
		b.attempts = 1
		return rand.N(b.least)
	}
	turn := b.most
	if grown := b.least << b.attempts; grown < b.most && grown>>b.attempts == b.least {
		turn = grown
		b.attempts++
	}
	return turn - rand.N(turn/2+1)
}

func (b *backoff) reset() { b.attempts = 0 }

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

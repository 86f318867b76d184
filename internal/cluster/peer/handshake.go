package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/upgrade"
)

// duplicateError is returned by a handshake if the nodes keep another connection.
type duplicateError struct{ id ident.NodeID }

func (e *duplicateError) Error() string {
	return "another connection to node " + e.id.Short() + " serves"
}

// target is the node that a dialler expects.
type target struct {
	id ident.NodeID // zero for any node
	// remembered is set if no recent lookup has confirmed the address. Another node there gets no greeting, from which it would
	// conclude that it has lost its disk.
	remembered bool
}

// handshake performs the handshake on nc and starts to serve the connection. On an error it closes nc. All connections
// pass through this function, so code that wraps a net.Conn belongs here.
func (t *Transport) handshake(ctx context.Context, nc net.Conn, as role, want target) (*conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() }) // the reads and writes below return the error
	c, err := t.exchange(nc, as, want)
	stopped := stop()
	if err != nil {
		_ = nc.Close() // return the error of the handshake
		return nil, err
	}
	if !stopped {
		c.close(context.Cause(ctx))
	}
	if err := nc.SetDeadline(time.Time{}); err != nil {
		c.close(fmt.Errorf("lift deadline: %w", err))
	}
	t.wg.Go(c.serve)
	return c, nil
}

// exchange encrypts the connection, and lets both sides introduce themselves and agree to use it. Only one side sends
// at a time. The caller must serve the returned connection.
func (t *Transport) exchange(nc net.Conn, as role, want target) (*conn, error) {
	if t.suspended.Load() {
		return nil, ErrSuspended
	}
	if err := nc.SetDeadline(time.Now().Add(t.cfg.HandshakeTimeout)); err != nil {
		return nil, fmt.Errorf("set deadline: %w", err)
	}
	encrypted, p, err := t.encrypt(nc, as)
	if err != nil {
		return nil, err
	}
	if want.remembered && !want.id.IsZero() && p.ID != want.id {
		return nil, fmt.Errorf("no name server answers, and the last known address now belongs to node %s", p.ID)
	}
	c, refusal, err := t.greet(encrypted, p, want.id)
	if err != nil {
		return nil, err
	}
	if refusal == nil {
		t.strangers.remove(nc)
	}
	return c, t.agree(c, refusal)
}

// greet exchanges greetings. The dialler sends first. The acceptor does not answer a node that has not proved that it
// may connect. refusal is the reason why this node refuses the connection, or nil.
func (t *Transport) greet(nc net.Conn, p Peer, want ident.NodeID) (c *conn, refusal, err error) {
	if p.ID == t.id {
		return nil, nil, ErrSelf
	}
	if !want.IsZero() && p.ID != want {
		refusal = fmt.Errorf("this address was to be that of node %s, and is that of node %s", want, p.ID)
	}
	if p.Dialled {
		if err := t.sendGreeting(nc, p, want); err != nil {
			return nil, nil, err
		}
	}
	theirs, err := readGreeting(nc)
	switch {
	case err != nil && refusal != nil:
		return nil, nil, &RefusedError{ID: p.ID, Reason: refusal.Error(), Cause: refusal}
	case p.Dialled && want.IsZero() && errors.Is(err, io.EOF):
		return nil, nil, &RefusedError{ID: p.ID, ByPeer: true, Reason: noAnswer, Cause: ErrStranger}
	case err != nil:
		return nil, nil, err
	}
	p.Hello = theirs.hello
	if refusal == nil {
		refusal = t.cfg.Check(p)
	}
	if errors.Is(refusal, ErrStranger) {
		return nil, nil, &RefusedError{ID: p.ID, Reason: refusal.Error(), Cause: refusal}
	}
	if theirs.tooOld && refusal == nil {
		refusal = upgrade.TooOld(p.ID)
	}
	if !p.Dialled {
		if err := t.sendGreeting(nc, p, want); err != nil {
			return nil, nil, err
		}
	}
	return newConn(t, nc, p, theirs.instance), refusal, nil
}

// noAnswer is the probable reason why a node closes a connection without an answer.
const noAnswer = "it closed the connection without an answer: it accepts only members, and new nodes with a valid join token"

func (t *Transport) sendGreeting(nc net.Conn, to Peer, want ident.NodeID) error {
	hello := t.cfg.Hello(to)
	hello.Expected = want
	if len(hello.Address) > addressMax || len(hello.Proof) > proofMax {
		return fmt.Errorf("address %q has %d bytes and the proof %d, at most %d are allowed",
			hello.Address, len(hello.Address), len(hello.Proof), addressMax)
	}
	g := greeting{instance: t.instance, hello: hello}
	return writeMessage(nc, g.encode())
}

// agree exchanges verdicts. It returns nil if both sides accept the connection.
func (t *Transport) agree(c *conn, refusal error) error {
	if t.id.Compare(c.peer.ID) < 0 {
		return t.choose(c, refusal)
	}
	return t.offer(c, refusal)
}

// choose finishes the handshake on the senior's side: it sends its claim, reads the junior's verdict and decides.
func (t *Transport) choose(c *conn, refusal error) error {
	if err := writeMessage(c.nc, t.claim(c.peer.ID, c.instance).encode()); err != nil {
		return err
	}
	theirs, err := c.awaitVerdict()
	if err != nil {
		return err
	}
	mine := verdict{code: accepted}
	switch {
	case refusal != nil:
		mine = refuses(refusal)
	case theirs.code == accepted:
		mine = t.install(c, theirs.ticket)
	}
	installed := theirs.code == accepted && mine.code == accepted
	if err := writeMessage(c.nc, mine.encode()); err != nil {
		if !installed {
			return err
		}
		c.close(err)
	}
	if installed {
		return nil
	}
	return c.outcome(mine, theirs, refusal)
}

// offer finishes the handshake on the junior's side: it reads the senior's claim, sends its verdict and reads the
// senior's decision.
func (t *Transport) offer(c *conn, refusal error) error {
	senior, err := readClaim(c.nc)
	if err != nil {
		return err
	}
	var mine verdict
	if refusal != nil {
		mine = refuses(refusal)
	} else {
		mine = t.admit(c, senior)
	}
	err = writeMessage(c.nc, mine.encode())
	var theirs verdict
	if err == nil {
		theirs, err = c.awaitVerdict()
	}
	if err == nil {
		err = c.outcome(mine, theirs, refusal)
	}
	if mine.code != accepted {
		return err
	}
	if err != nil {
		t.withdraw(c, err)
		return err
	}
	t.confirm(c)
	return nil
}

// awaitVerdict reads the answer to the message that this node has just sent. Its delay is the first round trip of the connection.
func (c *conn) awaitVerdict() (verdict, error) {
	begun := c.t.now()
	v, err := readVerdict(c.nc)
	c.meter.Pinged(c.t.now() - begun)
	return v, err
}

// outcome returns the result of the two verdicts for this side, or nil if both sides accept.
func (c *conn) outcome(mine, theirs verdict, refusal error) error {
	switch {
	// The detail is important for this node, even if it refuses the other one too.
	case theirs.code == refused && len(theirs.detail) > 0:
		return &RefusedError{ID: c.peer.ID, ByPeer: true, Reason: theirs.reason, Detail: theirs.detail}
	case mine.code == refused:
		return &RefusedError{ID: c.peer.ID, Reason: mine.reason, Cause: refusal}
	case theirs.code == refused:
		return &RefusedError{ID: c.peer.ID, ByPeer: true, Reason: theirs.reason}
	case mine.code == duplicate || theirs.code == duplicate:
		return &duplicateError{c.peer.ID}
	}
	return nil
}

// refuses returns the verdict for a refusal with this reason.
func refuses(because error) verdict {
	return verdict{code: refused, reason: because.Error(), detail: DetailOf(because)}
}

func writeMessage(nc net.Conn, b []byte) error {
	if _, err := nc.Write(b); err != nil {
		return fmt.Errorf("%w: write: %w", ErrHandshake, err)
	}
	return nil
}

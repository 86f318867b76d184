package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The default timeouts.
const (
	DialTimeout  = 5 * time.Second
	ReplyTimeout = 30 * time.Second
)

// Client sends commands to a Redis server. It connects at the first command, and again after an error. Only one goroutine may send
// commands; Close may be called from others.
type Client struct {
	Login
	within   time.Duration // for each reply; 0 means that there is no limit
	answered bool          // the server has answered a command

	mu     sync.Mutex
	conn   *Connection // guarded by mu
	usedAt time.Time   // guarded by mu
	closed bool        // guarded by mu
}

// maxIdle is the time after which an unused connection is replaced, because the server may have closed it.
const maxIdle = 10 * time.Second

// New returns a client that is not connected yet. within is the timeout for a reply; 0 means none.
func New(l Login, within time.Duration) *Client { return &Client{Login: l, within: within} }

// Close closes the connection, and ends a command that waits for its reply.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.disconnect()
}

// disconnect closes the connection. c.mu is held.
func (c *Client) disconnect() {
	if c.conn != nil {
		_ = c.conn.Close() // all replies have arrived, or are not needed
		c.conn = nil
	}
}

// connected returns the connection, and connects if there is none.
func (c *Client) connected(ctx context.Context) (*Connection, error) {
	c.mu.Lock()
	if time.Since(c.usedAt) > maxIdle {
		c.disconnect()
	}
	conn := c.conn
	c.mu.Unlock()
	if conn != nil {
		return conn, nil
	}
	conn, err := c.Connect(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn = conn; c.closed {
		c.disconnect()
		return nil, net.ErrClosed
	}
	return conn, nil
}

// Exchange sends commands at once and returns their replies. An error reply is a reply. When ctx ends, it closes the client.
func (c *Client) Exchange(ctx context.Context, commands [][]any) ([]any, error) {
	stop := context.AfterFunc(ctx, c.Close)
	defer stop()
	conn, err := c.connected(ctx)
	if err != nil {
		return nil, c.Explain(ctx, err)
	}
	replies, err := conn.Exchange(commands, c.within)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.usedAt = time.Now()
	if err != nil {
		c.disconnect()
		return nil, unanswered{c.Explain(ctx, err)}
	}
	c.answered = true
	return replies, nil
}

// ErrAbsent is returned by Do for a null reply.
var ErrAbsent = errors.New("no such key")

// Do sends one command and returns its reply. Its errors are readable for users.
func (c *Client) Do(ctx context.Context, command ...any) (any, error) {
	replies, err := c.Exchange(ctx, [][]any{command})
	if err != nil {
		return nil, err
	}
	if refusal, ok := replies[0].(ReplyError); ok {
		return nil, c.Explain(ctx, refusal)
	}
	if replies[0] == nil {
		return nil, ErrAbsent
	}
	return replies[0], nil
}

// Ask sends one command and decodes its reply, which is a map, into into.
func (c *Client) Ask(ctx context.Context, into any, command ...any) error {
	reply, err := c.Do(ctx, command...)
	if err != nil {
		return err
	}
	if err := decode(reply, into); err != nil {
		return fmt.Errorf("%s answered %v with something else than expected: %w", c.Addr, command[0], err)
	}
	return nil
}

// ReadOnly is the Code of a write to a standby, and of an attempt that the role of a cluster forbids.
const ReadOnly = "READONLY"

// unanswered is the error for commands that were sent. The server may still execute them, even if the connection is closed: a proxy
// closes that to a stalled node.
type unanswered struct{ error }

func (e unanswered) Unwrap() error { return e.error }

// MayBeLate reports whether an error is that of commands which were sent and have got no answer.
func MayBeLate(err error) bool {
	return errors.As(err, new(unanswered)) && (errors.Is(err, ErrUnreachable) || errors.Is(err, ErrClosed))
}

// Explain converts an error to one that an operator understands.
func (c *Client) Explain(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ErrInterrupted
	}
	var answer ReplyError
	if errors.As(err, &answer) {
		text := answer.Error()
		switch {
		case strings.HasPrefix(text, "NOAUTH") && c.Foreign:
			return fmt.Errorf("%s asks for a password: give it as in redis://:PASSWORD@host:port (%w)", c.Addr, answer)
		case strings.HasPrefix(text, "NOAUTH"):
			return fmt.Errorf("%s asks for a password: %s (%w)", c.Addr, cmp.Or(c.PasswordAdvice, "give --password or QUORD_PASSWORD"), answer)
		case strings.HasPrefix(text, "DENIED this node requires TLS") && !c.Foreign:
			return refused{fmt.Errorf("%s %w: give --cacert with the output of `quord ca` on a node, or --tls, or write rediss:// in a URL", c.Addr, errRequiresTLS)}
		case strings.HasPrefix(text, "WRONGPASS"):
			return fmt.Errorf("%s refuses the password (%w)", c.Addr, answer)
		case strings.HasPrefix(text, "TRYAGAIN"):
			return unreachable{fmt.Sprintf("%s answered: %s", c.Addr, text)}
		case strings.HasPrefix(text, "ERR unknown command") && strings.Contains(strings.ToUpper(text), "QUORD."):
			return fmt.Errorf("%s is not a Quord node, or one too old for this (%s)", c.Addr, text)
		}
		return refused{fmt.Errorf("%s answered: %w", c.Addr, answer)}
	}
	var op *net.OpError
	var dns *net.DNSError
	var certificate *tls.CertificateVerificationError
	ownProblem := c.own.problem()
	switch {
	case errors.As(err, &certificate):
		advice := nodeCertificateAdvice(certificate.Err)
		if problem := c.authorities.problem(); problem != nil {
			advice = "; " + problem.Error()
		} else if c.Foreign {
			advice = "; for a private CA, add ?cacert=FILE to the URL"
		}
		return refusedCertificate{fmt.Errorf("the certificate of %s is not accepted: %w%s", c.Addr, certificate.Err, advice)}
	case errors.As(err, &op) && op.Op == "remote error" && ownProblem != nil:
		return refusedCertificate{fmt.Errorf("%s refuses the connection: %w; %w", c.Addr, op.Err, ownProblem)}
	case errors.As(err, &op) && op.Op == "remote error" && !c.Foreign:
		return refusedCertificate{fmt.Errorf("%s refuses the connection: %w; its log says why. "+
			"A cluster has no certificates of its own before `quord set format 2`. "+
			"A node with --tls-client-ca needs --client-cert from one of these authorities", c.Addr, op.Err)}
	case errors.As(err, &op) && op.Op == "remote error":
		return refusedCertificate{fmt.Errorf("%s refuses the connection: %w; %s", c.Addr, op.Err, certificateAdvice)}
	case errors.Is(err, errHandshake):
		return unreachable{fmt.Sprintf("%s: %v; for a server without TLS, write redis://", c.Addr, err)}
	case errors.As(err, &op) && op.Op == "dial" && c.Foreign && !errors.As(err, &dns):
		return unreachable{fmt.Sprintf("cannot reach %s: %s", c.Addr, cause(op))}
	case errors.As(err, &dns) && dns.IsNotFound:
		return unresolved(fmt.Sprintf("cannot reach %s: no such host", c.Addr))
	case errors.As(err, &dns):
		return unresolved(fmt.Sprintf("cannot reach %s: the name of its host is not resolved: %s", c.Addr, dns.Err))
	case errors.As(err, &op) && op.Op == "dial":
		return unreachable{fmt.Sprintf("cannot reach %s: %s; is a node running there? `quord serve` starts one", c.Addr, cause(op))}
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return unreachable{fmt.Sprintf("%s did not answer in time", c.Addr)}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%s closed the connection before it had answered: %w%s", c.Addr, ErrClosed, c.closedAdvice())
	case c.Foreign:
		return fmt.Errorf("talk to %s: %w; is that a Redis server?", c.Addr, err)
	}
	return fmt.Errorf("talk to %s: %w; is that a Quord node?", c.Addr, err)
}

const certificateAdvice = "if it wants a client certificate, add ?cert=FILE&key=FILE to the URL"

// closedAdvice names the mistake in a URL for which a server closes a connection without a word.
func (c *Client) closedAdvice() string {
	switch {
	case !c.Foreign || c.answered:
		return ""
	case c.TLS == nil:
		return "; if it wants TLS, write rediss://"
	}
	return "; " + certificateAdvice
}

// ErrClosed is wrapped by the error if the node closed the connection before its reply.
var ErrClosed = errors.New("connection closed")

// ErrUnreachable matches errors that may be caused by a node that is starting or stopping.
var ErrUnreachable = errors.New("unreachable")

// unreachable is an error with a fixed text that matches ErrUnreachable.
type unreachable struct{ text string }

func (e unreachable) Error() string        { return e.text }
func (e unreachable) Is(target error) bool { return target == ErrUnreachable }

// ErrUnresolved matches the errors for a host name without an address. The name may be mistyped, or be that of a container which has ended.
var ErrUnresolved = errors.New("unresolved")

// unresolved is an error with a fixed text that matches ErrUnresolved.
type unresolved string

func (e unresolved) Error() string        { return string(e) }
func (e unresolved) Is(target error) bool { return target == ErrUnresolved }

// ErrRefused matches errors with which a node has answered a command, other than those that ask for another try.
var ErrRefused = errors.New("refused")

// refused is an error that matches ErrRefused.
type refused struct{ error }

func (e refused) Unwrap() error        { return e.error }
func (e refused) Is(target error) bool { return target == ErrRefused }

// cause returns the innermost cause of a failed dial, without the addresses, which the message already contains.
func cause(op *net.OpError) string {
	if lookup, ok := op.Err.(*net.DNSError); ok && lookup.Timeout() {
		return "no name server answers"
	}
	if op.Timeout() {
		return "no answer within " + DialTimeout.String()
	}
	var errno syscall.Errno
	if errors.As(op.Err, &errno) {
		return errno.Error()
	}
	return op.Err.Error()
}

// decode decodes a RESP3 reply into into, by the JSON names of its fields.
func decode(reply, into any) error {
	plain, err := plain(reply)
	if err != nil {
		return err
	}
	b, err := json.Marshal(plain)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, into)
}

// plain converts the maps in a reply to maps that JSON can encode.
func plain(v any) (any, error) {
	switch v := v.(type) {
	case map[any]any:
		m := make(map[string]any, len(v))
		for key, value := range v {
			name, ok := key.(string)
			if !ok {
				return nil, fmt.Errorf("a map with the key %v", key)
			}
			inner, err := plain(value)
			if err != nil {
				return nil, err
			}
			m[name] = inner
		}
		return m, nil
	case []any:
		list := make([]any, len(v))
		for i := range v {
			inner, err := plain(v[i])
			if err != nil {
				return nil, err
			}
			list[i] = inner
		}
		return list, nil
	case error:
		return nil, v
	}
	return v, nil
}

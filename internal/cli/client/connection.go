package client

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Login names a Redis server, and how to log in there.
type Login struct {
	Addr           string // host:port, or the path of a Unix socket
	User, Password string
	Database       int
	Protocol       int         // 2 or 3
	TLS            *tls.Config // nil without TLS

	// Greetings follow the login on each connection.
	Greetings []Greeting

	// Master is the name of a master, and SentinelPassword the server's own password, if the server is a Sentinel.
	Master, SentinelPassword string
	// Foreign is set for the source of an import. Errors then give no advice about Quord's nodes and flags.
	Foreign bool
	// Through, if set, returns the connections to a node in this process. Addr then only names it in errors.
	Through func() net.Conn

	// PasswordAdvice replaces the usual advice for a server that asks for a password, unless it is empty.
	PasswordAdvice string

	firstTLS    *tls.Config     // TLS of the first server, after At
	authorities *authorities    // the file of TLS.RootCAs, or nil
	own         *ownCertificate // the files of TLS.GetClientCertificate, or nil
}

// Greeting is a command that prepares a connection.
type Greeting struct {
	// Command has the words, with spaces between them.
	Command string
	// FailsBy is the only code of an error reply that ends the connection. If it is empty, each one does.
	FailsBy string
}

// maxReply bounds the size of a reply. A value of Redis has at most 512 MiB.
const maxReply = 1 << 30

// Connection is a connection to a Redis server. Only one goroutine may use it.
type Connection struct {
	net.Conn
	replies *resp.ReplyReader
}

// ReplyError is an error with which a server has answered a command.
type ReplyError = keycopy.ReplyError

// Code returns the first word of the server's error that err wraps, such as "BUSY". It returns "" for other errors.
func Code(err error) string {
	var answer ReplyError
	if !errors.As(err, &answer) {
		return ""
	}
	return answer.Code()
}

// Dial connects to the server, with TLS if the login has it.
func (l *Login) Dial(ctx context.Context) (net.Conn, error) {
	if l.Through != nil {
		return l.Through(), nil
	}
	network := "tcp"
	if strings.HasPrefix(l.Addr, "/") || strings.HasPrefix(l.Addr, "./") {
		network = "unix"
	}
	nc, err := dialWithin(ctx, nil, network, l.Addr, DialTimeout)
	if err != nil || l.TLS == nil {
		return nc, err
	}
	return handshake(ctx, nc, l.presentTLS())
}

// Connect connects to the server and logs in.
func (l *Login) Connect(ctx context.Context) (*Connection, error) {
	nc, err := l.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := &Connection{Conn: nc, replies: resp.NewReplyReader(nc, maxReply)}
	if err := c.logIn(l); err != nil {
		_ = c.Close() // returns the first error
		return nil, err
	}
	return c, nil
}

// errHandshake is wrapped by the error if a connection does not get TLS.
var errHandshake = errors.New("the TLS handshake failed")

// handshake begins TLS on a connection. It closes the connection after an error.
func handshake(ctx context.Context, nc net.Conn, config *tls.Config) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, ReplyTimeout)
	defer cancel()
	secure := tls.Client(nc, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = nc.Close() // returns the first error
		return nil, fmt.Errorf("%w: %w", errHandshake, err)
	}
	return secure, nil
}

func (c *Connection) logIn(l *Login) error {
	var commands [][]any
	auth := []any{"AUTH"}
	if l.User != "" || l.Protocol == 3 {
		auth = append(auth, cmp.Or(l.User, "default"))
	}
	auth = append(auth, l.Password)
	logsIn := l.Password != "" || l.User != "" && l.User != "default" && !l.Foreign // a user may need no password
	switch {
	case l.Protocol == 3 && logsIn:
		commands = append(commands, append([]any{"HELLO", "3"}, auth...))
	case l.Protocol == 3:
		commands = append(commands, []any{"HELLO", "3"})
	case logsIn:
		commands = append(commands, auth)
	}
	if l.Database != 0 {
		commands = append(commands, []any{"SELECT", l.Database})
	}
	failsBy := make([]string, len(commands))
	for _, g := range l.Greetings {
		commands, failsBy = append(commands, keycopy.Command(strings.Fields(g.Command))), append(failsBy, g.FailsBy)
	}
	within := DialTimeout
	if l.Protocol == 2 {
		within = ReplyTimeout // Redis lets a script run for 5 s before it answers BUSY
	}
	replies, err := c.Exchange(commands, within)
	for i, reply := range replies {
		refusal, refused := reply.(ReplyError)
		if failsBy[i] != "" && refusal.Code() != failsBy[i] {
			continue
		}
		if refused && err == nil {
			err = withoutArguments(refusal)
		}
	}
	return err
}

// withoutArguments cuts off the password, which a server repeats if it does not know HELLO or AUTH.
func withoutArguments(refusal ReplyError) ReplyError {
	text, _, _ := strings.Cut(string(refusal), ", with args beginning with")
	return ReplyError(text)
}

// Exchange sends commands at once and returns their replies: nil, string, int64, float64, bool, []any, map[any]any or ReplyError.
// within is the time for each reply; 0 means that there is no limit. After an error the connection is unusable.
func (c *Connection) Exchange(commands [][]any, within time.Duration) ([]any, error) {
	// The server may stop reading until its replies are read.
	written := make(chan error, 1)
	go func() {
		err := c.SetWriteDeadline(time.Now().Add(ReplyTimeout))
		if err == nil {
			err = send(c.Conn, commands)
		}
		written <- err
	}()
	replies := make([]any, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = c.Receive(within); err != nil {
			_ = c.Close() // ends the write
			if failure := <-written; failure != nil && !errors.Is(failure, net.ErrClosed) {
				err = failure
			}
			return nil, err
		}
	}
	return replies, <-written
}

// send writes commands. It makes no copy of a long argument.
func send(to io.Writer, commands [][]any) error {
	w := bufio.NewWriterSize(to, 64<<10) // Flush returns the first error of a write
	for _, command := range commands {
		_, _ = w.Write(resp.AppendArray(w.AvailableBuffer(), len(command)))
		for _, arg := range command {
			text, isText := arg.(string)
			b, isBytes := arg.([]byte)
			if !isText && !isBytes {
				text = fmt.Sprint(arg)
			}
			_, _ = w.Write(resp.AppendBulkHeader(w.AvailableBuffer(), len(text)+len(b)))
			_, _ = w.Write(b)
			_, _ = w.WriteString(text)
			_, _ = w.WriteString("\r\n")
		}
	}
	return w.Flush()
}

// Receive returns the next reply.
func (c *Connection) Receive(within time.Duration) (any, error) {
	var deadline time.Time
	if within > 0 {
		deadline = time.Now().Add(within)
	}
	if err := c.SetReadDeadline(deadline); err != nil {
		return nil, err
	}
	v, err := c.replies.Read()
	if err != nil {
		return nil, err
	}
	return valueOf(v), nil
}

// valueOf copies a reply.
func valueOf(v resp.Value) any {
	text := string(v.Text)
	switch v.Kind {
	case '_':
		return nil
	case '-', '!':
		return ReplyError(text)
	case ':':
		n, _ := v.Int()
		return n
	case '#':
		return text == "t"
	case ',':
		f, _ := strconv.ParseFloat(text, 64)
		return f
	case '*', '~', '>':
		list := make([]any, len(v.Elems))
		for i := range v.Elems {
			list[i] = valueOf(v.Elems[i])
		}
		return list
	case '%':
		m := make(map[any]any, len(v.Elems)/2)
		for i := 0; i+1 < len(v.Elems); i += 2 {
			m[string(v.Elems[i].Text)] = valueOf(v.Elems[i+1])
		}
		return m
	}
	return text
}

package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

// Login names a Redis server, and how to log in there.
type Login struct {
	Addr           string // host:port, or the path of a Unix socket
	User, Password string
	Database       int
	Protocol       int         // 2 or 3
	TLS            *tls.Config // nil without TLS
}

// errURL is returned for a text that is no URL. It does not contain the text, because that may contain a password.
var errURL = errors.New("not a URL: want redis://user:password@host:port/database, with special characters as %XX")

// ParseURL parses redis://user:password@host:port/database, and the same with rediss:// for TLS, where ?skip_verify=true accepts any
// certificate. unix://user:password@/path?db=3 names a Unix socket. named is true if the URL names a database.
func ParseURL(text string) (l Login, named bool, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Fragment != "" || u.Scheme != "unix" && strings.Contains(u.Path+u.RawQuery, "@") { // an unescaped password
		return Login{}, false, errURL
	}
	l.Protocol = 2
	if u.User != nil {
		l.User = u.User.Username()
		l.Password, _ = u.User.Password() // empty if there is none
	}
	database := strings.Trim(u.Path, "/")
	switch u.Scheme {
	case "redis", "rediss":
		host, port := u.Hostname(), u.Port()
		if host == "" {
			host = "localhost"
		}
		if port == "" {
			port = "6379"
		}
		l.Addr = net.JoinHostPort(host, port)
		if u.Scheme == "rediss" {
			l.TLS = &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
		}
	case "unix":
		if l.Addr, database = u.Path, ""; l.Addr == "" || u.Host != "" {
			return Login{}, false, errors.New("want unix://user:password@/path/of/the/socket, with special characters as %XX")
		}
	default:
		return Login{}, false, fmt.Errorf("unknown scheme %q: want redis, rediss or unix", u.Scheme)
	}
	for name, values := range u.Query() {
		switch {
		case name == "db":
			database = values[0]
		case name == "skip_verify" && l.TLS != nil:
			l.TLS.InsecureSkipVerify = values[0] == "true" || values[0] == "1"
		default:
			return Login{}, false, fmt.Errorf("unknown option %q: want db, or with rediss skip_verify", name)
		}
	}
	if database != "" {
		if l.Database, err = strconv.Atoi(database); err != nil || l.Database < 0 {
			return Login{}, false, fmt.Errorf("%q is no number of a database", database)
		}
	}
	return l, database != "", nil
}

// maxReply bounds the size of a reply. A value of Redis has at most 512 MiB.
const maxReply = 1 << 30

// Connection is a connection to a Redis server. Only one goroutine may use it.
type Connection struct {
	net.Conn
	replies *resp.ReplyReader
}

// ReplyError is an error with which a server has answered a command.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Connect connects to the server and logs in.
func (l *Login) Connect(ctx context.Context) (*Connection, error) {
	network := "tcp"
	if strings.HasPrefix(l.Addr, "/") {
		network = "unix"
	}
	d := net.Dialer{Timeout: DialTimeout}
	nc, err := d.DialContext(ctx, network, l.Addr)
	if err != nil {
		return nil, err
	}
	if l.TLS != nil {
		nc = tls.Client(nc, l.TLS)
	}
	c := &Connection{Conn: nc, replies: resp.NewReplyReader(nc, maxReply)}
	if err := c.logIn(l); err != nil {
		_ = c.Close() // returns the first error
		return nil, err
	}
	return c, nil
}

func (c *Connection) logIn(l *Login) error {
	var commands [][]any
	auth := []any{"AUTH"}
	if l.User != "" || l.Protocol == 3 {
		auth = append(auth, cmp.Or(l.User, "default"))
	}
	auth = append(auth, l.Password)
	switch {
	case l.Protocol == 3 && l.Password != "":
		commands = append(commands, append([]any{"HELLO", "3"}, auth...))
	case l.Protocol == 3:
		commands = append(commands, []any{"HELLO", "3"})
	case l.Password != "":
		commands = append(commands, auth)
	}
	if l.Database != 0 {
		commands = append(commands, []any{"SELECT", l.Database})
	}
	replies, err := c.Exchange(commands, DialTimeout)
	for _, reply := range replies {
		if refusal, ok := reply.(ReplyError); ok && err == nil {
			err = refusal
		}
	}
	return err
}

// Exchange sends commands at once and returns their replies: nil, string, int64, float64, bool, []any, map[any]any or ReplyError.
// within is the time for each reply; 0 means that there is no limit. After an error the connection is unusable.
func (c *Connection) Exchange(commands [][]any, within time.Duration) ([]any, error) {
	var sent []byte
	for _, command := range commands {
		sent = resp.AppendArray(sent, len(command))
		for _, arg := range command {
			if b, ok := arg.([]byte); ok {
				sent = resp.AppendBulk(sent, b)
			} else {
				sent = resp.AppendBulk(sent, fmt.Sprint(arg))
			}
		}
	}
	// The server may stop reading until its replies are read.
	written := make(chan error, 1)
	go func() {
		err := c.SetWriteDeadline(time.Now().Add(ReplyTimeout))
		if err == nil {
			_, err = c.Write(sent)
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

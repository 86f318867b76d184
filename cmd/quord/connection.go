package main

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

// login names a Redis server, and how to log in there.
type login struct {
	addr           string // host:port, or the path of a Unix socket
	user, password string
	database       int
	protocol       int         // 2 or 3
	tls            *tls.Config // nil without TLS
}

// errURL is returned for a text that is no URL. It does not contain the text, because that may contain a password.
var errURL = errors.New("not a URL: want redis://user:password@host:port/database, with special characters as %XX")

// parseURL parses redis://user:password@host:port/database, and the same with rediss:// for TLS, where ?skip_verify=true accepts any
// certificate. unix://user:password@/path?db=3 names a Unix socket. named is true if the URL names a database.
func parseURL(text string) (l login, named bool, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Fragment != "" || u.Scheme != "unix" && strings.Contains(u.Path+u.RawQuery, "@") { // an unescaped password
		return login{}, false, errURL
	}
	l.protocol = 2
	if u.User != nil {
		l.user = u.User.Username()
		l.password, _ = u.User.Password() // empty if there is none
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
		l.addr = net.JoinHostPort(host, port)
		if u.Scheme == "rediss" {
			l.tls = &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
		}
	case "unix":
		if l.addr, database = u.Path, ""; l.addr == "" || u.Host != "" {
			return login{}, false, errors.New("want unix://user:password@/path/of/the/socket, with special characters as %XX")
		}
	default:
		return login{}, false, fmt.Errorf("unknown scheme %q: want redis, rediss or unix", u.Scheme)
	}
	for name, values := range u.Query() {
		switch {
		case name == "db":
			database = values[0]
		case name == "skip_verify" && l.tls != nil:
			l.tls.InsecureSkipVerify = values[0] == "true" || values[0] == "1"
		default:
			return login{}, false, fmt.Errorf("unknown option %q: want db, or with rediss skip_verify", name)
		}
	}
	if database != "" {
		if l.database, err = strconv.Atoi(database); err != nil || l.database < 0 {
			return login{}, false, fmt.Errorf("%q is no number of a database", database)
		}
	}
	return l, database != "", nil
}

// maxReply bounds the size of a reply. A value of Redis has at most 512 MiB.
const maxReply = 1 << 30

// connection is a connection to a Redis server. Only one goroutine may use it.
type connection struct {
	net.Conn
	replies *resp.ReplyReader
}

// replyError is an error with which a server has answered a command.
type replyError string

func (e replyError) Error() string { return string(e) }

// connect connects to the server and logs in.
func (l *login) connect(ctx context.Context) (*connection, error) {
	network := "tcp"
	if strings.HasPrefix(l.addr, "/") {
		network = "unix"
	}
	d := net.Dialer{Timeout: dialTimeout}
	nc, err := d.DialContext(ctx, network, l.addr)
	if err != nil {
		return nil, err
	}
	if l.tls != nil {
		nc = tls.Client(nc, l.tls)
	}
	c := &connection{Conn: nc, replies: resp.NewReplyReader(nc, maxReply)}
	if err := c.logIn(l); err != nil {
		_ = c.Close() // returns the first error
		return nil, err
	}
	return c, nil
}

func (c *connection) logIn(l *login) error {
	var commands [][]any
	auth := []any{"AUTH"}
	if l.user != "" || l.protocol == 3 {
		auth = append(auth, cmp.Or(l.user, "default"))
	}
	auth = append(auth, l.password)
	switch {
	case l.protocol == 3 && l.password != "":
		commands = append(commands, append([]any{"HELLO", "3"}, auth...))
	case l.protocol == 3:
		commands = append(commands, []any{"HELLO", "3"})
	case l.password != "":
		commands = append(commands, auth)
	}
	if l.database != 0 {
		commands = append(commands, []any{"SELECT", l.database})
	}
	replies, err := c.exchange(commands, dialTimeout)
	for _, reply := range replies {
		if refusal, ok := reply.(replyError); ok && err == nil {
			err = refusal
		}
	}
	return err
}

// exchange sends commands at once and returns their replies: nil, string, int64, float64, bool, []any, map[any]any or replyError.
// within is the time for each reply; 0 means that there is no limit. After an error the connection is unusable.
func (c *connection) exchange(commands [][]any, within time.Duration) ([]any, error) {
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
		err := c.SetWriteDeadline(time.Now().Add(replyTimeout))
		if err == nil {
			_, err = c.Write(sent)
		}
		written <- err
	}()
	replies := make([]any, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = c.receive(within); err != nil {
			_ = c.Close() // ends the write
			if failure := <-written; failure != nil && !errors.Is(failure, net.ErrClosed) {
				err = failure
			}
			return nil, err
		}
	}
	return replies, <-written
}

// receive returns the next reply.
func (c *connection) receive(within time.Duration) (any, error) {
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
		return replyError(text)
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

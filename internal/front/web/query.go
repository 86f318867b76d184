package web

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// maxReply bounds the reply to one command, unless a scanner reads it.
	maxReply = 8 << 20
	// maxParameters bounds the body of a request.
	maxParameters = 256 << 10
)

// query is one request of a visitor. Its first command opens a connection with the visitor's rights.
type query struct {
	url.Values
	ctx      context.Context
	visitor  *server.Visitor
	database uint8

	conn    net.Conn
	replies *resp.ReplyReader
}

// newQuery takes the parameters from the address and from the body, which has room for the longest key.
func newQuery(ctx context.Context, v *server.Visitor, w http.ResponseWriter, r *http.Request) (*query, error) {
	r.Body = http.MaxBytesReader(w, r.Body, maxParameters)
	if err := r.ParseForm(); err != nil {
		return nil, &failure{http.StatusBadRequest, "the parameters cannot be read: " + err.Error()}
	}
	q := &query{Values: r.Form, ctx: ctx, visitor: v}
	if q.Has("db") {
		database, err := strconv.ParseUint(q.Get("db"), 10, 8)
		if err != nil || database >= record.Databases {
			return nil, &failure{http.StatusBadRequest, fmt.Sprintf("db is %q, and must be the number of a database", q.Get("db"))}
		}
		q.database = uint8(database)
	}
	return q, nil
}

func (q *query) close() {
	if q.conn != nil {
		_ = q.conn.Close() // closing a pipe never fails
		q.conn = nil
	}
}

// do executes a command. An error reply is an error.
func (q *query) do(args ...string) (resp.Value, error) {
	replies, err := q.pipeline([][]string{args})
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], errorOf(replies[0])
}

// doIfAllowed is like do, but returns no reply if the user may not run the command. A refusal would fill the ACL LOG.
func (q *query) doIfAllowed(args ...string) (resp.Value, error) {
	if q.visitor.Check(q.database, args...) != nil {
		return resp.Value{}, nil
	}
	return q.do(args...)
}

// scan executes a command whose reply may have any size. read need not reach its end, because the connection is then closed.
func (q *query) scan(read func(*scanner), args ...string) error {
	if err := q.connect(); err != nil {
		return err
	}
	defer q.close()
	q.send(resp.AppendCommand(nil, args...))
	s := newScanner(q.conn)
	if read(s); s.err != nil && !errors.As(s.err, new(*failure)) {
		return fmt.Errorf("the reply to %s cannot be shown: %w", args[0], s.err)
	}
	return s.err
}

// send writes commands in the background. A pipe has no buffer, so replies must be read meanwhile. A failed write also fails the read.
func (q *query) send(commands []byte) {
	conn := q.conn
	go func() { _, _ = conn.Write(commands) }()
}

// pipeline executes commands and returns their replies, which may be errors. Elements of arrays are valid until the next reply.
func (q *query) pipeline(commands [][]string) ([]resp.Value, error) {
	if err := q.connect(); err != nil || len(commands) == 0 {
		return nil, err
	}
	var out []byte
	for _, args := range commands {
		out = resp.AppendCommand(out, args...)
	}
	q.send(out)
	replies := make([]resp.Value, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = q.replies.Read(); err != nil {
			return nil, fmt.Errorf("the reply to %s cannot be shown: %w", commands[i][0], err)
		}
		replies[i].Text = bytes.Clone(replies[i].Text) // the next reply reuses the buffer
	}
	return replies, nil
}

func (q *query) connect() (err error) {
	if q.conn != nil {
		return nil
	}
	conn := q.visitor.Connect()
	q.conn, q.replies = conn, resp.NewReplyReader(conn, maxReply)
	context.AfterFunc(q.ctx, func() { _ = conn.Close() })
	if q.database == 0 {
		return nil
	}
	// The console must not go round SELECT: users are kept in database 0 by the lack of that right.
	if _, err = q.do("SELECT", strconv.Itoa(int(q.database))); err != nil {
		q.close()
	}
	return err
}

// errorOf returns the error in a reply, or nil.
func errorOf(reply resp.Value) error {
	if reply.Err() == nil {
		return nil
	}
	f := &failure{http.StatusServiceUnavailable, message(string(reply.Text))}
	switch code, _, _ := strings.Cut(f.text, " "); code {
	case "NOPERM":
		f.code = http.StatusForbidden
	case "ERR", "WRONGTYPE":
		f.code = http.StatusBadRequest
	}
	return f
}

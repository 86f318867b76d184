package web

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxReply bounds the reply to one command.
const maxReply = 8 << 20

// query is one request of a visitor. Its first command opens a connection with the visitor's rights.
type query struct {
	url.Values
	ctx      context.Context
	visitor  *server.Visitor
	database uint8

	conn    net.Conn
	replies *resp.ReplyReader
}

func newQuery(ctx context.Context, v *server.Visitor, parameters string) (*query, error) {
	values, err := url.ParseQuery(parameters)
	if err != nil {
		return nil, &failure{http.StatusBadRequest, "the parameters cannot be read: " + err.Error()}
	}
	q := &query{Values: values, ctx: ctx, visitor: v}
	if q.Has("db") {
		database, err := strconv.ParseUint(q.Get("db"), 10, 8)
		if err != nil {
			return nil, &failure{http.StatusBadRequest, fmt.Sprintf("db is %q, and must be the number of a database", q.Get("db"))}
		}
		q.database = uint8(database)
	}
	return q, nil
}

func (q *query) close() {
	if q.conn != nil {
		_ = q.conn.Close() // closing a pipe never fails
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

// pipeline executes commands and returns their replies, which may be errors. Elements of arrays are valid until the next reply.
func (q *query) pipeline(commands [][]string) ([]resp.Value, error) {
	if err := q.connect(); err != nil || len(commands) == 0 {
		return nil, err
	}
	var out []byte
	for _, args := range commands {
		out = resp.AppendCommand(out, args...)
	}
	// A pipe has no buffer, so replies must be read while commands are written. A failed write also fails the read.
	go func() { _, _ = q.conn.Write(out) }()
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
	q.conn = q.visitor.Connect()
	q.replies = resp.NewReplyReader(q.conn, maxReply)
	context.AfterFunc(q.ctx, q.close)
	if q.database != 0 {
		_, err = q.do("SELECT", strconv.Itoa(int(q.database)))
	}
	return err
}

// errorOf returns the error in a reply, or nil.
func errorOf(reply resp.Value) error {
	if reply.Err() == nil {
		return nil
	}
	f := &failure{http.StatusServiceUnavailable, display(string(reply.Text), maxText)}
	switch code, _, _ := strings.Cut(f.text, " "); code {
	case "NOPERM":
		f.code = http.StatusForbidden
	case "ERR", "WRONGTYPE":
		f.code = http.StatusBadRequest
	}
	return f
}

package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// maxUnread is the number of bytes that are written before replies are read. It is less than the socket buffers
	// hold; otherwise client and server could wait for each other.
	maxUnread = 64 << 10
	// maxReply is the maximum size of a reply: a value and its framing.
	maxReply = maxSize + 4096
)

// conn is one connection. Only one goroutine may use it.
type conn struct {
	net.Conn
	addr string
	r    *resp.ReplyReader
}

// connect connects to a server, authenticates, and sets the database and the level of reads.
func connect(ctx context.Context, c *Config, addr string) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	nc, err := c.Dial(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	k := &conn{Conn: nc, addr: addr, r: resp.NewReplyReader(nc, maxReply)}
	database := ""
	if c.Database != 0 {
		database = strconv.Itoa(c.Database)
	}
	auth := []string{"AUTH", c.Password}
	if c.User != "" && c.User != "default" {
		auth = []string{"AUTH", c.User, c.Password}
	}
	for _, command := range [][]string{auth, {"SELECT", database}, {"QUORD.LEVEL", c.Level}} {
		if command[1] == "" {
			continue
		}
		if err := k.begin(c, command); err != nil {
			_ = nc.Close() // return the first error
			return nil, fmt.Errorf("%s at %s: %w", command[0], addr, err)
		}
	}
	return k, nil
}

// begin sends a command that has to succeed before the load.
func (k *conn) begin(c *Config, command []string) error {
	if err := k.SetDeadline(time.Now().Add(c.Timeout)); err != nil {
		return err
	}
	if _, err := k.Write(resp.AppendCommand(nil, command...)); err != nil {
		return err
	}
	r, err := k.r.Read()
	if err != nil {
		return err
	}
	if failed(r) {
		return fmt.Errorf("refused: %.*s", maxText, r.Text)
	}
	return nil
}

// send writes a batch and calls each for every one of the n replies, in order. A reply is valid only during the call.
// After an error the connection is unusable.
func (k *conn) send(batch []byte, n int, deadline time.Time, each func(i int, r resp.Value)) error {
	if err := k.SetDeadline(deadline); err != nil {
		return err
	}
	written := make(chan error, 1)
	if len(batch) <= maxUnread {
		_, err := k.Write(batch)
		written <- err
	} else {
		go func() {
			_, err := k.Write(batch)
			written <- err
		}()
	}
	for i := range n {
		r, err := k.r.Read()
		if err != nil {
			_ = k.Close() // unblocks the writer
			return errors.Join(err, <-written)
		}
		each(i, r)
	}
	return <-written
}

// failed reports whether a reply is an error.
func failed(v resp.Value) bool { return v.Kind == '-' || v.Kind == '!' }

// code returns the first word of an error reply, the error code.
func code(v resp.Value) string {
	word, _, _ := bytes.Cut(v.Text, []byte(" "))
	return string(clip(word))
}

// Limits for the parts of errors that are shown.
const (
	maxText = 120
	maxCode = 32
)

func clip(b []byte) []byte { return b[:min(len(b), maxCode)] }

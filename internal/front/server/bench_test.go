package server

import (
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

var okReply = resp.AppendOK(nil)

// constantNode answers every read with the same value and every write with OK, at no cost, so that a benchmark measures
// the server alone.
type constantNode struct {
	*fakeNode
	reply []byte
}

func (n *constantNode) Policies() policy.Policies { return nil }

func (n *constantNode) TryRead(_ time.Duration, r *request.Request) bool {
	for i := range r.Commands {
		r.Replies = append(r.Replies, append(replyBuffer(r, i), n.reply...))
	}
	return true
}

func (n *constantNode) Submit(reqs []*request.Request) {
	for _, r := range reqs {
		replies := make([][]byte, len(r.Commands))
		for i := range replies {
			replies[i] = okReply
			if r.Commands[i].Spec.Flags&eval.Nested != 0 {
				replies[i] = execReply
			}
		}
		r.End(replies, nil)
	}
}

// execReply is the reply to a transaction of four SETs.
var execReply = slices.Concat([]byte("*4\r\n"), okReply, okReply, okReply, okReply)

// scriptConn is a connection whose client repeats the same bytes and ignores all replies.
type scriptConn struct {
	net.Conn
	script []byte
	at     int
	left   int // remaining repetitions of the script
}

func (c *scriptConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, io.EOF
	}
	n := copy(p, c.script[c.at:])
	c.at += n
	if c.at == len(c.script) {
		c.at, c.left = 0, c.left-1
	}
	return n, nil
}

func (c *scriptConn) Write(p []byte) (int, error)      { return len(p), nil }
func (c *scriptConn) Close() error                     { return nil }
func (c *scriptConn) SetReadDeadline(time.Time) error  { return nil }
func (c *scriptConn) SetWriteDeadline(time.Time) error { return nil }
func (c *scriptConn) LocalAddr() net.Addr              { return nil }
func (c *scriptConn) RemoteAddr() net.Addr             { return nil }

// BenchmarkSession measures the cost of one command in this package, without sockets and without a store.
func BenchmarkSession(b *testing.B) {
	for _, name := range []string{"GET", "SET", "PUBLISH"} {
		for _, pipeline := range []int{1, 16, 128} {
			b.Run(fmt.Sprintf("%s/P%d", name, pipeline), func(b *testing.B) {
				s, err := New(Config{}, &constantNode{fakeNode: newFakeNode(b, 1024), reply: resp.AppendBulk(nil, make([]byte, 100))})
				if err != nil {
					b.Fatal(err)
				}
				var script []byte
				for i := range pipeline {
					words := []string{name, fmt.Sprintf("key:%06d", i*7919)}
					if name != "GET" {
						words = append(words, string(make([]byte, 100)))
					}
					script = resp.AppendCommand(script, words...)
				}
				conn := &scriptConn{script: script, left: b.N/pipeline + 1}
				b.ReportAllocs()
				b.ResetTimer()
				newSession(s, conn, 1).serve()
			})
		}
	}
}

// BenchmarkTransaction measures the cost of a SET in a transaction of four, compared with a pipeline of four.
func BenchmarkTransaction(b *testing.B) {
	for _, name := range []string{"pipeline", "MULTI"} {
		b.Run(name, func(b *testing.B) {
			s, err := New(Config{}, &constantNode{fakeNode: newFakeNode(b, 1)})
			if err != nil {
				b.Fatal(err)
			}
			var script []byte
			for i := range 4 {
				script = resp.AppendCommand(script, "SET", fmt.Sprintf("key:%06d", i*7919), string(make([]byte, 100)))
			}
			if name == "MULTI" {
				script = slices.Concat(resp.AppendCommand(nil, "MULTI"), script, resp.AppendCommand(nil, "EXEC"))
			}
			b.ReportAllocs()
			b.ResetTimer()
			newSession(s, &scriptConn{script: script, left: b.N/4 + 1}, 1).serve()
		})
	}
}

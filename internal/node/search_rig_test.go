package node

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

// console is a client that takes commands as lines of words, and shows whole replies.
type console struct {
	t       *testing.T
	conn    net.Conn
	replies *resp.ReplyReader
}

func dialConsole(t *testing.T, addr string) *console {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &console{t, conn, resp.NewReplyReader(conn, 1<<20)}
}

// pipeline sends some commands at once, and returns their replies. Only the texts of the last one are valid.
func (c *console) pipeline(lines ...string) (replies []resp.Value) {
	c.t.Helper()
	var b []byte
	for _, line := range lines {
		b = resp.AppendCommand(b, strings.Fields(line)...)
	}
	err := c.conn.SetDeadline(time.Now().Add(eventTimeout))
	if err == nil {
		_, err = c.conn.Write(b)
	}
	for err == nil && len(replies) < len(lines) {
		var v resp.Value
		v, err = c.replies.Read()
		replies = append(replies, v)
	}
	if err != nil {
		c.t.Fatalf("%.200q: %v", lines, err)
	}
	return replies
}

func (c *console) do(line string) resp.Value {
	c.t.Helper()
	return c.pipeline(line)[0]
}

// shown returns a reply without quotes and kinds.
var shown = strings.NewReplacer(`"`, "", "(integer) ", "", "(error) ", "").Replace

// story runs lines of the form "command => reply". In a reply, ... stands for any text.
func (c *console) story(lines string) {
	c.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		command, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		if command == "" {
			continue
		}
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$"
		if got := shown(c.do(command).String()); !regexp.MustCompile(pattern).MatchString(got) {
			c.t.Errorf("%s: %.500s, want %s", command, got, want)
		}
	}
}

// fill writes hashes whose field n has the number that follows the prefix in their key.
func (c *console) fill(prefix string, count int) {
	c.t.Helper()
	for first := 0; first < count; first += 500 {
		var lines []string
		for i := first; i < min(first+500, count); i++ {
			lines = append(lines, fmt.Sprintf("HSET %s%d n %d", prefix, i, i))
		}
		for _, reply := range c.pipeline(lines...) {
			if reply.Kind != ':' {
				c.t.Fatalf("HSET: %s", reply)
			}
		}
	}
}

package server

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The replies of COMMAND are not converted on their way out, so each must be in the client's protocol, also within EXEC.
func TestDescriptionsFollowTheProtocol(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	for _, proto := range []string{"2", "3", "2"} {
		c.do("HELLO", proto)
		for _, line := range []string{"COMMAND", "COMMAND INFO", "COMMAND DOCS", "COMMAND INFO get absent", "COMMAND DOCS get", "COMMAND GETKEYSANDFLAGS get k"} {
			want := command.AppendCommand(nil, bytes.Fields([]byte(line)))
			if proto == "2" {
				want = appendRESP2(nil, want)
			}
			sent := string(resp.AppendCommand(nil, strings.Fields(line)...))
			c.raw(sent, string(want))
			c.raw("MULTI\r\n"+sent+"EXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n"+string(want))
		}
	}
}

// Clients that send COMMAND or COMMAND DOCS at each connect must not cost a description of every command each time.
func TestAllCommandsAreDescribedOnce(t *testing.T) {
	c, out := &session{proto: 2}, make([]byte, 0, 1<<20)
	for _, line := range []string{"COMMAND", "COMMAND DOCS"} {
		args := bytes.Fields([]byte(line))
		if n := testing.AllocsPerRun(10, func() { describeCommands(c, args, out) }); n > 10 {
			t.Errorf("%s allocates %v times", line, n)
		}
	}
}

// ioredis sends INFO at each connect, so its sections must share what they ask the node.
func TestInfoAsksTheNodeOnce(t *testing.T) {
	node := newFakeNode(t, 16)
	c := newTestServer(t, Config{}, node).dial()
	for section, want := range map[string]int64{"everything": 1, "server": 0} {
		before := node.described.Load()
		c.do("INFO", section)
		if got := node.described.Load() - before; got != want {
			t.Errorf("INFO %s asks %d times, want %d", section, got, want)
		}
	}
}

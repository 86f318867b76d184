package backup

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/resp"
)

// refusingCluster serves one connection. It refuses the changes of keyspaces that contain a text, and returns the others.
func refusingCluster(l net.Listener, refused string) (accepted []string) {
	conn, err := l.Accept()
	if err != nil {
		return nil
	}
	defer conn.Close()
	for commands := resp.NewReplyReader(conn, 1<<20); ; {
		command, err := commands.Read()
		if err != nil {
			return accepted
		}
		var words []string
		for _, e := range command.Elems {
			words = append(words, string(e.Text))
		}
		reply := "+OK\r\n"
		switch change, ok := strings.CutPrefix(strings.Join(words, " "), "QUORD.KEYSPACE SET "); {
		case ok && strings.Contains(change, refused):
			reply = "-ERR refused\r\n"
		case ok:
			accepted = append(accepted, change)
		case strings.HasPrefix(words[0], "QUORD."):
			reply = "%0\r\n"
		}
		if _, err := conn.Write([]byte(reply)); err != nil {
			return accepted
		}
	}
}

// Whatever the cluster refuses, the jobs do not come under the limit of their database.
func TestARestoreLeavesNoProtectedKeysUnderALimit(t *testing.T) {
	all := []Keyspace{{MaxMemory: 2000, Eviction: "allkeys-lru"}, {Prefix: "job:", W: 3, Eviction: "noeviction"}}
	for _, c := range []struct {
		refused, named string
		want           []string
	}{
		{"W 3", "[W 3]", []string{"PREFIX job: MAXMEMORY-POLICY noeviction", "DB 0 MAXMEMORY 2000 MAXMEMORY-POLICY allkeys-lru"}},
		{"noeviction", "[DB 0] is not restored", []string{"PREFIX job: W 3"}},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		accepted := make(chan []string, 1)
		go func() { accepted <- refusingCluster(l, c.refused) }()
		to, err := target.Connect(t.Context(), client.Login{Addr: l.Addr().String()})
		must(t, err)
		_ = l.Close() // it has its connection
		err = (&restoring{cluster: to}).setPolicies(t.Context(), all)
		to.Close()
		if got := <-accepted; !slices.Equal(got, c.want) || err == nil || !strings.Contains(err.Error(), c.named) {
			t.Errorf("without %s, the cluster gets %q, want %q: %v", c.refused, got, c.want, err)
		}
	}
}

package server

import (
	"context"
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
)

// fakeRDB is the file "whole". With an error, it ends early.
type fakeRDB struct {
	err    error
	closed chan struct{}
}

func (fakeRDB) Size() int64 { return 5 }
func (f fakeRDB) Close()    { close(f.closed) }

func (f fakeRDB) Send(_ context.Context, to io.Writer) error {
	if _, err := io.WriteString(to, "who"); err != nil || f.err != nil {
		return errors.Join(err, f.err)
	}
	_, err := io.WriteString(to, "le")
	return err
}

// A backup script must be able to tell a whole file from a broken one.
func TestSyncEndsOnlyAWholeFile(t *testing.T) {
	lost := errors.New("lost")
	for _, c := range []struct {
		capability  string
		early, late error
		want        string
	}{
		{"none", nil, nil, `\$5\r\nwhole`},
		{"eof", nil, nil, `\$EOF:\w{40}\r\nwhole\w{40}`},
		{"none", nil, lost, `\$5\r\nwho`},
		{"eof", nil, lost, `\$EOF:\w{40}\r\nwho`},
		{"eof", lost, nil, `-ERR make the RDB file: lost\r\n\+OK\r\n`},
	} {
		file := fakeRDB{c.late, make(chan struct{})}
		prepare := func(context.Context, func() net.Conn, int64) (RDB, error) { return file, c.early }
		client := newTestServer(t, Config{RDB: prepare}, newFakeNode(t, 1)).dial()
		client.send([]byte("REPLCONF rdb-only 1 capa " + c.capability + "\r\nSYNC\r\nQUIT\r\n"))
		got, err := io.ReadAll(client.conn)
		if err != nil || !regexp.MustCompile(`^\+OK\r\n\n*`+c.want+`$`).Match(got) {
			t.Errorf("got %q, want %s: %v", got, c.want, err)
		}
		if c.early == nil {
			<-file.closed
		}
	}
}

// The file has all keys. And a replica would drop its own data for a copy that it can never bring up to date.
func TestWhoMaySync(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	admin := s.dial()
	admin.want("(error) "+errNoReplicas, "REPLCONF", "listening-port", "6380")
	admin.want("(error) "+errNoReplicas, "SYNC")
	for rules, want := range map[string]string{
		"+@all -@admin ~*": "run the 'sync' command", "+@all ~a*": "read all keys", "+@all %W~*": "read all keys", "+@all ~* db=0": "database",
		"+sync %R~*": "this node makes no RDB files",
	} {
		admin.want(`"OK"`, strings.Fields("ACL SETUSER u reset on nopass "+rules)...)
		c := s.dial()
		c.want(`"OK"`, "AUTH", "u", "any")
		c.do("REPLCONF", "rdb-only", "1")
		if got := c.do("SYNC"); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", rules, got, want)
		}
	}
}

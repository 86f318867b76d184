package differential

import (
	"bufio"
	"bytes"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// withModule returns the address of a server that answers like redis with a module that sends no notifications. Each string of redis
// stands for a value of the module's type, and holds its payload of DUMP. GETSET counts as BF.ADD.
func withModule(t *testing.T, redis *Redis, kind string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	t.Cleanup(func() {
		if err := listener.Close(); err != nil {
			t.Error(err)
		}
		all.Wait()
	})
	all.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			all.Go(func() {
				if err := answerAsModule(client, addrOf(redis), kind); err != nil {
					t.Error(err)
				}
			})
		}
	})
	return listener.Addr().String()
}

// answerAsModule passes the commands of a client on to the server at addr, until the client leaves.
func answerAsModule(client net.Conn, addr, kind string) error {
	defer client.Close()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	redis, commands := &Redis{conn: conn, r: bufio.NewReader(conn)}, bufio.NewReader(client)
	for text, gone := readReply(commands, nil); gone == nil; text, gone = readReply(commands, nil) {
		c, _, err := resp.Parse(text)
		if err != nil {
			return err
		}
		var args [][]byte
		for _, word := range c.Elems {
			args = append(args, word.Text)
		}
		switch strings.ToUpper(string(args[0])) {
		case "DUMP":
			args[0] = []byte("GET")
		case "GET":
			args[0] = []byte("LLEN") // for WRONGTYPE
		case "PSUBSCRIBE":
			args[1] = []byte("nothing")
		case "SCAN":
			if last := len(args) - 1; string(args[last]) == kind {
				args[last] = []byte("string")
			}
		}
		reply, err := redis.Do(args)
		if err != nil {
			return err
		}
		if bytes.Equal(reply, []byte("+string\r\n")) {
			reply = []byte("+" + kind + "\r\n")
		}
		reply = bytes.Replace(reply, []byte("cmdstat_getset"), []byte("cmdstat_bf.add"), 1)
		if _, gone = client.Write(reply); gone != nil {
			break
		}
	}
	return nil
}

// Documents arrive with their order and expiry, in the encodings of all releases of the module. One in an unknown encoding is named.
func TestImportOfDocuments(t *testing.T) {
	short.Skip(t, short.Program)
	t.Parallel()
	from := newTestRedis(t)
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	store := func(key string, w *rdb.ModuleWriter) { do(t, from, "SET", key, string(w.End())) }
	begin := func(encoding int, text string) *rdb.ModuleWriter {
		w := rdb.BeginModule(nil, rdb.JSONType, encoding)
		w.Text([]byte(text))
		return w
	}
	const want = `{"b":[1,true],"a":"x"}`
	indexed := begin(2, want)
	indexed.Unsigned(0)
	store("indexed", indexed)
	store("text", begin(3, `{"b": [1, true], "a": "x"}`))
	store("cbor", begin(4, "\xa2\x61b\x82\x01\xf5\x61a\x61x"))
	must(t, from, "EXPIRE cbor 5000")
	must(t, from, "RPUSH list a")

	to, args := dialNode(t, c.Nodes[0].Addr), []string{"import", "--replace", "--from", withModule(t, from, rdb.JSONType), "--addr", c.Nodes[0].Addr}
	wantDocument := func(key, want string) {
		t.Helper()
		if got := must(t, to, "JSON.GET %s .", key); got != string(resp.AppendBulk(nil, []byte(want))) {
			t.Errorf("%s is %q, want %s", key, got, want)
		}
	}
	verb(t, 0, "imported 4 keys", args...)
	for _, key := range []string{"indexed", "text", "cbor"} {
		wantDocument(key, want)
		if got, want := must(t, to, "PEXPIRETIME %s", key), must(t, from, "PEXPIRETIME %s", key); got != want {
			t.Errorf("%s expires at %q, want %q", key, got, want)
		}
	}

	store("text", begin(3, `[0.50000000000000000001]`)) // as Valkey keeps it
	store("cbor", begin(4, "\xd8\x54\x42\xb1\x5c"))     // as Redis packs it
	verb(t, 1, `"text" in database 0 is copied with numbers that are rounded`, args...)
	wantDocument("text", "[0.5]")
	wantDocument("cbor", "[300.25]")
	do(t, to, "RESTORE", "moved", "0", string(begin(4, "\xd8\x54\x42\xb1\x5c").End()))
	wantDocument("moved", "[300.25]")

	store("cbor", begin(4, "\x82\x01\xf4"))
	store("text", begin(5, want))
	verb(t, 1, `"text"`, args...)
	wantDocument("cbor", "[1,false]")
	wantDocument("indexed", want)
	wantKeys(t, to, "text", 0)
}

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// Programs use JSON documents with the libraries of Redis, in a cluster with several tablets.
func TestDocuments(t *testing.T) {
	t.Parallel()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4, Flags: []string{"--request-timeout", "20s"}})
	t.Run("node-redis", func(t *testing.T) { run(within(t, time.Minute, "documents.js"), t, c, "node", "programs/documents.js") })
	t.Run("redis-py", func(t *testing.T) {
		run(within(t, time.Minute, "documents.py"), t, c, "/usr/bin/python3", "programs/documents.py")
	})
	for _, protocol := range []int{2, 3} {
		db := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, Protocol: protocol, ReadTimeout: 20 * time.Second})
		t.Run(fmt.Sprint("go-redis in RESP", protocol), func(t *testing.T) { checkDocumentCommands(t, db) })
		must(t, db.Close())
	}
	t.Run("events and tracking", func(t *testing.T) { checkDocumentEvents(t, c) })
	t.Run("large documents", func(t *testing.T) { checkLargeDocuments(t, c) })
}

// wantResult compares the printed value of a command of go-redis.
func wantResult[T any](t *testing.T, want string, cmd interface{ Result() (T, error) }) {
	t.Helper()
	if got, err := cmd.Result(); err != nil || fmt.Sprint(got) != want {
		t.Errorf("%.100v: %.100s, %v, want %.100s", cmd, fmt.Sprint(got), err, want)
	}
}

func checkDocumentCommands(t *testing.T, db *redis.Client) {
	ctx := within(t, time.Minute, "using documents")
	wantResult(t, "OK", db.JSONSet(ctx, "go", "$", map[string]any{"list": []int{1, 2}, "n": 1.5, "s": "<a>"}))
	wantResult(t, `{"list":[1,2],"n":1.5,"s":"<a>"}`, db.JSONGet(ctx, "go"))
	wantResult(t, "[\n-1.5\n]", db.JSONGetWithArgs(ctx, "go", &redis.JSONGetArgs{Indent: "-", Newline: "\n"}, "$.n"))
	wantResult(t, "[2.5]", db.JSONNumIncrBy(ctx, "go", "$.n", 1))
	wantResult(t, "[3]", db.JSONArrAppend(ctx, "go", "$.list", 3))
	wantResult(t, "[2]", db.JSONArrIndex(ctx, "go", "$.list", 3))
	wantResult(t, "[1]", db.JSONArrPop(ctx, "go", "$.list", 0))
	wantResult(t, "[[list n s]]", db.JSONObjKeys(ctx, "go", "$"))
	wantResult(t, "OK", db.JSONMerge(ctx, "go", "$", `{"s":null}`))
	wantResult(t, "OK", db.JSONMSet(ctx, "go", "$.n", 1, "{a}go", "$", `{"n":2}`, "{b}go", "$", `{"n":3}`))
	wantResult(t, "[[1] [2] [3]]", db.JSONMGet(ctx, "$.n", "go", "{a}go", "{b}go"))
	wantResult(t, "1", db.JSONDel(ctx, "go", "$"))
	if err := db.JSONSetMode(ctx, "go", "$", 1, "XX").Err(); err != redis.Nil {
		t.Errorf("XX without a key: %v", err)
	}
}

func checkDocumentEvents(t *testing.T, c *cluster.Cluster) {
	ctx, db := within(t, time.Minute, "waiting for events"), client(t, c.Nodes[0])
	must(t, db.ConfigSet(ctx, "notify-keyspace-events", "Kd").Err())
	var id int64
	listener := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, Protocol: 2, OnConnect: func(ctx context.Context, conn *redis.Conn) (err error) {
		id, err = conn.ClientID(ctx).Result()
		return err
	}})
	defer func() { must(t, listener.Close()) }()
	events := listener.Subscribe(ctx, "__keyspace@0__:tracked", "__redis__:invalidate")
	defer func() { must(t, events.Close()) }()
	for range 2 {
		_, err := events.Receive(ctx)
		must(t, err)
	}
	reader := db.Conn()
	defer func() { must(t, reader.Close()) }()
	must(t, reader.Do(ctx, "CLIENT", "TRACKING", "ON", "REDIRECT", id).Err())
	wantResult(t, "[<nil>]", reader.JSONMGet(ctx, "$", "tracked"))
	must(t, client(t, c.Nodes[2]).JSONSet(ctx, "tracked", "$", 1).Err())
	for missing := map[string]bool{"json.set": true, "tracked": true}; len(missing) > 0; {
		m, err := events.ReceiveMessage(ctx)
		must(t, err)
		delete(missing, m.Payload+strings.Join(m.PayloadSlice, ""))
	}
}

// The keys {a} and {b} lie in different tablets, so the coordinator fetches the pieces of these documents.
func checkLargeDocuments(t *testing.T, c *cluster.Cluster) {
	const n = 20_000
	ctx, db := within(t, 3*time.Minute, "using large documents"), client(t, c.Nodes[0])
	var members, elements []string
	for i := range n {
		members, elements = append(members, fmt.Sprintf(`"user%d":{"credit":10}`, i)), append(elements, fmt.Sprintf(`"entry number %d"`, i))
	}
	document := `{"users":{` + strings.Join(members, ",") + `},"log":[` + strings.Join(elements, ",") + `]}`
	wantResult(t, "OK", db.JSONMSet(ctx, "{a}bank", "$", document, "{b}bank", "$", document))
	wantResult(t, fmt.Sprintf("[[%s] [%s]]", document, document), db.JSONMGet(ctx, "$", "{a}bank", "{b}bank"))
	_, err := db.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.JSONNumIncrBy(ctx, "{a}bank", "$.users.user7.credit", -3)
		p.JSONNumIncrBy(ctx, "{b}bank", "$.users.user19999.credit", 3)
		return nil
	})
	must(t, err)
	const move = `return redis.call('JSON.ARRINSERT', KEYS[2], '.log', 5, redis.call('JSON.ARRPOP', KEYS[1], '.log', 10000))`
	wantResult(t, fmt.Sprint(n+1), db.Eval(ctx, move, []string{"{a}bank", "{b}bank"}))
	wantResult(t, "OK", db.Rename(ctx, "{a}bank", "{b}renamed"))
	wantResult(t, "[11]", db.JSONNumIncrBy(ctx, "{b}renamed", "$.users.user8.credit", 1))

	// The documents survive a crash of their leader.
	leader := leaderOf(ctx, t, c, "{b}bank")
	must(t, leader.Kill())
	must(t, leader.Start())
	healthy(t, c, leader, len(c.Nodes), time.Minute)
	db = client(t, leader)
	wantResult(t, "[[7,11] [13]]", db.JSONMGet(ctx, "$.users[?(@.credit!=10)].credit", "{b}renamed", "{b}bank"))
	wantResult(t, `["entry number 10000","entry number 5"]`, db.JSONGet(ctx, "{b}bank", "$.log[5:7]"))
}

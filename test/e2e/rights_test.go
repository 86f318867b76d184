package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	verbs "github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// example is a command whose words follow from the documentation of its arguments, and not from the positions that the check uses.
type example struct {
	spec  *eval.Spec
	words []string
	names []int // positions of keys and channels
}

// add appends the required arguments, and the optional ones that are keys. A list of names gets two.
func (e *example) add(arguments []eval.Argument) {
	for _, a := range arguments {
		if a.Optional && !hasKey(a) && a.Name != "from" { // only a polygon needs no centre
			continue
		}
		if a.Token != "" {
			e.words = append(e.words, a.Token)
		}
		for range map[bool]int{false: 1, true: 2}[a.Multiple] {
			switch {
			case a.Type == "pure-token":
			case a.Type == "oneof":
				e.add(a.Arguments[:1])
			case a.Type == "block":
				e.add(a.Arguments)
			case a.Type == "key", e.namesChannels() && a.Name != "message", e.spec.Name == "quord.lookup":
				e.names, e.words = append(e.names, len(e.words)), append(e.words, "")
			case a.Name == "numkeys", a.Name == "numfields":
				e.words = append(e.words, "2")
			case a.Name == "timeout":
				e.words = append(e.words, "0.001")
			default:
				e.words = append(e.words, "1")
			}
		}
	}
}

func hasKey(a eval.Argument) bool {
	return a.Type == "key" || slices.ContainsFunc(a.Arguments, hasKey)
}

func (e *example) namesChannels() bool {
	return slices.Contains([]string{"publish", "spublish", "subscribe", "ssubscribe", "psubscribe"}, e.spec.Name)
}

// with returns the command with the names "allowed" but for the one at a position. A tag keeps them in one tablet.
func (e *example) with(refused int, tag string) (args []any) {
	for i, word := range e.words {
		switch {
		case i == refused:
			word = fmt.Sprint("refused:", e.spec.Group, tag)
		case slices.Contains(e.names, i) && e.spec.Name == "psubscribe":
			word = "allowed:*"
		case slices.Contains(e.names, i):
			word = fmt.Sprint("allowed:", e.spec.Group, slices.Index(e.names, i), tag)
		}
		args = append(args, word)
	}
	return args
}

func examples(t *testing.T) (all []example) {
	for _, container := range command.List() {
		for _, s := range append([]*eval.Spec{container}, container.Subcommands...) {
			e := example{spec: s, words: strings.Split(s.FullName(), "|")}
			e.add(s.Arguments)
			if len(e.names) > 0 {
				all = append(all, e)
			} else if s.First > 0 && s.Name != "sunsubscribe" {
				t.Errorf("%s has keys, and no example", s.FullName())
			}
		}
	}
	return all
}

// fillForExamples gives the keys of the examples values of their commands' types.
func fillForExamples(t *testing.T, admin *redis.Client) {
	fills := map[string][]any{
		"string": {"SET", "5"}, "bitmap": {"SET", "5"}, "generic": {"RPUSH", "1", "2"}, "module": {"SET", "5"}, "hash": {"HSET", "1", "5"},
		"list": {"RPUSH", "1", "2"}, "set": {"SADD", "1", "2"}, "sorted-set": {"ZADD", "1", "1"}, "geo": {"GEOADD", "1", "1", "1"},
		"stream": {"XADD", "1", "f", "v"}, "hyperloglog": {"PFADD", "a"}, "json": {"JSON.SET", "$", `{"1":[1]}`},
	}
	_, err := admin.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for group, fill := range fills {
			for _, key := range []string{"refused:" + group, "allowed:" + group + "0", "allowed:" + group + "1"} {
				for _, tag := range []string{"", "{t}"} {
					p.Do(t.Context(), slices.Concat(fill[:1], []any{key + tag}, fill[1:])...)
				}
			}
		}
		return nil
	})
	must(t, err)
}

// allData returns all keys with their values and expiries.
func allData(t *testing.T, admin *redis.Client) map[string]string {
	keys, err := admin.Keys(t.Context(), "*").Result()
	must(t, err)
	all := map[string]string{}
	for _, key := range keys {
		all[key] = fmt.Sprint(admin.Dump(t.Context(), key).Val(), admin.PExpireTime(t.Context(), key).Val())
	}
	return all
}

func clientAs(t *testing.T, n *cluster.Node, user, password string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Addr, Username: user, Password: password, ReadTimeout: time.Minute, MaxRetries: -1})
	t.Cleanup(func() { _ = c.Close() }) // the node may have closed its connections
	return c
}

func TestEveryKeyAndChannelNeedsItsRight(t *testing.T) {
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 8})
	ctx, admin, all := t.Context(), client(t, c.Nodes[0]), examples(t)
	if len(all) < 190 {
		t.Fatalf("only %d commands name a key or a channel", len(all))
	}
	must(t, admin.Do(ctx, "ACL", "SETUSER", "u", "on", ">p", "+@all", "~allowed:*", "&allowed:*").Err())
	fillForExamples(t, admin)
	listener := admin.PSubscribe(ctx, "*")
	defer listener.Close()
	_, err := listener.Receive(ctx)
	must(t, err)
	before, u := allData(t, admin), clientAs(t, c.Nodes[1], "u", "p").Conn()
	refused := func(how string, args []any, err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v %s: got %v, want %s", args, how, err, want)
		}
	}
	for _, e := range all {
		if reply := admin.Do(ctx, append([]any{"ACL", "DRYRUN", "u"}, e.with(-1, "")...)...); reply.Val() != "OK" {
			t.Errorf("refused with the right: %v", reply)
		}
		for _, at := range e.names {
			for _, tag := range []string{"{t}", ""} { // in one tablet, and across tablets
				args := e.with(at, tag)
				refused("directly", args, u.Do(ctx, args...).Err(), "NOPERM No permissions")
				replies, _ := u.Pipelined(ctx, func(p redis.Pipeliner) error {
					for _, command := range [][]any{{"MULTI"}, {"SET", "allowed:new", "1"}, args, {"EXEC"}} {
						p.Do(ctx, command...)
					}
					return nil
				})
				refused("in MULTI", args, replies[2].Err(), "NOPERM No permissions")
				refused("in MULTI", args, replies[3].Err(), "EXECABORT")
				if e.spec.Flags&eval.NoScript == 0 && (e.spec.Eval != nil || e.spec.Inside != nil) {
					refused("in a script", args, u.Eval(ctx, callingScript(tag), []string{"allowed:" + tag}, args...).Err(), "ACL failure in script: No permissions")
				}
			}
		}
	}
	log := fmt.Sprint(client(t, c.Nodes[1]).Do(ctx, "ACL", "LOG", 128).Val())
	if !strings.Contains(log, "lua") {
		t.Errorf("ACL LOG lacks the refusals in scripts: %s", log)
	}
	refusedAtExec(t, admin, c.Nodes[1])
	for _, e := range slices.DeleteFunc(all, func(e example) bool { return e.spec.Blocking == nil }) {
		refusedWhileBlocked(t, c, e, "{t}")
		refusedWhileBlocked(t, c, e, "")
	}
	if after := allData(t, admin); !maps.Equal(after, before) {
		t.Errorf("a refused command has had an effect:\n%q\n%q", before, after)
	}
	must(t, u.Publish(ctx, "allowed:end", "m").Err())
	if m, err := listener.ReceiveMessage(ctx); err != nil || m.Channel != "allowed:end" {
		t.Errorf("a refused message was published: %v, %v", m, err)
	}
}

// callingScript returns a script that calls its arguments. Without a tag it first reads keys of several tablets, so that the
// coordinator executes it.
func callingScript(tag string) string {
	return "for i = 1, 8 do redis.call('exists', 'allowed:" + tag + "' .. i) end return redis.call(unpack(ARGV))"
}

// refusedAtExec revokes a right between MULTI and the EXEC of a transaction on several tablets.
func refusedAtExec(t *testing.T, admin *redis.Client, n *cluster.Node) {
	ctx := t.Context()
	must(t, admin.Do(ctx, "ACL", "SETUSER", "u", "~refused:*").Err())
	u, err := (&verbs.Login{Addr: n.Addr, User: "u", Password: "p", Protocol: 3}).Connect(ctx) // go-redis cannot read these errors in an array
	must(t, err)
	defer u.Close()
	_, err = u.Exchange([][]any{
		{"MULTI"},
		{"MGET", "allowed:1", "allowed:2", "allowed:3"},
		{"DEL", "refused:string", "refused:list"},
		{"EVAL", callingScript(""), 0, "DEL", "refused:hash"},
	}, time.Minute)
	must(t, err)
	must(t, admin.Do(ctx, "ACL", "SETUSER", "u", "resetkeys", "~allowed:*").Err())
	replies, err := u.Exchange([][]any{{"EXEC"}}, time.Minute)
	if got := fmt.Sprint(replies); err != nil || !strings.HasPrefix(got, "[[[<nil> <nil> <nil>] NOPERM ACLs rules changed") || !strings.Contains(got, "ACL failure in script") {
		t.Errorf("EXEC across tablets: %s, %v", got, err)
	}
}

// refusedWhileBlocked lets a command wait for a key, revokes the right, and then adds an element, which must stay.
func refusedWhileBlocked(t *testing.T, c *cluster.Cluster, e example, tag string) {
	ctx, admin, key := t.Context(), client(t, c.Nodes[1]), "awaited{t}"
	args := e.with(-1, tag+"none")
	args[e.names[0]] = key
	for i, a := range args {
		switch {
		case a == "0.001":
			args[i] = "0"
		case e.spec.Group == "stream" && i > e.names[1]:
			args[i] = map[string]string{"xread": "$", "xreadgroup": ">"}[e.spec.Name]
		}
	}
	add := map[string][]any{"list": {"RPUSH", key, "e"}, "sorted-set": {"ZADD", key, 1, "e"}, "stream": {"XADD", key, "*", "f", "v"}}[e.spec.Group]
	other := args[e.names[len(e.names)-1]]
	if e.spec.Group == "stream" {
		must(t, admin.XGroupCreateMkStream(ctx, key, "1", "$").Err())
		must(t, admin.XGroupCreateMkStream(ctx, other.(string), "1", "$").Err())
		args = slices.Insert(args, e.names[0]-1, any("BLOCK"), any("0"))
	}
	must(t, admin.Do(ctx, "ACL", "SETUSER", "u", "~"+key).Err())
	ended := make(chan error, 1)
	u := clientAs(t, c.Nodes[1], "u", "p")
	go func() { ended <- u.Do(ctx, args...).Err() }()
	until(within(t, time.Minute, "blocking"), t, func() bool { return len(ended) > 0 || strings.Contains(admin.ClientList(ctx).Val(), "flags=b") },
		func() string { return fmt.Sprint(args) })
	must(t, admin.Do(ctx, "ACL", "SETUSER", "u", "resetkeys", "~allowed:*").Err())
	must(t, admin.Do(ctx, add...).Err())
	if err := <-ended; err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
		t.Errorf("%v while blocked: %v", args, err)
	}
	if e.spec.Group == "stream" {
		if pending := admin.XPending(ctx, key, "1").Val(); pending.Count != 0 {
			t.Errorf("%v has read an entry", args)
		}
		must(t, admin.Del(ctx, other.(string)).Err())
	}
	if admin.Del(ctx, key).Val() != 1 {
		t.Errorf("%v has taken the element", args)
	}
}

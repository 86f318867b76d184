package differential

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// pubsubSteps is the number of commands that comparePubSub sends.
	pubsubSteps = 600
	// pubsubClients is the number of its connections.
	pubsubClients = 5
)

// comparePubSub sends the same commands through several connections to Redis and to the nodes of a cluster, and compares
// all replies and messages. After each command, the reply to a PING shows that a connection has received everything.
func comparePubSub(t *testing.T, redis *Redis, nodes []*Redis) {
	random := rand.New(rand.NewPCG(*seed, 0))
	var history []string
	var clients [2][pubsubClients]*Redis
	dial := func(i int) {
		clients[0][i] = dialNode(t, redis.conn.RemoteAddr().String())
		clients[1][i] = dialNode(t, nodes[i%len(nodes)].conn.RemoteAddr().String())
	}
	for i := range pubsubClients {
		dial(i)
	}
	compare := func(i int, received [2]string) {
		if received[0] != received[1] {
			t.Fatalf("connection %d differs from Redis:\nredis: %s\nring:  %s\nafter\n%s", i, received[0], received[1],
				strings.Join(history[max(0, len(history)-40):], "\n"))
		}
	}
	for step := range pubsubSteps {
		sender, words := random.IntN(pubsubClients), pubsubCommand(random)
		history = append(history, fmt.Sprintf("connection %d: %q", sender, words))
		mark := fmt.Sprint("mark ", step)
		var received [2]string
		for s := range clients {
			send(t, clients[s][sender], words...)
			if words[0] != "QUIT" {
				send(t, clients[s][sender], "PING", mark)
			}
			received[s] = receive(t, clients[s][sender], mark)
		}
		compare(sender, received)
		if words[0] == "QUIT" {
			dial(sender)
		}
		for s := range clients {
			for _, r := range clients[s] {
				send(t, r, "PING", mark)
			}
		}
		for i := range pubsubClients {
			compare(i, [2]string{receive(t, clients[0][i], mark), receive(t, clients[1][i], mark)})
		}
	}
}

// pubsubCommand returns a random command. Some are invalid.
func pubsubCommand(random *rand.Rand) []string {
	pick := func(of ...string) string { return of[random.IntN(len(of))] }
	channel := func() string { return pick("a", "ab", "news.1", "news.2", "n[e]ws", "", "\x00\r\n") }
	pattern := func() string { return pick("*", "a*", "?b", "news.[12]", "news.[^1]", "n\\[e]ws", "ab", "") }
	some := func(command string, name func() string, least int) []string {
		words := []string{command}
		for range least + random.IntN(3) {
			words = append(words, name())
		}
		return words
	}
	switch random.IntN(20) {
	case 0, 1:
		return some("SUBSCRIBE", channel, 1)
	case 2:
		return some("PSUBSCRIBE", pattern, 1)
	case 3:
		return some("SSUBSCRIBE", channel, 1)
	case 4:
		return some("UNSUBSCRIBE", channel, 0)
	case 5:
		return some("PUNSUBSCRIBE", pattern, 0)
	case 6:
		return some("SUNSUBSCRIBE", channel, 0)
	case 7, 8, 9, 10, 11:
		return []string{pick("PUBLISH", "PUBLISH", "SPUBLISH"), channel(), pick("", "x", "a message\r\n", strings.Repeat("long ", 4000))}
	case 12:
		return some(pick("PUBSUB NUMSUB", "PUBSUB SHARDNUMSUB"), channel, 0)
	case 13:
		return []string{pick("PUBSUB CHANNELS", "PUBSUB SHARDCHANNELS", "PUBSUB NUMPAT")}
	case 14:
		return []string{pick("PUBSUB CHANNELS", "PUBSUB SHARDCHANNELS"), pattern()}
	case 15:
		return []string{"HELLO", pick("2", "3", "3")}
	case 16:
		return []string{pick("RESET", "QUIT", "PING")}
	case 17:
		return []string{pick("GET a", "CLIENT GETNAME", "PING a b", "ECHO a", "SELECT 1", "nosuch", "MONITOR x")}
	case 18:
		return some(pick("SUBSCRIBE", "PSUBSCRIBE", "PUBLISH", "SPUBLISH", "PUBSUB", "PUBSUB nosuch", "PUBSUB NUMPAT", "PUBSUB CHANNELS"), channel, 0)
	}
	return some("UNSUBSCRIBE", channel, 1)
}

// send sends a command. The first word may consist of several.
func send(t *testing.T, r *Redis, words ...string) {
	t.Helper()
	if _, err := r.conn.Write(resp.AppendCommand(nil, append(strings.Fields(words[0]), words[1:]...)...)); err != nil {
		t.Fatal(err)
	}
}

// receive returns all replies and messages before the reply to PING with a mark, or before the end of the connection. Redis
// sends messages of several patterns, and confirmations of all subscriptions, in no particular order, so they are sorted.
func receive(t *testing.T, r *Redis, mark string) string {
	t.Helper()
	var all []string
	for {
		b, err := readReply(r.r, nil)
		if errors.Is(err, io.EOF) {
			all = append(all, "the end")
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		v, _, err := resp.Parse(b)
		if err != nil {
			t.Fatalf("%q: %v", b, err)
		}
		if text := v.String(); text == fmt.Sprintf("%q", mark) || text == fmt.Sprintf(`["pong" %q]`, mark) {
			break
		}
		if len(v.Elems) > 0 && !slices.ContainsFunc(v.Elems, func(e resp.Value) bool { return e.Kind == ':' || strings.HasSuffix(string(e.Text), "message") }) {
			slices.SortFunc(v.Elems, func(a, b resp.Value) int { return bytes.Compare(a.Text, b.Text) }) // the reply to PUBSUB CHANNELS
		}
		if words := v.String(); strings.HasPrefix(words, `["server"`) { // the reply to HELLO has a version and an id
			all = append(all, "HELLO")
			continue
		}
		if len(v.Elems) == 3 && strings.HasSuffix(string(v.Elems[0].Text), "unsubscribe") {
			all = append(all, "number left: "+v.Elems[2].String())
			v.Elems = v.Elems[:2]
		}
		all = append(all, string(v.Kind)+v.String())
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

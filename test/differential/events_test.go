package differential

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Programs that watch keys through keyspace notifications get the events of Redis, in its order.
func TestEventsAgreeWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	subscriber := subscribeToEvents(t, redis)
	for _, group := range append([]string{""}, gen.Collections()...) {
		for s := *seed; s < *seed+uint64(*seeds+3)/4; s++ {
			t.Run(fmt.Sprintf("%s seed=%d", group, s), func(t *testing.T) {
				compareEvents(t, redis, subscriber, gen.Config{Seed: s, UpTo: gen.Redis70, Group: group})
			})
		}
	}
}

// Programs that watch hashes learn of the expiry of single fields as in Valkey.
func TestEventsAgreeWithValkey(t *testing.T) {
	server := newTestValkey(t)
	ofHashes := slices.DeleteFunc(gen.Commands(), func(name string) bool { return name[0] != 'h' })
	compareEvents(t, server, subscribeToEvents(t, server), gen.Config{Seed: *seed, Group: "hash", UpTo: 1, Only: ofHashes})
}

// subscribeToEvents returns a new connection that receives the events of all keys.
func subscribeToEvents(t *testing.T, server *Redis) *Redis {
	t.Helper()
	do(t, server, "CONFIG", "SET", "notify-keyspace-events", "EA")
	subscriber := dialNode(t, server.conn.RemoteAddr().String())
	do(t, subscriber, "PSUBSCRIBE", "__keyevent@*")
	return subscriber
}

// compareEvents sends one sequence of commands to Redis and to the evaluation, and compares the events of each.
func compareEvents(t *testing.T, redis, subscriber *Redis, cfg gen.Config) {
	do(t, redis, "FLUSHALL")
	do(t, redis, "SELECT", "0")
	do(t, redis, "SCRIPT", "FLUSH")
	do(t, redis, "FUNCTION", "LOAD", "REPLACE", gen.Library)
	view := &memview.View{Max: maxValue}
	command.Evaluate(view, command.Find([]byte("_function")), [][]byte{[]byte("_function"), []byte("load"), []byte(gen.Library)}, nil)
	view.SetRESP3(true)
	cfg.Now, cfg.MaxValue, cfg.Databases = time.Now().UnixMilli(), maxValue, true
	sequence := gen.New(cfg)
	var history [][][]byte
	for i := range *commands {
		args := sequence.Next()
		history = append(history, args)
		if _, err := redis.Do(args); err != nil {
			t.Fatalf("command %d, %s: %v", i, gen.Format(args), err)
		}
		mark := fmt.Sprint("mark ", i)
		send(t, subscriber, "PING", mark)
		want := eventsUntil(t, subscriber, mark)
		view.Time, view.Events = time.Now().UnixMilli(), nil
		evaluate(view, args)
		var got []string
		for _, e := range view.Events {
			if comparable(e.Name) {
				got = append(got, fmt.Sprintf("%s %d %q", e.Name, e.Database, e.Key))
			}
		}
		if !slices.Equal(want, got) {
			t.Fatalf("the events of command %d of seed %d differ from Redis:\n%s\nredis: %s\nquord: %s\nbefore that:\n%s",
				i, cfg.Seed, gen.Format(args), want, got, concerning(history))
		}
	}
}

// comparable reports whether Redis 7.0 sends an event with the same command. It deletes an expired key at another time, and XREADGROUP
// creates a consumer only with its first entry; later versions create it at once, as Quord does.
func comparable(event string) bool {
	return event != "expired" && event != "xgroup-createconsumer" && event != "xgroup-delconsumer"
}

// eventsUntil returns the events that the subscriber has received before the reply to a PING with a mark, or before the event of a
// key with this name.
func eventsUntil(t *testing.T, subscriber *Redis, mark string) (events []string) {
	t.Helper()
	if err := subscriber.conn.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		t.Fatal(err)
	}
	for {
		b, err := readReply(subscriber.r, nil)
		if err != nil {
			t.Fatalf("%v; received so far: %q", err, events)
		}
		v, _, err := resp.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		if len(v.Elems) != 4 {
			return events
		}
		channel, message := string(v.Elems[2].Text), string(v.Elems[3].Text)
		if strings.HasSuffix(channel, ":"+mark) || message == mark {
			return events
		}
		database, name, _ := strings.Cut(strings.TrimPrefix(channel, "__keyevent@"), "__:")
		if name != message && comparable(name) && comparable(message) {
			if name == "hexpired" { // Redis and Quord report a field that gets an expiry in the past as if HDEL deleted it
				name = "hdel"
				if n := len(events) - 1; n >= 0 && strings.HasPrefix(events[n], "hexpire ") {
					events = events[:n]
				}
			}
			events = append(events, fmt.Sprintf("%s %s %q", name, database, message))
		}
	}
}

// A subscriber at any node gets the events of all keys, in the order of Redis, on both kinds of channels. Keys
// without readers expire with an event, too.
func compareRingEvents(t *testing.T, redis *Redis, nodes []*Redis) {
	for _, server := range append([]*Redis{redis}, nodes...) {
		do(t, server, "SELECT", "0") // generated commands may have selected another database
	}
	do(t, nodes[0], "CONFIG", "SET", "notify-keyspace-events", "AKE")
	do(t, redis, "CONFIG", "SET", "notify-keyspace-events", "AKE")
	want := do(t, redis, "CONFIG", "GET", "notify-keyspace-events")
	subscribers := []*Redis{dialNode(t, redis.conn.RemoteAddr().String())}
	for i, node := range nodes {
		for begin := time.Now(); string(do(t, node, "CONFIG", "GET", "notify-keyspace-events")) != string(want); time.Sleep(10 * time.Millisecond) {
			if time.Since(begin) > 10*time.Second {
				t.Fatalf("node %d does not use the setting", i)
			}
		}
		subscribers = append(subscribers, dialNode(t, node.conn.RemoteAddr().String()))
	}
	for _, s := range subscribers {
		do(t, s, "PSUBSCRIBE", "__key*")
	}
	var history []string
	for _, group := range []string{"", "list", "hash", "set", "sorted-set"} {
		sequence := gen.New(gen.Config{Seed: *seed, UpTo: gen.Redis70, Group: group, Tag: "tag", Now: time.Now().UnixMilli(), MaxValue: maxValue})
		for range 100 {
			args := sequence.Next()
			history = append(history, gen.Format(args))
			for _, server := range []*Redis{redis, nodes[0]} {
				if _, err := server.Do(args); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	for _, words := range []string{"MULTI", "SET {tag}a 1 EX 100", "RPUSH {tag}b 1 2", "LPOP {tag}b 2", "EXEC", "SET {tag}end 1"} {
		do(t, redis, strings.Fields(words)...)
		do(t, nodes[0], strings.Fields(words)...)
	}
	var all [][]string
	for _, s := range subscribers {
		all = append(all, eventsUntil(t, s, "{tag}end"))
	}
	for i, got := range all[1:] {
		if !slices.Equal(all[0], got) {
			n := 0
			for n < min(len(all[0]), len(got)) && all[0][n] == got[n] {
				n++
			}
			t.Fatalf("event %d at node %d differs from Redis:\nredis: %s\nring:  %s\nafter\n%s", n, i, all[0][n:min(n+4, len(all[0]))], got[n:min(n+4, len(got))],
				strings.Join(history, "\n"))
		}
	}
	for i, s := range subscribers[1:] {
		key := fmt.Sprint("unread ", i)
		do(t, nodes[i], "SET", key, "1", "PX", "100")
		for _, event := range []string{"set", "expire", "expired"} {
			for _, wanted := range []string{fmt.Sprintf("[\"pmessage\" \"__key*\" \"__keyspace@0__:%s\" %q]", key, event), fmt.Sprintf("[\"pmessage\" \"__key*\" \"__keyevent@0__:%s\" %q]", event, key)} {
				awaitMessage(t, s, wanted)
			}
		}
	}
	do(t, nodes[0], "CONFIG", "SET", "notify-keyspace-events", "")
}

// awaitMessage skips messages until one comes.
func awaitMessage(t *testing.T, s *Redis, wanted string) {
	t.Helper()
	if err := s.conn.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		t.Fatal(err)
	}
	for {
		b, err := readReply(s.r, nil)
		if err != nil {
			t.Fatalf("no message %s: %v", wanted, err)
		}
		v, _, err := resp.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		if v.String() == wanted {
			return
		}
	}
}

package audience

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

func commandOf(words ...string) []request.Command {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return []request.Command{request.NewCommand(args...)}
}

func hubWith(t testing.TB, topics ...pubsub.Topic) *pubsub.Hub {
	h := pubsub.New(ident.NodeID{1})
	if _, err := h.Subscribe(topics); err != nil {
		t.Fatal(err)
	}
	return h
}

// Redisson announces expired entries until PUBLISH returns 0.
func TestChannelsOfScriptsAreCounted(t *testing.T) {
	const text = `return redis.call("PUBLISH", 'n\101ws', 1)`
	v := &memview.View{Max: 1 << 20}
	for _, c := range append(commandOf("_loadscript", text), commandOf("_function", "load", "#!lua name=l\nredis.register_function('f', function() "+text+" end)")...) {
		command.Evaluate(v, c.Spec, c.Args, nil)
	}
	news := pubsub.Topic{Name: "news"}
	hub := hubWith(t, news, news, pubsub.Topic{Kind: pubsub.Pattern, Name: "n*"}, pubsub.Topic{Kind: pubsub.Pattern, Name: "n*x"})
	for line, want := range map[string]uint32{
		"eval|" + text + "|0":                              3,
		"evalsha|" + script.DigestOf(text).String() + "|0": 3,
		"fcall|F|0": 3,
		"eval|redis.call(ARGV[1],KEYS[1],1)|1|news|PUBLISH":  3,
		"_eval|redis.call('publish',ARGV[1],1)|user|0|news":  3,
		"eval|redis.call('publish','ne'..'ws',1)|0":          0,
		"eval|redis.call('get',KEYS[1]) -- 'publish'|1|news": 0,
	} {
		c := Counter{Subscriptions: hub}
		got, _ := c.Count(format.Newest, commandOf(strings.Split(line, "|")...), func(read func(eval.View)) { read(v) })
		if n := got[statemachine.ChannelHash([]byte("news"), false)]; n != want {
			t.Errorf("%s counts %d receivers, want %d", line, n, want)
		}
	}
}

// The channel ch0 and the shard channel ch1 have the same ChannelHash. An entry of format 7 keeps that key, which 0.7.0 looks up.
func TestShardChannelsHaveKeysOfTheirOwn(t *testing.T) {
	c := Counter{Subscriptions: hubWith(t, pubsub.Topic{Name: "ch0"}, pubsub.Topic{Kind: pubsub.Shard, Name: "news"})}
	commands := commandOf("eval", "", "0", "publish", "spublish", "ch0", "ch1", "news")
	got, counted := c.Count(format.Newest, commands, nil)
	onDemand := c.OnDemand()
	for _, x := range []struct {
		channel string
		shard   bool
		want    int64
	}{{"ch0", false, 1}, {"ch0", true, 0}, {"ch1", false, 0}, {"ch1", true, 0}, {"news", true, 1}} {
		before, late := got[statemachine.ReceiversKey([]byte(x.channel), x.shard, counted)], onDemand([]byte(x.channel), x.shard)
		if int64(before) != x.want || late != x.want {
			t.Errorf("%+v: %d receivers in the entry, and %d at the coordinator", x, before, late)
		}
	}
	if got, counted = c.Count(7, commands, nil); counted != command.AllCounted || got[statemachine.ChannelHash([]byte("news"), true)] != 1 {
		t.Errorf("format 7 counts %v, and says %d", got, counted)
	}
}

// A subscriber elsewhere must not make the leader digest, parse or remember the scripts that never publish.
func TestSilentScriptsAreNotExamined(t *testing.T) {
	hub := hubWith(t, pubsub.Topic{Name: "news"})
	for text, examined := range map[string]int{"": 0, "return 'public', table, B, publis": 0, "publish": 1, "bb('sPuBlish')": 1, "pubpublish": 1} {
		c := Counter{Subscriptions: hub}
		c.Count(format.Newest, commandOf("eval", text, "1", "news"), nil)
		if len(c.known) != examined {
			t.Errorf("after %q, %d scripts are examined", text, len(c.known))
		}
	}
}

// Neither a malformed script nor very many arguments may stop the leader, or fill its log.
func FuzzCount(f *testing.F) {
	f.Add("return 'a' .. [[b", "1", uint16(10_000))
	f.Add("return '\\999", "99", uint16(1))
	f.Add("", "-1", uint16(0))
	hub := hubWith(f, pubsub.Topic{Kind: pubsub.Pattern, Name: "*"})
	f.Fuzz(func(t *testing.T, text, keys string, args uint16) {
		words := []string{"eval", text, keys, "publish"}
		for i := range args {
			words = append(words, fmt.Sprint(i))
		}
		c := Counter{Subscriptions: hub}
		receivers, counted := c.Count(format.Newest, commandOf(words...), nil)
		if n := len(receivers); n == 0 || n > scriptWork/nameWork || n < int(args) && counted != command.SomeCounted {
			t.Errorf("%d of %d channels are counted, and the entry says %d", n, args, counted)
		}
	})
}

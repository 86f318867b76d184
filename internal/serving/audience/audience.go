// Package audience counts the receivers of the messages that scripts are about to publish.
//
// A script may act on the reply to PUBLISH, and every replica evaluates it. So the leader counts before it proposes the write, and the
// entry records the numbers. The leader does not know yet which channels the script will use. It takes the keys, the string literals
// and the arguments, if one of them is the word PUBLISH or SPUBLISH. It asks no other node.
//
// If a script uses the reply for any other channel, the tablet refuses it, and the coordinator runs it. Only one node evaluates it
// there, so it can count on demand.
//
// Concurrency: One goroutine uses a Counter. Another one may call the result of OnDemand. The package is pure.
package audience

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

const (
	// maxName is the length of the longest channel that is counted in advance, and maxLiterals bounds the different literals of a script.
	// They include all words for which script.Run.IsGiven holds.
	maxName, maxLiterals = lua.MaxLiteral, lua.MaxLiterals
	// The work for one script and for one entry, about in compared bytes. Each name costs at least nameWork.
	scriptWork, entryWork, nameWork = 1 << 18, 1 << 23, 128
	// maxKnown bounds the memory for the literals of all scripts. Each script and each literal counts itemBytes more.
	maxKnown, itemBytes = 2 << 20, 64
)

// Subscriptions are those that the node knows. The methods are those of pubsub.Hub.
type Subscriptions interface {
	HasSubscribers() bool
	Receivers(kind pubsub.Kind, channel []byte, matches func(pattern, channel []byte) bool, budget *int) int
}

// Programs calls read with a view of the scripts and libraries of a tablet.
type Programs func(read func(eval.View))

// Counter counts receivers. Without Subscriptions, it finds none.
type Counter struct {
	Subscriptions Subscriptions

	known map[script.Digest]*source
	bytes int // of known
}

// source describes the text of a script or a library.
type source struct {
	verbs
	literals [][]byte
}

// verbs tells whether a script may call PUBLISH and SPUBLISH.
type verbs struct{ plain, shard bool }

func (v *verbs) note(word []byte) {
	v.plain, v.shard = v.plain || eval.EqualFold(word, "publish"), v.shard || eval.EqualFold(word, "spublish")
}

// with adds the verbs among the arguments of a script. Redisson passes the name of the command in this way.
func (v verbs) with(args [][]byte) verbs {
	for _, arg := range args {
		v.note(arg)
	}
	return v
}

// unknown stands for a text that the tablet lacks. An entry that is not applied yet may bring it.
var unknown = &source{verbs: verbs{true, true}}

// tally is the count for one entry.
type tally struct {
	subscriptions Subscriptions
	receivers     statemachine.Receivers
	counted       map[uint64]bool
	keysFor       command.Counted // see statemachine.ReceiversKey
	budget        int             // of the present script
	incomplete    bool            // a key, an argument or a literal may be left out
}

// OnDemand returns a function that counts the receivers for one batch of the coordinator. All its passes get the same numbers.
func (c *Counter) OnDemand() func(channel []byte, shard bool) int64 {
	t := tally{subscriptions: c.Subscriptions, keysFor: command.GivenCounted, budget: entryWork}
	return func(channel []byte, shard bool) int64 {
		if t.subscriptions != nil {
			t.count(channel, shard)
		}
		return int64(t.receivers[statemachine.ReceiversKey(channel, shard, t.keysFor)])
	}
}

// Count returns the receivers for the scripts among some commands, and which of their channels it has counted, for an entry of a format.
func (c *Counter) Count(f format.Number, commands []request.Command, programs Programs) (statemachine.Receivers, command.Counted) {
	if c.Subscriptions == nil || !hasScripts(commands) || !c.Subscriptions.HasSubscribers() {
		return nil, command.AllCounted
	}
	t, left := tally{subscriptions: c.Subscriptions}, entryWork
	if f.Has(format.CountedMessages) {
		t.keysFor = command.GivenCounted
	}
	for i := range commands {
		commands[i].Each(func(s *eval.Spec, _ uint8, args [][]byte) {
			switch {
			case left <= 0:
			case s == loadScript && len(args) > 1:
				c.learn(script.DigestOf(args[1]), func() []byte { return args[1] })
			case s.IsScript() && s.IsWrite() && len(args) >= s.First && !isSilent(s, args):
				t.budget = scriptWork
				text := c.sourceOf(s, args[1], programs)
				t.addScript(text, s, args)
				t.incomplete = t.incomplete || t.budget <= 0 || text == unknown
				left -= scriptWork - t.budget
			}
		})
	}
	if f.Has(format.CountedMessages) && (t.incomplete || left <= 0) {
		return t.receivers, command.SomeCounted
	}
	return t.receivers, t.keysFor
}

var loadScript = command.Find([]byte("_loadscript"))

func hasScripts(commands []request.Command) bool {
	for i := range commands {
		if commands[i].Spec == loadScript || commands[i].MayPublish() {
			return true
		}
	}
	return false
}

// isSilent reports whether the word PUBLISH is neither in the text nor among the arguments of an EVAL. That saves the digest of the text.
func isSilent(s *eval.Spec, args [][]byte) bool {
	return s.Public().Name == "eval" && (verbs{}).with(args[s.First:]) == (verbs{}) && !mentionsPublish(args[1])
}

// mentionsPublish reports whether a text contains the word in any case. It searches for the b, which is rare in Lua.
func mentionsPublish(text []byte) bool {
	const word, b = "publish", 2
	for _, letter := range []byte("bB") {
		for rest := text; len(rest) >= len(word); {
			i := bytes.IndexByte(rest[b:], letter)
			if i < 0 {
				break
			}
			if eval.EqualFold(rest[i:min(i+len(word), len(rest))], word) {
				return true
			}
			rest = rest[i+1:]
		}
	}
	return false
}

// addScript counts the channels of one call.
func (t *tally) addScript(text *source, s *eval.Spec, args [][]byte) {
	calls := text.with(args[s.First:])
	if calls == (verbs{}) {
		return
	}
	keys := s.Keys(args)
	for _, names := range [...][][]byte{keys, text.literals, args[s.First+len(keys):]} {
		for i := 0; i < len(names) && t.budget > 0; i++ {
			if calls.plain {
				t.add(names[i], false)
			}
			if calls.shard {
				t.add(names[i], true)
			}
		}
	}
}

func (t *tally) add(channel []byte, shard bool) {
	t.budget--
	if len(channel) <= maxName {
		t.count(channel, shard)
	}
}

func (t *tally) count(channel []byte, shard bool) {
	kind, hash := pubsub.Channel, statemachine.ReceiversKey(channel, shard, t.keysFor)
	if shard {
		kind = pubsub.Shard
	}
	if t.counted[hash] {
		t.budget -= len(channel)
		return
	}
	if t.counted == nil {
		t.counted, t.receivers = map[uint64]bool{}, statemachine.Receivers{}
	}
	t.counted[hash] = true
	t.budget -= nameWork
	if n := t.subscriptions.Receivers(kind, channel, eval.MatchChannel, &t.budget); n > 0 {
		t.receivers[hash] = uint32(n)
	}
}

// sourceOf returns the source of a command whose first argument is a text, a SHA1 or the name of a function.
func (c *Counter) sourceOf(s *eval.Spec, first []byte, programs Programs) *source {
	switch s.Public().Name {
	case "eval":
		return c.learn(script.DigestOf(first), func() []byte { return first })
	case "evalsha":
		d, _ := script.ParseDigest(first) // no tablet has a script for a malformed one
		return c.learn(d, func() (text []byte) {
			programs(func(v eval.View) { text, _ = v.Script(d) }) // it does not matter how long the tablet keeps it
			return text
		})
	}
	library := unknown
	programs(func(v eval.View) {
		if f, found := command.FindFunction(v, first); found {
			library = c.learn(f.Digest, func() []byte { return f.Text(v) })
		}
	})
	return library
}

// learn returns the source with a digest. It calls read only the first time.
func (c *Counter) learn(d script.Digest, read func() []byte) *source {
	if s := c.known[d]; s != nil {
		return s
	}
	text := read()
	if text == nil || len(text) > script.MaxText {
		return unknown
	}
	if c.known == nil || c.bytes > maxKnown {
		c.known, c.bytes = map[script.Digest]*source{}, 0
	}
	s, seen := new(source), map[string]bool{}
	lua.Literals(string(text), func(literal string) {
		s.note([]byte(literal))
		if len(literal) <= maxName && len(s.literals) < maxLiterals && !seen[literal] {
			s.literals, seen[literal] = append(s.literals, []byte(literal)), true
			c.bytes += len(literal) + itemBytes
		}
	})
	c.known[d] = s
	c.bytes += itemBytes
	return s
}

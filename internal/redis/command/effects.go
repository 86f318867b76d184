package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// AppendEffect appends the words of View.Emit as they precede a reply: as a push message of RESP3.
func AppendEffect(out []byte, words ...[]byte) []byte {
	out = append(out, '>', '0'+byte(len(words)), '\r', '\n')
	for _, w := range words {
		out = resp.AppendBulk(out, w)
	}
	return out
}

// CutEffect returns the words of the first effect before a reply, and the rest. words is nil if there is none.
func CutEffect(reply []byte) (words [][]byte, rest []byte) {
	if len(reply) == 0 || reply[0] != '>' {
		return nil, reply
	}
	n, rest := int(reply[1]-'0'), reply[len(">0\r\n"):]
	for range n {
		var w []byte
		var err error
		if w, rest, err = resp.BulkAt(rest); err != nil {
			return nil, nil // no reply of a tablet
		}
		words = append(words, w)
	}
	return words, rest
}

// AfterEffects returns a reply without the effects before it.
func AfterEffects(reply []byte) []byte {
	for words, rest := CutEffect(reply); words != nil; words, rest = CutEffect(reply) {
		reply = rest
	}
	return reply
}

// MessageCommand returns the name of the command of an effect that is a message, or false if the effect is of another kind.
func MessageCommand(words [][]byte) (string, bool) {
	for _, name := range [...]string{"publish", "spublish"} {
		if eval.EqualFold(words[0], name) {
			return name, true
		}
	}
	return "", false
}

// WithoutMessages returns the effects that are no messages.
func WithoutMessages(effects []byte) (others []byte) {
	for words, rest := CutEffect(effects); words != nil; words, rest = CutEffect(effects) {
		if _, isMessage := MessageCommand(words); !isMessage {
			others = append(others, effects[:len(effects)-len(rest)]...)
		}
		effects = rest
	}
	return others
}

// effectWork is the work of an effect, without its bytes.
const effectWork = 2000

// FlushedEffect is the first word of the effect by which the front end learns that a script has flushed or swapped databases. The name of
// the command, the selected database and the arguments follow.
const FlushedEffect = "flushed"

// reportFlush emits a FlushedEffect if a command of a script has changed all keys.
func reportFlush(v eval.View, s *eval.Spec, args [][]byte, reply []byte) {
	if s.Where == eval.Cluster && s.IsWrite() && v.Format().Has(format.ScriptFlushes) && len(reply) > 0 && reply[0] != '-' {
		v.Spend(effectWork)
		v.Emit(append([][]byte{[]byte(FlushedEffect), []byte(s.Name), strconv.AppendInt(nil, int64(v.Selected()), 10)}, args[1:]...)...)
	}
}

// Audience is a View that knows the receivers of some channels.
type Audience interface {
	// Receivers returns the number that the leader has counted for a channel or a shard channel, or 0.
	Receivers(channel []byte, shard bool) int64
	// Counted tells for which channels a 0 is right.
	Counted() Counted
}

// Counted tells which channels of an entry's scripts the leader has counted.
type Counted uint8

// The values are part of the log format.
const (
	// AllCounted: the cluster has no subscribers, or the coordinator counts while it evaluates. It also stands for the formats without
	// format.CountedMessages.
	AllCounted Counted = iota
	// GivenCounted: the channels for which script.Run.IsGiven holds, if it holds for the name of the command too.
	GivenCounted
	// SomeCounted: the leader has stopped early.
	SomeCounted
)

// lacksCount reports whether a script may act on a reply to PUBLISH that the leader has not counted. The coordinator then has to run it.
func (h *scriptHost) lacksCount(c *script.Command) bool {
	a, ok := h.view.(Audience)
	if !ok || c.Dropped || a.Counted() == AllCounted || a.Receivers(c.Args[1], eval.EqualFold(c.Args[0], "spublish")) > 0 {
		return false
	}
	return a.Counted() == SomeCounted || !h.run.IsGiven(c.Args[0]) || !h.run.IsGiven(c.Args[1])
}

// evalPublish publishes a message after its script or transaction is committed. All replicas must agree on the reply, so it is the count in
// the log entry.
func evalPublish(v eval.View, args [][]byte, out []byte) []byte {
	v.Spend(effectWork + 4*len(args[1]) + 4*len(args[2]))
	v.Emit(args...)
	if a, ok := v.(Audience); ok && v.Format().Has(format.CountedReceivers) {
		return resp.AppendInt(out, a.Receivers(args[1], eval.EqualFold(args[0], "spublish")))
	}
	return resp.AppendInt(out, 0)
}

package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// PUBSUB speaks of the subscriptions on all nodes. The session sends the command to the other nodes and combines their
// replies with its own.
//
// A cluster-aware client asks every master and combines the replies itself, so each master tells it only of a part. Channels and
// patterns are divided by the nodes of their subscribers (Topology.Counts), and shard channels by their slots, like keys.

// askAll calls use with the reply to a PUBSUB command of each node that counts for this client. It parses one reply at a time, because a
// parsed one takes many times the memory. problem is the text of an error.
func (c *session) askAll(args [][]byte, use func(reply resp.Value)) (problem string) {
	question := resp.AppendCommand(nil, args...)
	var texts [][]byte
	var t *topology.Topology
	if c.clusterAware && !aboutShards(string(args[1])) {
		t = c.srv.topology(topologyAge)
	}
	if t == nil || t.Counts(t.Nodes[0].ID) {
		texts = append(texts, c.srv.Answer(question))
	}
	for node, text := range c.srv.backend.AskAll(question, 0) {
		if t == nil || t.Counts(node) {
			texts = append(texts, text)
		}
	}
	for _, text := range texts {
		v, _, err := resp.Parse(text)
		if err == nil {
			err = v.Err()
		}
		if err != nil {
			return err.Error()
		}
		use(v)
	}
	return ""
}

func aboutShards(subcommand string) bool { return strings.HasPrefix(subcommand, "shard") }

// ofOtherMaster returns a test for the channels that another master counts for a client.
func ofOtherMaster(c *session, subcommand string) func(channel []byte) bool {
	if !c.clusterAware || !aboutShards(subcommand) {
		return func([]byte) bool { return false }
	}
	t := c.srv.topology(topologyAge)
	return func(channel []byte) bool { return t.Owner(slot.Of(channel)).Node != 0 }
}

// Answer answers the question of another node's AskAll: it returns the reply to a PUBSUB command for this node alone,
// its hot keys, its part of a report, the rows of a cursor, or the answer of its console. It may take as long as AdminTimeout.
func (s *Server) Answer(question []byte) []byte {
	v, _, err := resp.Parse(question)
	if err != nil || len(v.Elems) < 2 {
		return resp.AppendError(nil, "ERR internal error: a node asked a question that this one does not understand")
	}
	args := v.Elems[2:]
	switch string(v.Elems[1].Text) {
	case "channels":
		return s.ownTopics(pubsub.Channel, args)
	case "shardchannels":
		return s.ownTopics(pubsub.Shard, args)
	case "patterns": // for NUMPAT
		return s.ownTopics(pubsub.Pattern, args)
	case "numsub":
		return s.ownClients(pubsub.Channel, args)
	case "shardnumsub":
		return s.ownClients(pubsub.Shard, args)
	case clientsQuestion:
		if len(args) == 1 {
			room, _ := resp.ParseInt(args[0].Text)
			return s.namedClients(room)
		}
	case killQuestion, unblockQuestion:
		if len(args) > 0 {
			return resp.AppendInt(nil, s.answerForClients(string(v.Elems[1].Text), args))
		}
	case hotKeysQuestion:
		return s.ownActivity().append(nil)
	case listenersQuestion:
		return s.topics.listeners.report()
	case reportQuestion:
		if len(args) == 1 {
			return s.reports.Answer(args[0].Text)
		}
	case cursorQuestion:
		if len(args) == 5 {
			return answerCursor(s, args)
		}
	case consoleQuestion:
		if s.cfg.AnswerConsole != nil && len(args) == 1 {
			return s.cfg.AnswerConsole(args[0].Text)
		}
	}
	return resp.AppendError(nil, fmt.Sprintf("ERR internal error: a node asked for '%.32s'", v.Elems[1].Text))
}

// ownTopics returns the names of this node's topics that match a pattern, if there is one.
func (s *Server) ownTopics(k pubsub.Kind, pattern []resp.Value) []byte {
	var names []byte
	found, looked, begun := 0, 0, time.Now()
	problem := ""
	s.topics.names(k, func(name string) bool {
		looked++
		if len(pattern) > 0 && !eval.MatchChannel(pattern[0].Text, []byte(name)) {
			if looked%1024 == 0 && time.Since(begun) > s.cfg.AdminTimeout {
				problem = "ERR comparing all channels with the pattern takes too long"
			}
			return problem == ""
		}
		found++
		names = resp.AppendBulk(names, name)
		if len(names) > keysBound {
			problem = fmt.Sprintf("ERR the names of the channels take more than %d bytes", keysBound)
		}
		return problem == ""
	})
	if problem != "" {
		return resp.AppendError(nil, problem)
	}
	return append(resp.AppendArray(nil, found), names...)
}

// ownClients returns the number of subscribers on this node for each channel.
func (s *Server) ownClients(k pubsub.Kind, names []resp.Value) []byte {
	out := resp.AppendArray(nil, len(names))
	for _, name := range names {
		out = resp.AppendInt(out, int64(s.topics.count(k, name.Text)))
	}
	return out
}

// topicNames returns the handler of PUBSUB CHANNELS or SHARDCHANNELS.
func topicNames(subcommand string) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		if len(args) > 3 {
			return resp.AppendError(out, fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%.128s'. Try PUBSUB HELP.", args[1]))
		}
		if len(args) == 3 && len(args[2]) > eval.MaxPattern {
			return resp.AppendError(out, eval.PatternTooLong(args[2]))
		}
		names, problem := c.allTopics(subcommand, args[2:]...)
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		out = resp.AppendArray(out, len(names))
		for _, name := range slices.Sorted(maps.Keys(names)) {
			out = resp.AppendBulk(out, name)
		}
		return out
	}
}

// allTopics returns the names of the topics on all nodes.
func (c *session) allTopics(subcommand string, pattern ...[]byte) (names map[string]struct{}, problem string) {
	names, elsewhere := map[string]struct{}{}, ofOtherMaster(c, subcommand)
	problem = c.askAll(append([][]byte{[]byte("pubsub"), []byte(subcommand)}, pattern...), func(r resp.Value) {
		for _, name := range r.Elems {
			if !elsewhere(name.Text) {
				names[string(name.Text)] = struct{}{}
			}
		}
	})
	return names, problem
}

// maxCountedChannels bounds the channels of one PUBSUB NUMSUB or SHARDNUMSUB, because every node parses all their names.
const maxCountedChannels = 1 << 16

// countClients returns the handler of PUBSUB NUMSUB or SHARDNUMSUB.
func countClients(subcommand string) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		names := args[2:]
		if len(names) == 0 {
			return resp.AppendArray(out, 0)
		}
		if len(names) > maxCountedChannels {
			return resp.AppendError(out, fmt.Sprintf("ERR at most %d channels are counted at a time", maxCountedChannels))
		}
		counts := make([]int64, len(names))
		problem := c.askAll(append([][]byte{[]byte("pubsub"), []byte(subcommand)}, names...), func(r resp.Value) {
			for i, n := range r.Elems[:min(len(r.Elems), len(counts))] {
				more, _ := n.Int() // other nodes send numbers
				counts[i] += more
			}
		})
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		out = resp.AppendArray(out, 2*len(names))
		elsewhere := ofOtherMaster(c, subcommand)
		for i, name := range names {
			if elsewhere(name) {
				counts[i] = 0
			}
			out = resp.AppendInt(resp.AppendBulk(out, name), counts[i])
		}
		return out
	}
}

// countPatterns implements PUBSUB NUMPAT.
func (c *session) countPatterns(_ [][]byte, out []byte) []byte {
	names, problem := c.allTopics("patterns")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendInt(out, int64(len(names)))
}

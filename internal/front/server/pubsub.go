package server

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/hot"
)

// PUBSUB speaks of the subscriptions on all nodes. The session sends the command to the other nodes and combines their
// replies with its own.

// askAll returns the replies of all nodes to a PUBSUB command.
func (c *session) askAll(args [][]byte) (replies []resp.Value, problem string) {
	own := c.srv.Answer(resp.AppendCommand(nil, args...))
	for _, text := range append(c.srv.backend.AskAll(resp.AppendCommand(nil, args...)), own) {
		v, _, err := resp.Parse(text)
		if err == nil {
			err = v.Err()
		}
		if err != nil {
			return nil, err.Error()
		}
		replies = append(replies, v)
	}
	return replies, ""
}

// Answer answers the question of another node's AskAll: it returns the reply to a PUBSUB command for this node alone,
// its hot keys, or the answer of its console. It may take as long as AdminTimeout.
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
	case hotKeysQuestion:
		return hot.AppendReport(nil, s.hot.Metrics().Hottest)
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
		if len(pattern) > 0 && !command.MatchChannel(pattern[0].Text, []byte(name)) {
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
		if len(args) == 3 && len(args[2]) > command.MaxPattern {
			return resp.AppendError(out, command.PatternTooLong(args[2]))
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
	replies, problem := c.askAll(append([][]byte{[]byte("pubsub"), []byte(subcommand)}, pattern...))
	names = map[string]struct{}{}
	for _, r := range replies {
		for _, name := range r.Elems {
			names[string(name.Text)] = struct{}{}
		}
	}
	return names, problem
}

// countClients returns the handler of PUBSUB NUMSUB or SHARDNUMSUB.
func countClients(subcommand string) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		names := args[2:]
		if len(names) == 0 {
			return resp.AppendArray(out, 0)
		}
		replies, problem := c.askAll(append([][]byte{[]byte("pubsub"), []byte(subcommand)}, names...))
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		counts := make([]int64, len(names))
		for _, r := range replies {
			for i, n := range r.Elems[:min(len(r.Elems), len(counts))] {
				more, _ := n.Int() // other nodes send numbers
				counts[i] += more
			}
		}
		out = resp.AppendArray(out, 2*len(names))
		for i, name := range names {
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

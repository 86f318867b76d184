package command

import "github.com/quorddb/quord/internal/redis/eval"

// onTopics are the flags of the commands that subscribe and unsubscribe.
const onTopics = eval.PubSub | eval.NoScript | eval.Loading | eval.Stale

var (
	channelsArg = eval.Argument{Name: "channel", Type: "string", Multiple: true}
	shardsArg   = eval.Argument{Name: "shardchannel", Type: "string", Multiple: true}
	patternsArg = eval.Argument{Name: "pattern", Type: "pattern", Multiple: true}
	messageArg  = eval.Argument{Name: "message", Type: "string"}
)

var pubsubCommands = []eval.Spec{
	{
		Name: "subscribe", Summary: "Receives the messages of channels.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -2, Flags: onTopics, Arguments: []eval.Argument{channelsArg},
	},
	{
		Name: "psubscribe", Summary: "Receives the messages of all channels that match patterns.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of patterns.",
		Arity:      -2, Flags: onTopics, Arguments: []eval.Argument{patternsArg},
	},
	{
		Name: "ssubscribe", Summary: "Receives the messages of shard channels.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -2, Flags: onTopics, First: 1, Last: -1, Step: 1, KeyFlags: "not_key", Arguments: []eval.Argument{shardsArg},
	},
	{
		Name: "unsubscribe", Summary: "Ends subscriptions to channels, or to all.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -1, Flags: onTopics, Arguments: []eval.Argument{eval.Optional(channelsArg)},
	},
	{
		Name: "punsubscribe", Summary: "Ends subscriptions to patterns, or to all.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of patterns.",
		Arity:      -1, Flags: onTopics, Arguments: []eval.Argument{eval.Optional(patternsArg)},
	},
	{
		Name: "sunsubscribe", Summary: "Ends subscriptions to shard channels, or to all.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -1, Flags: onTopics, First: 1, Last: -1, Step: 1, KeyFlags: "not_key", Arguments: []eval.Argument{eval.Optional(shardsArg)},
	},
	{
		Name: "publish", Summary: "Sends a message to the subscribers of a channel on all nodes, and returns their number.",
		Since: "2.0.0", Complexity: "O(N+M) where N is the number of subscribers, and M that of patterns with the channel's prefix.",
		Arity: 3, Flags: eval.PubSub | eval.Loading | eval.Stale | eval.Fast, Inside: evalPublish,
		Arguments: []eval.Argument{{Name: "channel", Type: "string"}, messageArg},
	},
	{
		Name: "spublish", Summary: "Sends a message to the subscribers of a shard channel on all nodes, and returns their number.",
		Since: "7.0.0", Complexity: "O(N) where N is the number of subscribers.",
		Arity: 3, Flags: eval.PubSub | eval.Loading | eval.Stale | eval.Fast, Inside: evalPublish, First: 1, Last: 1, Step: 1, KeyFlags: "not_key",
		Arguments: []eval.Argument{{Name: "shardchannel", Type: "string"}, messageArg},
	},
	{
		Name: "pubsub", Summary: "Commands about the subscriptions of all clients of the cluster.", Since: "2.8.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			pubsubView("channels", "Lists the channels with subscribers, or those that match a pattern.", "2.8.0", -2, eval.Optional(eval.PatternArg)),
			pubsubView("numsub", "Returns the number of subscribers of channels, without those of patterns.", "2.8.0", -2, eval.Optional(channelsArg)),
			pubsubView("numpat", "Returns the number of different patterns with subscribers.", "2.8.0", 2),
			pubsubView("shardchannels", "Lists the shard channels with subscribers, or those that match a pattern.", "7.0.0", -2, eval.Optional(eval.PatternArg)),
			pubsubView("shardnumsub", "Returns the number of subscribers of shard channels.", "7.0.0", -2, eval.Optional(shardsArg)),
			eval.HelpFor("6.2.0"),
		},
	},
}

// pubsubView returns a PUBSUB subcommand.
func pubsubView(name, summary, since string, arity int, arguments ...eval.Argument) *eval.Spec {
	complexity := "O(N) where N is the number of channels."
	if name == "numpat" {
		complexity = eval.Constant
	}
	return &eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity,
		Arity: arity, Flags: eval.PubSub | eval.Loading | eval.Stale, Arguments: arguments,
	}
}

package command

// onTopics are the flags of the commands that subscribe and unsubscribe.
const onTopics = PubSub | NoScript | Loading | Stale

var (
	channelsArg = Argument{Name: "channel", Type: "string", Multiple: true}
	shardsArg   = Argument{Name: "shardchannel", Type: "string", Multiple: true}
	patternsArg = Argument{Name: "pattern", Type: "pattern", Multiple: true}
	messageArg  = Argument{Name: "message", Type: "string"}
)

var pubsubCommands = []Spec{
	{
		Name: "subscribe", Summary: "Receives the messages of channels.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -2, Flags: onTopics, Arguments: []Argument{channelsArg},
	},
	{
		Name: "psubscribe", Summary: "Receives the messages of all channels that match patterns.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of patterns.",
		Arity:      -2, Flags: onTopics, Arguments: []Argument{patternsArg},
	},
	{
		Name: "ssubscribe", Summary: "Receives the messages of shard channels.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -2, Flags: onTopics, First: 1, Last: -1, Step: 1, KeyFlags: "not_key", Arguments: []Argument{shardsArg},
	},
	{
		Name: "unsubscribe", Summary: "Ends subscriptions to channels, or to all.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -1, Flags: onTopics, Arguments: []Argument{optional(channelsArg)},
	},
	{
		Name: "punsubscribe", Summary: "Ends subscriptions to patterns, or to all.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of patterns.",
		Arity:      -1, Flags: onTopics, Arguments: []Argument{optional(patternsArg)},
	},
	{
		Name: "sunsubscribe", Summary: "Ends subscriptions to shard channels, or to all.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of channels.",
		Arity:      -1, Flags: onTopics, First: 1, Last: -1, Step: 1, KeyFlags: "not_key", Arguments: []Argument{optional(shardsArg)},
	},
	{
		Name: "publish", Summary: "Sends a message to the subscribers of a channel on all nodes, and returns their number.",
		Since: "2.0.0", Complexity: "O(N+M) where N is the number of subscribers, and M that of patterns with the channel's prefix.",
		Arity: 3, Flags: PubSub | Loading | Stale | Fast, Inside: evalPublish,
		Arguments: []Argument{{Name: "channel", Type: "string"}, messageArg},
	},
	{
		Name: "spublish", Summary: "Sends a message to the subscribers of a shard channel on all nodes, and returns their number.",
		Since: "7.0.0", Complexity: "O(N) where N is the number of subscribers.",
		Arity: 3, Flags: PubSub | Loading | Stale | Fast, Inside: evalPublish, First: 1, Last: 1, Step: 1, KeyFlags: "not_key",
		Arguments: []Argument{{Name: "shardchannel", Type: "string"}, messageArg},
	},
	{
		Name: "pubsub", Summary: "Commands about the subscriptions of all clients of the cluster.", Since: "2.8.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			pubsubView("channels", "Lists the channels with subscribers, or those that match a pattern.", "2.8.0", -2, optional(patternArg)),
			pubsubView("numsub", "Returns the number of subscribers of channels, without those of patterns.", "2.8.0", -2, optional(channelsArg)),
			pubsubView("numpat", "Returns the number of different patterns with subscribers.", "2.8.0", 2),
			pubsubView("shardchannels", "Lists the shard channels with subscribers, or those that match a pattern.", "7.0.0", -2, optional(patternArg)),
			pubsubView("shardnumsub", "Returns the number of subscribers of shard channels.", "7.0.0", -2, optional(shardsArg)),
			helpFor("6.2.0"),
		},
	},
}

// pubsubView returns a PUBSUB subcommand.
func pubsubView(name, summary, since string, arity int, arguments ...Argument) *Spec {
	complexity := "O(N) where N is the number of channels."
	if name == "numpat" {
		complexity = constant
	}
	return &Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity,
		Arity: arity, Flags: PubSub | Loading | Stale, Arguments: arguments,
	}
}

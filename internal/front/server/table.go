package server

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// entry is a command of the table, with its handler and metrics.
type entry struct {
	spec *eval.Spec
	name string
	// handle executes a command of the Session or the Cluster; nil for commands on tablets.
	handle handler
	// barrier makes the command wait for all earlier commands of the pipeline.
	barrier bool
	// staysOnLoop: the handler of a barrier waits only through session.onLoop, or leaves the loop by itself.
	staysOnLoop bool
	// plainReply: the reply needs no conversion for a client in RESP2.
	plainReply bool
	// asksTablets: the handler waits for tablets, and may answer TRYAGAIN or CLUSTERDOWN.
	asksTablets bool
	timing      timing
	usesKeys    bool // see awaitsRestore
	held        bool // see awaitTurn
	// waits: the handler may wait for as long as the client says.
	waits bool
	// publishes: the command publishes a message. forSubscribers: a client in RESP2 may use it while it has subscriptions.
	// confirms: its reply is a push.
	publishes, forSubscribers, confirms bool
	// immediate: MULTI does not queue the command. unqueueable: it is not allowed after MULTI.
	immediate, unqueueable bool

	ok, failed tally
	rejected   atomic.Uint64
}

// handler executes a command and appends its reply. The number of arguments has been checked.
type handler func(c *session, args [][]byte, out []byte) []byte

// handlers maps the full names of the commands that the server itself executes. "x|help" commands need no handler.
var handlers = map[string]handler{
	"ping": (*session).ping, "echo": (*session).echo, "hello": (*session).hello, "auth": (*session).auth,
	"select": (*session).selectDB, "quit": (*session).quitNow, "reset": (*session).reset,

	"client|id": (*session).clientID, "client|setname": (*session).clientSetName,
	"client|getname": (*session).clientGetName, "client|setinfo": (*session).clientSetInfo,
	"client|info": (*session).clientInfo, "client|list": (*session).clientList, "client|kill": (*session).clientKill,
	"client|capa": (*session).clientCapa, "client|reply": (*session).clientReply, "client|no-evict": (*session).clientFlag,
	"client|tracking": (*session).clientTracking, "client|caching": (*session).clientCaching,
	"client|getredir": (*session).clientGetRedir, "client|trackinginfo": (*session).clientTrackingInfo,
	"client|no-touch": (*session).clientFlag, "client|pause": (*session).clientPause,
	"client|unpause": (*session).clientUnpause, "client|unblock": (*session).clientUnblock,

	"multi": (*session).multi, "discard": (*session).discard, "watch": (*session).watch, "unwatch": (*session).unwatch,

	"info": (*session).info, "monitor": (*session).monitor, "time": (*session).time, "wait": (*session).wait, "waitaof": (*session).waitAOF,
	"config|get": (*session).configGet, "config|set": (*session).configSet,
	"config|rewrite": (*session).configRewrite, "config|resetstat": (*session).configResetStat,
	"slowlog|get": (*session).slowlogGet, "slowlog|len": (*session).slowlogLen, "slowlog|reset": (*session).slowlogReset,
	"latency|latest": (*session).latencyLatest, "latency|history": (*session).latencyHistory,
	"latency|graph": (*session).latencyGraph, "latency|reset": (*session).latencyReset,
	"latency|doctor": (*session).latencyDoctor, "latency|histogram": (*session).latencyHistogram,
	"memory|doctor": (*session).memoryDoctor, "memory|malloc-stats": (*session).memoryMallocStats,
	"memory|stats": (*session).memoryStats, "memory|purge": (*session).memoryPurge,
	"script|load": (*session).scriptLoad, "script|exists": (*session).scriptExists, "script|flush": (*session).scriptFlush,
	"script|kill": (*session).scriptKill, "script|debug": (*session).scriptDebug, "script|show": (*session).scriptShow,
	"function|load": (*session).functionWrite, "function|delete": (*session).functionWrite,
	"function|flush": (*session).functionWrite, "function|restore": (*session).functionWrite,
	"function|list": (*session).functionRead, "function|dump": (*session).functionRead, "function|stats": (*session).functionRead,
	"function|kill":   (*session).scriptKill,
	"cluster|keyslot": (*session).clusterKeySlot, "cluster|myid": clusterOnly((*topology.Topology).AppendID),
	"cluster|info": clusterOnly((*topology.Topology).AppendInfo), "cluster|nodes": clusterOnly((*topology.Topology).AppendNodes),
	"cluster|slots": clusterOnly((*topology.Topology).AppendSlots), "cluster|shards": clusterOnly((*topology.Topology).AppendShards),
	"cluster|myshardid": clusterOnly((*topology.Topology).AppendShardID),
	"cluster|replicas":  (*session).clusterReplicas, "cluster|slaves": (*session).clusterReplicas,
	"readonly": (*session).readOnly, "readwrite": (*session).readWrite, "quord.level": (*session).quordLevel,
	"quord.session": (*session).quordSession, "quord.attempt": (*session).quordAttempt, "quord.status": quordStatus,
	"quord.standby": quordStandby, "quord.follow": quordFollow, "quord.slowlog": quordReport, "quord.clients": quordReport, "quord.usage": quordUsage,
	"asking": clusterOnly(acceptMode),

	"role": replicationRole, "lastsave": (*session).lastSave, "save": save, "sync": syncRDB, "replconf": replConf,
	"bgsave": bgSave, "bgrewriteaof": bgRewriteAOF,
	"lolwut": (*session).lolwut, "module|list": moduleList,
	"acl|whoami": whoAmI, "acl|cat": (*session).aclCat, "acl|genpass": (*session).aclGenPass,

	"dbsize": (*session).dbSize, "scan": (*session).scan, "randomkey": (*session).randomKey, "keys": (*session).matchingKeys,
	"flushall": (*session).flushAll, "flushdb": (*session).flushDB, "swapdb": (*session).swapDB,

	"ft.create": createIndex, "ft.alter": changeIndexes, "ft.dropindex": dropIndex,
	"ft.aliasadd": changeIndexes, "ft.aliasupdate": changeIndexes, "ft.aliasdel": changeIndexes,
	"ft._list": describeIndexes(command.AppendIndexNames), "quord.indexes": describeIndexes(command.AppendIndexCommands),
	"ft.search": search, "ft.aggregate": search, "ft.info": search, "ft.tagvals": search,
	"ft.cursor|read": useCursor, "ft.cursor|del": useCursor, "ft.hybrid": search, "ft.aliaslist": listAliases,

	"subscribe": subscribe(channels), "psubscribe": subscribe(patterns), "ssubscribe": subscribe(shardChannels),
	"unsubscribe": unsubscribe(channels), "punsubscribe": unsubscribe(patterns), "sunsubscribe": unsubscribe(shardChannels),
	"pubsub|channels": topicNames("channels"), "pubsub|shardchannels": topicNames("shardchannels"),
	"pubsub|numsub": countClients("numsub"), "pubsub|shardnumsub": countClients("shardnumsub"),
	"pubsub|numpat": (*session).countPatterns,
}

// barriers are the commands of the Session that depend on earlier commands of the pipeline, or whose reply separates
// messages to the client (see outbox).
var barriers = map[string]bool{"info": true, "hello": true, "reset": true, "monitor": true, "quord.session": true, "quord.follow": true, "client|tracking": true, "client|list": true, "client|kill": true, "client|unblock": true, "acl|log": true, "auth": true, "bgsave": true, "bgrewriteaof": true, "sync": true}

// waitForGroups are the commands of the Session that wait for tablets or for the system group. They are barriers, too.
var waitForGroups = map[string]bool{"wait": true, "waitaof": true, "watch": true, "config|set": true, "acl|setuser": true, "acl|deluser": true, "save": true}

// immediate are the commands that MULTI does not queue.
var immediate = map[string]bool{"multi": true, "exec": true, "discard": true, "watch": true, "quit": true, "reset": true}

// newTable returns an entry for every command, and one more for unknown commands.
func newTable() (map[*eval.Spec]*entry, *entry, error) {
	table := map[*eval.Spec]*entry{}
	add := func(parent, spec *eval.Spec) error {
		e := &entry{spec: spec, name: spec.FullName(), timing: timingOf(spec), usesKeys: usesKeys(spec)}
		e.barrier = spec.Where == eval.Cluster || barriers[e.name] || waitForGroups[e.name]
		e.asksTablets = spec.Where == eval.Cluster && !strings.HasPrefix(e.name, "quord.") || waitForGroups[e.name]
		e.staysOnLoop = e.name == "watch" || e.name == "scan" || e.name == "randomkey" || e.name == "wait" || e.name == "waitaof" || e.name == "ft.search"
		e.plainReply = e.name == "scan" || e.name == "keys" || spec.Name == "command" || parent != nil && parent.Name == "command"
		e.waits = e.name == "wait" || e.name == "waitaof" || e.name == "quord.changes" || e.name == "sync"
		e.publishes = e.name == "publish" || e.name == "spublish"
		e.held = isHeld(e)
		e.confirms = spec.Flags&eval.PubSub != 0 && strings.HasSuffix(e.name, "subscribe")
		e.barrier = e.barrier || e.confirms
		noElement := e.confirms || e.name == "monitor" // the reply is no element of an array
		e.immediate, e.unqueueable = immediate[e.name], noElement || spec.Flags&eval.NoMulti != 0
		e.forSubscribers = e.confirms || e.name == "ping" || e.name == "quit" || e.name == "reset"
		if spec.Where != eval.Tablet && len(spec.Subcommands) == 0 {
			e.handle = handlers[e.name]
			switch {
			case e.handle != nil, e.publishes, e.name == "exec": // see session.decide
			case users.Handles(e.name):
				e.handle = aboutUsers
			case operator.Handles(e.name):
				e.handle = operate
			case parent != nil && parent.Name == "command":
				e.handle = describeCommands
			case parent != nil && spec.Name == "help":
				e.handle = helpOn(parent)
			default:
				return fmt.Errorf("server: the command %q has no handler", e.name)
			}
			if spec.Where == eval.Cluster && (spec.IsWrite() || operator.Handles(e.name)) || users.Handles(e.name) {
				e.handle = unlessSuperseded(e.handle)
			}
		} else if spec.Name == "command" {
			e.handle = describeCommands
		}
		table[spec] = e
		return nil
	}
	for _, spec := range command.List() {
		if err := add(nil, spec); err != nil {
			return nil, nil, err
		}
		for _, sub := range spec.Subcommands {
			if err := add(spec, sub); err != nil {
				return nil, nil, err
			}
		}
	}
	return table, &entry{spec: &eval.Spec{Name: "unknown"}, name: "unknown"}, nil
}

func operate(c *session, args [][]byte, out []byte) []byte {
	if len(args) == 1 && is(args[0], "quord.leave") {
		c.shutsDown.Store(true)
		defer c.shutsDown.Store(false)
	}
	if problem := c.checkLoadingRecord(args); problem != "" {
		return resp.AppendError(out, problem)
	}
	recheck := func() string { return c.rights.check(c.srv.table[command.Resolve(args)], args) }
	resume, before := yieldToCut(c, args), len(out)
	out = c.srv.operator.Handle(c.fenced(), c.addr, uint8(c.database.Load()), recheck, args, out)
	resume(out[before:])
	return out
}

func helpOn(spec *eval.Spec) handler {
	return func(_ *session, _ [][]byte, out []byte) []byte { return command.AppendHelp(out, spec) }
}

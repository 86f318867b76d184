package sentinel

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// handler implements a command. It is called with least to most arguments, without the names of the command.
type handler struct {
	least, most int
	run         func(*client, []string)
}

// newCommands returns the commands that the Sentinels of Redis and Valkey accept from clients, by their full names.
func newCommands() map[string]handler {
	all := limits.MaxArgs
	return map[string]handler{
		"ping":  {0, 1, (*client).ping},
		"hello": {0, 6, (*client).hello},
		"auth":  {1, 2, acknowledge},
		"quit":  {0, 0, func(c *client, _ []string) { c.reply(resp.AppendOK(nil)); c.quit = true }},
		"role":  {0, 0, (*client).role},
		"info":  {0, all, (*client).info},

		"client|setname":      {1, 1, (*client).setName},
		"client|getname":      {0, 0, (*client).getName},
		"client|setinfo":      {2, 2, (*client).setInfo},
		"client|id":           {0, 0, func(c *client, _ []string) { c.reply(resp.AppendInt(nil, c.id)) }},
		"client|info":         {0, 0, (*client).describe},
		"client|list":         {0, all, (*client).describe},
		"client|reply":        {1, 1, (*client).setReplies},
		"client|no-evict":     {1, 1, onOrOff},
		"client|no-touch":     {1, 1, onOrOff},
		"client|capa":         {1, all, acknowledge},
		"client|unpause":      {0, 0, acknowledge},
		"client|unblock":      {1, 2, constant(resp.AppendInt(nil, 0))},
		"client|tracking":     {1, all, (*client).setTracking},
		"client|caching":      {1, 1, (*client).caching},
		"client|getredir":     {0, 0, func(c *client, _ []string) { c.reply(resp.AppendInt(nil, c.tracking.redirect())) }},
		"client|trackinginfo": {0, 0, (*client).trackingInfo},
		"client|help":         {0, 0, help("client")},

		"acl|whoami":  {0, 0, constant(resp.AppendBulk(nil, "default"))},
		"acl|users":   {0, 0, constant(appendList(nil, "default"))},
		"acl|list":    {0, 0, constant(appendList(nil, "user default on nopass ~* &* +@all"))},
		"acl|getuser": {1, 1, getUser},
		"acl|log":     {0, 1, aclLog},
		"acl|help":    {0, 0, help("acl")},

		"command":       {0, 0, (*client).commandInfo},
		"command|info":  {0, maxDescribed, (*client).commandInfo},
		"command|docs":  {0, maxDescribed, (*client).commandDocs},
		"command|count": {0, 0, func(c *client, _ []string) { c.reply(resp.AppendInt(nil, int64(len(c.server.specs)))) }},
		"command|list":  {0, 0, (*client).commandList},
		"command|help":  {0, 0, help("command")},

		"subscribe":    {1, maxSubscriptions, func(c *client, args []string) { c.subscribe("subscribe", &c.channels, args) }},
		"psubscribe":   {1, maxSubscriptions, (*client).subscribePatterns},
		"unsubscribe":  {0, maxSubscriptions, func(c *client, args []string) { c.unsubscribe("unsubscribe", &c.channels, args) }},
		"punsubscribe": {0, maxSubscriptions, func(c *client, args []string) { c.unsubscribe("punsubscribe", &c.patterns, args) }},
		"publish":      {2, 2, constant(resp.AppendError(nil, "ERR Only HELLO messages are accepted by Sentinel instances."))},

		"sentinel|get-master-addr-by-name":  {1, 1, (*client).masterAddr},
		"sentinel|get-primary-addr-by-name": {1, 1, (*client).masterAddr},
		"sentinel|masters":                  {0, 0, (*client).masters},
		"sentinel|primaries":                {0, 0, (*client).masters},
		"sentinel|master":                   {1, 1, about(appendMaster)},
		"sentinel|primary":                  {1, 1, about(appendMaster)},
		"sentinel|replicas":                 {1, 1, about(appendReplicas)},
		"sentinel|slaves":                   {1, 1, about(appendReplicas)},
		"sentinel|sentinels":                {1, 1, (*client).sentinels},
		"sentinel|ckquorum":                 {1, 1, about(appendQuorum)},
		"sentinel|is-master-down-by-addr":   {4, 4, (*client).isDown},
		"sentinel|is-primary-down-by-addr":  {4, 4, (*client).isDown},
		"sentinel|pending-scripts":          {0, 0, constant(resp.AppendArray(nil, 0))},
		"sentinel|myid":                     {0, 0, func(c *client, _ []string) { c.reply(resp.AppendBulk(nil, runID(c.server.cfg.Self))) }},
		"sentinel|help":                     {0, 0, help("sentinel")},
	}
}

// groups are the commands with subcommands.
var groups = []string{"sentinel", "client", "acl", "command"}

func acknowledge(c *client, _ []string) { c.reply(resp.AppendOK(nil)) }

// constant returns a handler that always gives the same reply.
func constant(reply []byte) func(*client, []string) {
	return func(c *client, _ []string) { c.reply(reply) }
}

func onOrOff(c *client, args []string) {
	if !strings.EqualFold(args[0], "on") && !strings.EqualFold(args[0], "off") {
		c.fail(errSyntax)
		return
	}
	c.reply(resp.AppendOK(nil))
}

// getUser implements ACL GETUSER. Every client of a Sentinel is the default user.
func getUser(c *client, args []string) {
	if args[0] != "default" {
		c.reply(resp.AppendNull(nil))
		return
	}
	b := appendStrings(resp.AppendSet(appendStrings(resp.AppendMap(nil, 6), "flags"), 2), "on", "nopass", "passwords")
	b = appendStrings(resp.AppendArray(b, 0), "commands", "+@all", "keys", "~*", "channels", "&*", "selectors")
	c.reply(resp.AppendArray(b, 0))
}

// aclLog implements ACL LOG [count | RESET]. A Sentinel refuses no login.
func aclLog(c *client, args []string) {
	if len(args) == 1 && strings.EqualFold(args[0], "reset") {
		c.reply(resp.AppendOK(nil))
		return
	}
	c.reply(resp.AppendArray(nil, 0))
}

func (c *client) execute(words [][]byte) {
	args := make([]string, len(words))
	for i, w := range words {
		args[i] = string(w)
	}
	name, args := strings.ToLower(args[0]), args[1:]
	group := slices.Contains(groups, name)
	if group && len(args) > 0 {
		name, args = name+"|"+strings.ToLower(args[0]), args[1:]
	}
	switch h, known := c.server.commands[name]; {
	case known && len(args) >= h.least && len(args) <= h.most:
		h.run(c, args)
	case known || group && len(words) == 1:
		c.fail("ERR wrong number of arguments for '%s' command", name)
	case strings.HasPrefix(name, "sentinel|") && group:
		c.fail("ERR unknown subcommand '%.128s'. This Sentinel only answers questions: the nodes of Quord choose the master themselves", words[1])
	case group:
		c.fail("ERR unknown subcommand '%.128s'. Try %s HELP.", words[1], strings.ToUpper(string(words[0])))
	default:
		c.fail("ERR unknown command '%.128s'. This is a Sentinel: SENTINEL GET-MASTER-ADDR-BY-NAME %s tells the address for data",
			words[0], c.server.cfg.Names[0])
	}
}

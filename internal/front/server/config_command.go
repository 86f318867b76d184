package server

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/tuning"
)

// configParams returns the values for CONFIG GET: parameters that Redis tools ask for, with values that describe Quord.
func (c *session) configParams() map[string]string {
	cfg, id := &c.srv.cfg, c.srv.backend.Identity()
	all := map[string]string{
		"save": "", "appendonly": "yes", "appendfsync": "always", "databases": strconv.Itoa(record.Databases), "cluster-enabled": "no",
		"io-threads":         "1",
		"proto-max-bulk-len": strconv.Itoa(cfg.MaxValue), "maxclients": strconv.Itoa(cfg.MaxClients),
		"tcp-keepalive": "60", "dir": id.Dir, "availability-zone": id.Zone,
		"client-output-buffer-limit": fmt.Sprintf("normal 0 0 0 slave 0 0 0 pubsub %d 0 0", cfg.MaxPushed),
		"client-query-buffer-limit":  strconv.Itoa(cfg.limits(true).MaxCommand), "loglevel": "notice",
		"lazyfree-lazy-user-flush":  "yes",
		"hash-max-listpack-entries": "512", "tls-port": "0", "replica-read-only": "yes",
		"replicaof": "", "slaveof": "", "aclfile": "", "acl-pubsub-default": "resetchannels", "acllog-max-len": strconv.Itoa(users.MaxLog),
	}
	if cfg.Standalone != nil {
		maps.Copy(all, cfg.Standalone.Settings)
	}
	maps.Copy(all, c.srv.params.Load().values)
	all["requirepass"] = ""
	if !c.srv.users.NoPassword() {
		all["requirepass"] = "(not shown)"
	}
	return all
}

func (c *session) configGet(args [][]byte, out []byte) []byte {
	all := c.configParams()
	var names []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if slices.ContainsFunc(args[2:], func(p []byte) bool { return eval.MatchFold(p, []byte(name)) }) {
			names = append(names, name)
		}
	}
	out = resp.AppendMap(out, len(names))
	for _, name := range names {
		out = appendPair(out, name, all[name])
	}
	return out
}

// maxParameter is the length of the longest value that the registry stores. Of a password, it stores only a hash.
const maxParameter = 1024

// configSet implements CONFIG SET. It changes the parameters of all nodes, or none if one of them is invalid. A parameter
// that cannot be changed may be set to the value that it has, or to one that package tuning accepts.
func (c *session) configSet(args [][]byte, out []byte) []byte {
	if len(args)%2 != 0 {
		return resp.AppendError(out, errSyntax)
	}
	fail := func(name []byte, problem string) []byte {
		return resp.AppendError(out, fmt.Sprintf("ERR CONFIG SET failed (possibly related to argument '%.128s') - %s", name, problem))
	}
	all, given := c.configParams(), map[string]string{}
	scriptLimit, _ := strconv.Atoi(all[command.ScriptTimeLimit]) // Configure has checked it
	for i := 2; i < len(args); i += 2 {
		name, value := strings.ToLower(string(args[i])), string(args[i+1])
		present, known := all[name]
		_, twice := given[name]
		switch {
		case twice:
			return fail(args[i], "duplicate parameter")
		case tuning.Knows(name):
			if why := tuning.Refusal(name, value, scriptLimit); why != "" && (!known || value != present) {
				return fail(args[i], why)
			}
		case !known:
			return resp.AppendError(out, fmt.Sprintf("ERR Unknown option or number of arguments for CONFIG SET - '%.128s'", args[i]))
		case runtimeParameter(name) == nil && value != present:
			return fail(args[i], "can't set immutable config")
		}
		given[name] = value
	}
	changed := map[string]string{}
	for i := 2; i < len(args); i += 2 {
		name := strings.ToLower(string(args[i]))
		p, value := runtimeParameter(name), given[name]
		if p == nil {
			continue
		}
		if name == "requirepass" && value == "" && c.srv.cfg.Password != "" {
			return fail(args[i], users.ErrOwnPassword.Error())
		}
		if len(value) > maxParameter && name != "requirepass" {
			return fail(args[i], fmt.Sprintf("argument must have at most %d bytes", maxParameter))
		}
		problem := p.apply(&parameters{}, value)
		if problem == "" && name == "notify-keyspace-events" {
			problem = c.srv.checkEventClasses(value)
		}
		if problem == "" && name == "maxmemory-policy" {
			problem = c.srv.checkPolicy(value)
		}
		if err := c.srv.backend.Format().Require(format.CommandMemory, "this limit"); err != nil && name == eval.MemoryLimit && value != "0" {
			problem = err.Error()
		}
		if err := c.srv.backend.Format().Require(format.ChosenVersion, "another version"); err != nil && name == command.VersionParameter && value != "" {
			problem = err.Error()
		}
		if problem != "" {
			return fail(args[i], problem)
		}
		if p.encode != nil {
			value = p.encode(value)
		}
		changed[name] = value
	}
	if err := c.rights.takeRequirePass(changed); err != nil {
		return c.srv.operator.AppendFailure(out, err)
	}
	if len(changed) == 0 {
		return resp.AppendOK(out)
	}
	return c.setParameters(changed, out)
}

// configRewrite implements CONFIG REWRITE: the registry has stored all parameters already.
func (c *session) configRewrite(_ [][]byte, out []byte) []byte { return resp.AppendOK(out) }

func (c *session) configResetStat(_ [][]byte, out []byte) []byte {
	c.srv.resetStats()
	return resp.AppendOK(out)
}

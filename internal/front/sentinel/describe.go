package sentinel

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxDescribed bounds the names in COMMAND INFO and COMMAND DOCS, whose reply has some KB for each.
const maxDescribed = 16

// specsOf returns the descriptions of the commands, in the order of their names. Each has only the subcommands of a Sentinel.
func specsOf(commands map[string]handler) (specs []*eval.Spec) {
	for _, full := range slices.Sorted(maps.Keys(commands)) {
		name, _, isSub := strings.Cut(full, "|")
		if find(specs, name) == nil {
			spec := eval.Spec{Name: name, Arity: -2, Group: "sentinel", Since: "2.8.4", Summary: "Asks for the master, its replicas and the Sentinels."}
			if name != "sentinel" {
				spec = *command.Lookup([]byte(name))
				spec.Subcommands = nil
			}
			specs = append(specs, &spec)
		}
		if isSub && name != "sentinel" {
			spec := find(specs, name)
			spec.Subcommands = append(spec.Subcommands, command.Resolve(bytes.Split([]byte(full), []byte("|"))))
		}
	}
	return specs
}

// find returns the description of a command, or nil.
func find(specs []*eval.Spec, name string) *eval.Spec {
	i := slices.IndexFunc(specs, func(s *eval.Spec) bool { return strings.EqualFold(s.Name, name) })
	if i < 0 {
		return nil
	}
	return specs[i]
}

// specsNamed returns the descriptions of some commands, with nil for an unknown one. No names stand for all commands.
func (s *Server) specsNamed(names []string) (specs []*eval.Spec) {
	if len(names) == 0 {
		return slices.Clone(s.specs)
	}
	for _, name := range names {
		specs = append(specs, find(s.specs, name))
	}
	return specs
}

func (c *client) commandInfo(names []string) {
	specs := c.server.specsNamed(names)
	b := resp.AppendArray(nil, len(specs))
	for _, spec := range specs {
		if spec == nil {
			b = resp.AppendNull(b)
		} else {
			b = command.AppendInfo(b, spec)
		}
	}
	c.reply(b)
}

func (c *client) commandDocs(names []string) {
	specs := slices.DeleteFunc(c.server.specsNamed(names), func(s *eval.Spec) bool { return s == nil })
	b := resp.AppendMap(nil, len(specs))
	for _, spec := range specs {
		b = command.AppendDocs(resp.AppendBulk(b, spec.Name), spec)
	}
	c.reply(b)
}

func (c *client) commandList([]string) {
	names := append(slices.Collect(maps.Keys(c.server.commands)), groups...)
	slices.Sort(names)
	c.reply(appendList(nil, slices.Compact(names)...))
}

// help returns the handler that lists the subcommands of a group.
func help(group string) func(*client, []string) {
	return func(c *client, _ []string) {
		lines := []string{strings.ToUpper(group) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"}
		for _, full := range slices.Sorted(maps.Keys(c.server.commands)) {
			if sub, ok := strings.CutPrefix(full, group+"|"); ok {
				lines = append(lines, strings.ToUpper(sub))
			}
		}
		b := resp.AppendArray(nil, len(lines))
		for _, line := range lines {
			b = resp.AppendSimple(b, line)
		}
		c.reply(b)
	}
}

package core

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// While all keys are restored into an empty cluster, each node answers its clients with LOADING. But a node that was out of reach when the
// restore began still passes their writes on, and the restore would overwrite them. So the leaders refuse these writes, too.

// awaitsRestore reports whether a request has a write of a program. Those of the restore have an attempt.
func awaitsRestore(commands []request.Command) bool {
	return slices.ContainsFunc(commands, func(c request.Command) bool {
		s := c.Spec
		return c.Attempt == 0 && s != nil && s.IsWrite() && (s.Flags&eval.Internal == 0 || s.IsScript() || slices.Contains(forClients, s.Name))
	})
}

// forClients lists the internal commands that stand for writes of clients, apart from scripts. The others are the nodes' own work.
var forClients = []string{"_exec", "_clear", "_clearall", "_swap", "_function", "_setlibraries"}

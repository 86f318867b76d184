package server

import (
	"cmp"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/definitions"
)

// changeIndexes executes a command that changes the index definitions, atomically in all tablets.
func changeIndexes(c *session, args [][]byte, out []byte) []byte {
	if !c.rights.now().All() {
		indexes, err := allkeys.Indexes(c.srv.newHost())
		if err == nil {
			err = checkChange(c, indexes, args)
		}
		if err != nil {
			return appendSearchError(c, args, err, out)
		}
	}
	reply, err := definitions.ChangeIndexes(c.besideLoop(), ownArgs(args))
	return c.appendResult(out, reply, err)
}

// createIndex implements FT.CREATE.
func createIndex(c *session, args [][]byte, out []byte) []byte {
	reply, err := definitions.CreateIndex(c.besideLoop(), ownArgs(args))
	return c.appendResult(out, reply, err)
}

// describeIndexes returns the handler of a command that describes the definitions.
func describeIndexes(reply func(out []byte, c *catalog.Catalog) []byte) handler {
	return func(c *session, _ [][]byte, out []byte) []byte {
		indexes, err := allkeys.Indexes(c.srv.newHost())
		if err != nil {
			return resp.AppendError(out, err.Error())
		}
		return reply(out, indexes)
	}
}

// listAliases implements FT.ALIASLIST.
func listAliases(c *session, args [][]byte, out []byte) []byte {
	indexes, err := allkeys.Indexes(c.srv.newHost())
	if err == nil {
		err = checkChange(c, indexes, args)
	}
	if err != nil {
		return appendSearchError(c, args, err, out)
	}
	return command.AppendAliases(out, indexes, string(args[1]))
}

// dropIndex implements FT.DROPINDEX index [DD].
func dropIndex(c *session, args [][]byte, out []byte) []byte {
	if !command.DropsDocuments(command.Lookup(args[0]), args) {
		return changeIndexes(c, args, out)
	}
	if c.transaction.executing && c.srv.holds(c.srv.pause.Load(), command.Lookup(args[0]), args) && !c.waitForPause(command.Lookup(args[0]), args) {
		return resp.AppendError(out, c.giveUp()) // EXEC waits for a pause only if it sends a write to the tablets
	}
	reply, err := definitions.DropWithDocuments(c.besideLoop(), ownArgs(args), func(x *schema.Index) error {
		return cmp.Or(checkPrefixes(c, args, x, acl.Read), checkPrefixes(c, args, x, acl.Write))
	})
	if err != nil {
		return appendSearchError(c, args, err, out)
	}
	return append(out, reply...)
}

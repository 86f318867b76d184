package server

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// changeIndexes executes a command that changes the index definitions, atomically in all tablets.
func changeIndexes(c *session, args [][]byte, out []byte) []byte {
	if !c.rights.now().All() {
		indexes, err := readIndexes(c.srv)
		if err == nil {
			err = checkChange(c, indexes, args)
		}
		if err != nil {
			return appendSearchError(c, args, err, out)
		}
	}
	return proposeChange(c, args, out)
}

// proposeChange is changeIndexes without a check of the user's rights.
func proposeChange(c *session, args [][]byte, out []byte) []byte {
	cmd := c.command(append([][]byte{[]byte("_index")}, ownArgs(args)...)...)
	cmd.Attempt = c.pipeline.Attempt
	return appendAnswer(out, c.srv.fanout.ChangeTogether(cmd))
}

// createIndex implements FT.CREATE. It first checks with a read whether the index exists, because a change locks all tablets, and LangGraph
// sends FT.CREATE for three indexes before each of its writes.
func createIndex(c *session, args [][]byte, out []byte) []byte {
	if c.database.Load() == 0 {
		indexes, err := readIndexes(c.srv)
		if err == nil && indexes.Resolve(string(args[1])) != nil {
			err = catalog.ErrExists
		}
		if err != nil {
			return resp.AppendError(out, err.Error())
		}
	}
	return proposeChange(c, args, out)
}

// readIndexes returns the index definitions of tablet 0, which are authoritative.
func readIndexes(s *Server) (*catalog.Catalog, error) {
	reply, problem := fanout.Answer(s.askSlot(0, request.NewCommand([]byte("_indexes"))))
	if problem != "" {
		return nil, errors.New(problem)
	}
	encoded, _, _ := resp.BulkAt(reply) // Decode refuses nil
	indexes, err := catalog.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	return indexes, nil
}

// describeIndexes returns the handler of a command that describes the definitions.
func describeIndexes(reply func(out []byte, c *catalog.Catalog) []byte) handler {
	return func(c *session, _ [][]byte, out []byte) []byte {
		indexes, err := readIndexes(c.srv)
		if err != nil {
			return resp.AppendError(out, err.Error())
		}
		return reply(out, indexes)
	}
}

// dropIndex implements FT.DROPINDEX index [DD]. It drops the definition last, so a client can repeat the command after a failure.
func dropIndex(c *session, args [][]byte, out []byte) []byte {
	if !command.DropsDocuments(command.Lookup(args[0]), args) {
		return changeIndexes(c, args, out)
	}
	if c.transaction.executing && c.srv.holds(c.srv.pause.Load(), command.Lookup(args[0]), args) && !c.waitForPause(command.Lookup(args[0]), args) {
		return resp.AppendError(out, c.giveUp()) // EXEC waits for a pause only if it sends a write to the tablets
	}
	d, err := findIndex(c.srv, string(args[1]))
	var x *schema.Index
	if err == nil {
		x, err = d.Index()
	}
	if err == nil {
		err = checkPrefixes(c, args, x, acl.Write)
	}
	if err != nil {
		return appendSearchError(c, args, err, out)
	}
	deleted, problem := deleteDocuments(c, d, x)
	if problem == "" {
		reply := proposeChange(c, [][]byte{args[0], []byte(x.Name)}, nil)
		if !isError(reply) {
			return append(out, reply...)
		}
		problem = string(reply[1 : len(reply)-2])
	}
	if deleted > 0 {
		problem = fmt.Sprintf("%s %d documents are deleted, and the index may still exist: %s", request.Unknown.Word(), deleted, problem)
	}
	return resp.AppendError(out, problem)
}

func findIndex(s *Server, name string) (*catalog.Definition, error) {
	indexes, err := readIndexes(s)
	if err != nil {
		return nil, err
	}
	d := indexes.Resolve(name)
	if d == nil {
		return nil, catalog.ErrNothingToDrop
	}
	return d, nil
}

// deletedAtOnce is about the number of documents that one command deletes.
const deletedAtOnce = 256

var globEscapes = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// deleteDocuments deletes the keys of database 0 that match the index's prefixes and type. It stops if the definition changes. problem is
// the text of an error.
func deleteDocuments(c *session, d *catalog.Definition, x *schema.Index) (deleted int64, problem string) {
	o := eval.ScanOptions{Count: deletedAtOnce, Type: []byte(record.Hash.String())}
	if x.On == schema.JSON {
		o.Type = []byte(record.JSON.String())
	}
	if pattern := globEscapes.Replace(x.Prefixes[0]) + "*"; len(x.Prefixes) == 1 && len(pattern) <= eval.MaxPattern {
		o.Match = []byte(pattern)
	}
	client := c.besideLoop()
	client.Database, client.Shard = 0, nil
	for {
		next, keys, err := allkeys.Scan(client, o)
		if err != nil {
			return deleted, err.Error()
		}
		if now, err := findIndex(c.srv, d.Name); err != nil {
			return deleted, err.Error()
		} else if !d.Equal(now) {
			return deleted, "ERR the definition of the index has changed meanwhile"
		}
		n, problem := unlinkDocuments(c, x, keys.Bulks)
		deleted += n
		switch {
		case problem != "" || next == 0:
			return deleted, problem
		case c.abandoned():
			return deleted, c.giveUp()
		}
		o.Cursor = next
	}
}

// unlinkDocuments deletes the keys in bulks that have a prefix of the index. It goes through the coordinator, because the keys may be
// moving.
func unlinkDocuments(c *session, x *schema.Index, bulks []byte) (deleted int64, problem string) {
	args := [][]byte{[]byte("unlink")}
	for len(bulks) > 0 {
		var key []byte
		if key, bulks, _ = resp.BulkAt(bulks); x.Holds(key) { // a tablet has encoded them, so they are well-formed
			args = append(args, key)
		}
	}
	if len(args) == 1 {
		return 0, ""
	}
	cmd := request.NewCommand(args...)
	cmd.Attempt = c.pipeline.Attempt
	reply, problem := fanout.Answer(c.srv.fanout.AskOne(func(slots *slot.Map) *request.Request { return fanout.Coordinated(slots, cmd) }))
	deleted, _, _ = resp.IntAt(reply) // 0 after an error
	return deleted, problem
}

package definitions

import (
	"fmt"
	"strings"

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

// ChangeIndexes executes a command that changes the index definitions, atomically in all tablets, and returns its reply.
func ChangeIndexes(c *fanout.Client, args [][]byte) ([]byte, error) {
	cmd := c.Command(command.ChangeIndexes(args))
	cmd.Attempt = c.Attempt
	return fanout.ChangeTogether(c.Host, cmd)
}

// CreateIndex executes FT.CREATE. It first checks with a read whether the index exists, because a change locks all tablets, and LangGraph
// sends FT.CREATE for three indexes before each of its writes.
func CreateIndex(c *fanout.Client, args [][]byte) ([]byte, error) {
	if c.Database == 0 {
		indexes, err := allkeys.Indexes(c.Host)
		if err != nil {
			return nil, err
		}
		if indexes.Resolve(string(args[1])) != nil {
			return nil, catalog.ErrExists
		}
	}
	return ChangeIndexes(c, args)
}

// DropWithDocuments executes FT.DROPINDEX index DD, unless allow returns an error for the index. It drops the definition last, so a client
// can repeat the command after a failure.
func DropWithDocuments(c *fanout.Client, args [][]byte, allow func(*schema.Index) error) (reply []byte, err error) {
	d, err := findIndex(c.Host, string(args[1]))
	if err != nil {
		return nil, err
	}
	x, err := d.Index()
	if err == nil {
		err = allow(x)
	}
	if err != nil {
		return nil, err
	}
	deleted, err := deleteDocuments(*c, d, x)
	if err == nil {
		reply, err = ChangeIndexes(c, [][]byte{args[0], []byte(x.Name)})
	}
	if err != nil && deleted > 0 {
		err = fmt.Errorf("%s %d documents are deleted, and the index may still exist: %w", request.Unknown.Word(), deleted, err)
	}
	return reply, err
}

func findIndex(h fanout.Host, name string) (*catalog.Definition, error) {
	indexes, err := allkeys.Indexes(h)
	if err != nil {
		return nil, err
	}
	d := indexes.Resolve(name)
	if d == nil {
		return nil, catalog.ErrNothingToDrop
	}
	return d, nil
}

// checkUnchanged returns an error unless an index still has its definition.
func checkUnchanged(h fanout.Host, d *catalog.Definition) error {
	now, err := findIndex(h, d.Name)
	if err == nil && !d.Equal(now) {
		return fanout.Refusal("ERR the definition of the index has changed meanwhile")
	}
	return err
}

// deletedAtOnce is about the number of documents that one command deletes.
const deletedAtOnce = 256

var globEscapes = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// deleteDocuments deletes the keys of database 0 that match the index's prefixes, type and FILTER. It stops if the definition changes.
func deleteDocuments(c fanout.Client, d *catalog.Definition, x *schema.Index) (deleted int64, err error) {
	c.Database, c.Shard = 0, nil
	if x.Filter != nil {
		f := filteredDrop{client: &c, definition: d}
		err = f.run()
		return f.deleted, err
	}
	o := eval.ScanOptions{Count: deletedAtOnce, Type: []byte(record.Hash.String())}
	if x.On == schema.JSON {
		o.Type = []byte(record.JSON.String())
	}
	if pattern := globEscapes.Replace(x.Prefixes[0]) + "*"; len(x.Prefixes) == 1 && len(pattern) <= eval.MaxPattern {
		o.Match = []byte(pattern)
	}
	for {
		next, keys, err := allkeys.Scan(&c, o)
		if err != nil {
			return deleted, err
		}
		if err := checkUnchanged(c.Host, d); err != nil {
			return deleted, err
		}
		n, err := unlinkDocuments(&c, x, keys.Bulks)
		deleted += n
		switch {
		case err != nil || next == 0:
			return deleted, err
		case c.Gone():
			return deleted, fanout.ErrGone
		}
		o.Cursor = next
	}
}

// unlinkDocuments deletes the keys in bulks that have a prefix of the index. It goes through the coordinator, because the keys may be
// moving.
func unlinkDocuments(c *fanout.Client, x *schema.Index, bulks []byte) (deleted int64, err error) {
	args := [][]byte{[]byte("unlink")}
	for len(bulks) > 0 {
		var key []byte
		if key, bulks, _ = resp.BulkAt(bulks); x.Holds(key) { // a tablet has encoded them, so they are well-formed
			args = append(args, key)
		}
	}
	if len(args) == 1 {
		return 0, nil
	}
	cmd := request.NewCommand(args...)
	cmd.Attempt = c.Attempt
	return fanout.Parse(fanout.AskCoordinator(c.Host, cmd), command.ParseInteger)
}

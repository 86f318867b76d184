package definitions

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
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
	first := *c
	first.Database, first.Shard = 0, nil
	documents := drop{client: &first, definition: d}
	if err = documents.run(); err == nil {
		reply, err = ChangeIndexes(c, [][]byte{args[0], []byte(x.Name)})
	}
	if err != nil && documents.deleted > 0 {
		err = fmt.Errorf("%s %d documents are deleted, and the index may still exist: %w", request.Unknown.Word(), documents.deleted, err)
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

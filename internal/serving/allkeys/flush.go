package allkeys

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// FlushAll executes FLUSHALL.
func FlushAll(c *fanout.Client) error { return flush(c, request.NewCommand(command.ClearAll()...)) }

// FlushDatabase executes FLUSHDB.
func FlushDatabase(c *fanout.Client) error { return flush(c, c.Command(command.Clear())) }

func flush(c *fanout.Client, cmd request.Command) error {
	cmd.Attempt = c.Attempt
	if c.Shard == nil && c.Rules().Coordinator { // a cluster client sends the command to every master
		_, err := fanout.ChangeTogether(c.Host, cmd)
		return err
	}
	if err := fanout.ChangeEach(c, c.Tablets(), cmd, "emptied"); err != nil {
		return err
	}
	if cmd.Database != 0 || !c.Format().Has(format.Search) { // the Database of FLUSHALL is 0, too
		return nil
	}
	if err := dropIndexes(c.Host); err != nil {
		return fmt.Errorf("%s the keys are deleted, but perhaps not the indexes: %w", request.Unknown.Word(), err)
	}
	return nil
}

// dropIndexes drops the indexes, if there are any, after database 0 was flushed tablet by tablet.
func dropIndexes(h fanout.Host) error {
	indexes, err := Indexes(h)
	if err == nil && len(indexes.Indexes) > 0 {
		_, err = fanout.ChangeTogether(h, request.NewCommand(command.DropIndexes()...))
	}
	return err
}

// Indexes returns the definitions of the indexes over database 0. It reads those of tablet 0, which are authoritative.
func Indexes(h fanout.Host) (*catalog.Catalog, error) {
	encoded, err := fanout.Parse(fanout.AskSlot(h, 0, request.NewCommand(command.GetIndexes()...)), command.ParseText)
	if err != nil {
		return nil, err
	}
	indexes, err := catalog.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	return indexes, nil
}

// Swap executes SWAPDB.
func Swap(c *fanout.Client, a, b uint8) error {
	if a == b {
		return nil
	}
	cmd := c.Command(command.Swap(a, b))
	cmd.Attempt = c.Attempt
	if c.Rules().Coordinator {
		_, err := fanout.ChangeTogether(c.Host, cmd)
		return err
	}
	return fanout.ChangeEach(c, fanout.Tablets(c.Slots()), cmd, "changed")
}

package core

import "time"

// IndexingNext returns when the indexes of a node need its next tick.
func IndexingNext(c *Core) time.Duration { return c.indexes.Next() }

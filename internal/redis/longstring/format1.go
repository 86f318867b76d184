package longstring

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
)

// This file holds the behaviour of format 1 that later formats have changed. It must stay exactly as it is.

// lacksPieces reports whether every string is one record, however long it is.
func lacksPieces(s collection.Store) bool { return s.Format() == format.One }

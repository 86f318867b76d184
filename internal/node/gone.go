package node

import (
	"errors"

	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// IsGone reports whether an error of Open or Wait says that the node has left its cluster or was removed. Its directory can never
// be used again, so a restart is useless.
func IsGone(err error) bool {
	return errors.Is(err, membership.ErrLeft) || errors.Is(err, membership.ErrRemoved) || errors.Is(err, registry.ErrRemoved)
}

package operator

import (
	"context"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Rotation is a step in the replacement of the cluster's certificate authority.
type Rotation int

// The steps.
const (
	NoRotation     Rotation = iota // changes nothing
	BeginRotation                  // adds a new authority, which does not sign yet
	FinishRotation                 // lets it sign, and drops the old one
	CancelRotation                 // drops the new one
)

// quordCA implements QUORD.CA [ROTATE | FINISH | CANCEL].
func (c call) quordCA(args [][]byte, out []byte) []byte {
	step := NoRotation
	for i, word := range []string{BeginRotation: "rotate", FinishRotation: "finish", CancelRotation: "cancel"} {
		if len(args) == 2 && is(args[1], word) {
			step = Rotation(i)
		}
	}
	if len(args) > 1 && step == NoRotation {
		return resp.AppendError(out, errSyntax+": QUORD.CA [ROTATE | FINISH | CANCEL]")
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (admin.Authorities, error) { return c.cfg.Node.Authorities(ctx, step) })
}

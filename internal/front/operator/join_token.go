package operator

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/redis/resp"
)

// quordToken implements QUORD.TOKEN LIST, QUORD.TOKEN ADD verifier milliseconds nodes, and QUORD.TOKEN REVOKE id. The
// client makes the token and sends only the cluster's part of it, so the token itself never travels.
func (c call) quordToken(args [][]byte, out []byte) []byte {
	switch {
	case len(args) == 2 && is(args[1], "list"):
		return withAdminTimeout(c, out, c.cfg.Node.JoinTokens)
	case len(args) == 5 && is(args[1], "add"):
		v, err := jointoken.ParseVerifier(string(args[2]))
		if err != nil {
			return resp.AppendError(out, "ERR "+err.Error())
		}
		ttl, err1 := strconv.ParseUint(string(args[3]), 10, 43) // a Duration has room for 292 years
		uses, err2 := strconv.ParseUint(string(args[4]), 10, 31)
		if err1 != nil || err2 != nil {
			return resp.AppendError(out, errNotInteger)
		}
		return withAdminTimeout(c, out, func(ctx context.Context) (admin.JoinTokens, error) {
			if err := c.cfg.Node.AddJoinToken(ctx, v, time.Duration(ttl)*time.Millisecond, int(uses)); err != nil {
				return admin.JoinTokens{}, err
			}
			return c.cfg.Node.JoinTokens(ctx)
		})
	case len(args) == 3 && is(args[1], "revoke"):
		return withAdminTimeout(c, out, func(ctx context.Context) (string, error) {
			id, err := c.cfg.Node.RevokeJoinToken(ctx, string(args[2]))
			if err != nil {
				return "", err
			}
			return fmt.Sprintf("join token %s is revoked; nodes that have joined with it stay", id), nil
		})
	}
	return resp.AppendError(out, errSyntax+": QUORD.TOKEN LIST | ADD verifier milliseconds nodes | REVOKE id")
}

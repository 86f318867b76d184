package server

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fencing"
)

// quordStandby implements QUORD.STANDBY [role | ASK json | ANSWER json]. Package standby uses it.
func quordStandby(c *session, args [][]byte, out []byte) []byte {
	if err := c.srv.backend.Format().Require(format.StandbyRole, "a standby that refuses writes"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	switch {
	case len(args) == 1:
		return c.raiseRoles(0, out)
	case len(args) == 2:
		if to, ok := command.ParseRole(args[1]); ok {
			return c.raiseRoles(to, out)
		}
	case len(args) == 3 && is(args[1], "ask"):
		return c.storePromotion(admin.PromotionParameter, args[2], out)
	case len(args) == 3 && is(args[1], "answer"):
		return c.storePromotion(admin.PromotingParameter, args[2], out)
	}
	return resp.AppendError(out, errSyntax+": QUORD.STANDBY [role | ASK json | ANSWER json]")
}

// raiseRoles appends the result of fencing.RaiseRoles.
func (c *session) raiseRoles(to role.Role, out []byte) []byte {
	lowest, highest, err := fencing.RaiseRoles(c.besideLoop(), to)
	if err != nil {
		return resp.AppendError(out, err.Error())
	}
	if to > 0 {
		if err := c.recordAttempt(rand.Uint32(), lowest); err != nil {
			return resp.AppendError(out, fencing.Unfinished(err).Error())
		}
	}
	return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), int64(lowest)), int64(highest))
}

// storePromotion stores an admin.Promotion in a parameter. null clears it.
func (c *session) storePromotion(parameter string, text, out []byte) []byte {
	var message *admin.Promotion
	if err := json.Unmarshal(text, &message); err != nil {
		return resp.AppendError(out, "ERR the message about a promotion is invalid: want a JSON object, or null")
	}
	var value []byte
	if message != nil {
		value, _ = json.Marshal(message) // never fails for this type
	}
	return c.setParameters(map[string]string{parameter: string(value)}, out)
}

// quordFollow implements QUORD.FOLLOW. Every user may send it, because it only takes rights from the connection.
func quordFollow(c *session, _ [][]byte, out []byte) []byte {
	if !c.authenticated {
		return resp.AppendError(out, "NOAUTH Authentication required.")
	}
	c.follows = true
	c.fenceFollower()
	if refusal := c.srv.params.Load().backups.Role.RefusalOfRestore(); refusal != "" {
		return resp.AppendError(out, refusal)
	}
	return resp.AppendOK(out)
}

// fenceFollower lets the tablets refuse the writes of a connection with QUORD.FOLLOW. It runs before each batch, because the connection
// may be older than the format.
func (c *session) fenceFollower() {
	if c.follows && c.pipeline.Attempt == 0 && c.srv.backend.Format().Has(format.StandbyRole) {
		c.joinAttempt(role.Following)
	}
}

// refuseFollower returns the error for a denied QUORD.ATTEMPT. The `quord restore --follow` of earlier releases goes on after NOPERM, and
// sends no QUORD.FOLLOW.
func (c *session) refuseFollower(args [][]byte, denial string) string {
	if len(args) != 3 || !role.IsOfRestore(string(args[2])) {
		return denial
	}
	return cmp.Or(c.srv.params.Load().backups.Role.RefusalOfRestore(), denial)
}

package server

import (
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
		return c.raiseRoles(0, false, out)
	case len(args) == 2:
		if to, ok := command.ParseRole(args[1]); ok {
			return c.raiseRoles(to, true, out)
		}
	case len(args) == 3 && is(args[1], "ask"):
		return c.storePromotion(admin.PromotionParameter, args[2], out)
	case len(args) == 3 && is(args[1], "answer"):
		return c.storePromotion(admin.PromotingParameter, args[2], out)
	}
	return resp.AppendError(out, errSyntax+": QUORD.STANDBY [role | ASK json | ANSWER json]")
}

// raiseRoles appends the result of fencing.RaiseRoles. If it records them, the node's registry is current afterwards.
func (c *session) raiseRoles(to role.Role, records bool, out []byte) []byte {
	lowest, highest, err := fencing.RaiseRoles(c.besideLoop(), to)
	if err != nil {
		return resp.AppendError(out, err.Error())
	}
	if records {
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

package server

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"strconv"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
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

// raiseRoles raises the role of each tablet that has a lower one, within the attempt of the connection. It appends the lowest and the
// highest role that the tablets have then. After an error, any of them may be raised.
func (c *session) raiseRoles(to role.Role, out []byte) []byte {
	client, raise := c.besideLoop(), request.NewCommand([]byte("_role"), strconv.AppendInt(nil, int64(to), 10))
	raise.Attempt = c.pipeline.Attempt
	lowest, highest := int64(role.Max), int64(0)
	var failure error
	fanout.Each(client, fanout.Tablets(client.Slots()), raise, func(ended []*request.Request) bool {
		for _, r := range ended {
			reply, err := fanout.Reply(r)
			var present int64
			if err == nil {
				present, _, err = resp.IntAt(reply)
			}
			lowest, highest, failure = min(lowest, present), max(highest, present), cmp.Or(failure, err)
		}
		return failure == nil
	})
	if failure != nil {
		return resp.AppendError(out, failure.Error())
	}
	if to > 0 {
		if err := c.endSuperseded(client, rand.Uint32()); err != nil {
			return resp.AppendError(out, request.Unknown.Word()+" the tablets have the role, but earlier writes may be under way: "+err.Error())
		}
	}
	return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), lowest), highest)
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

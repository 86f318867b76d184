// Package fencing executes, at the client's node, the commands that make all tablets refuse some writes: the beginning of an attempt
// (QUORD.ATTEMPT), and a change of the role of a standby (QUORD.STANDBY, package role).
//
// Each tablet takes such a change by an entry in its own log. After an error, any of them may have it. A success also waits for the
// batch that the coordinator has under way. The caller then tells the registry.
//
// Concurrency: none. The package is pure.
package fencing

import (
	"cmp"
	"strconv"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// BeginAttempt supersedes the earlier attempts of a job, and returns the new one.
//
// Two attempts that begin at once may reach the tablets in different orders, so that each holds in some. One of them could then promote its
// tablets while the other one still writes. So the attempt of a follower counts only if it still holds in all tablets afterwards.
//
// A client with the mark of a role gets no attempt in a tablet with another role, whatever its job is.
func BeginAttempt(c *fanout.Client, job []byte) (attempt uint32, err error) {
	attempt = 1 + uint32(c.Random()%uint64(role.MaxAttempt))
	begin := request.NewCommand(command.BeginAttempt(job, attempt)...)
	if role.IsMark(c.Attempt) {
		begin.Attempt = c.Attempt
	}
	if err := fanout.ChangeEach(c, fanout.Tablets(c.Slots()), begin, "told"); err != nil { // also from a tablet that has the old format
		return 0, err
	}
	if role.IsOfFollower(string(job)) {
		check := request.NewCommand(command.CheckAttempt()...)
		check.Attempt = attempt
		if err := fanout.ChangeEach(c, fanout.Tablets(c.Slots()), check, "asked"); err != nil {
			return 0, err
		}
	}
	return attempt, endBatch(c)
}

// RaiseRoles raises the role of each tablet that has a lower one, within the attempt of the client. It returns the lowest and the highest
// role that the tablets have then.
func RaiseRoles(c *fanout.Client, to role.Role) (lowest, highest role.Role, err error) {
	raise := request.NewCommand([]byte("_role"), strconv.AppendInt(nil, int64(to), 10))
	raise.Attempt, lowest = c.Attempt, role.Max
	fanout.Each(c, fanout.Tablets(c.Slots()), raise, func(ended []*request.Request) bool {
		for _, r := range ended {
			present, failure := fanout.Parse(r, command.ParseInteger)
			lowest, highest, err = min(lowest, role.Role(present)), max(highest, role.Role(present)), cmp.Or(err, failure)
		}
		return err == nil
	})
	if err != nil || to == 0 {
		return lowest, highest, err
	}
	if err := endBatch(c); err != nil {
		return lowest, highest, Unfinished(err)
	}
	return lowest, highest, nil
}

// Unfinished returns the error of a step that follows the change of the role in all tablets.
func Unfinished(cause error) error {
	return fanout.Refusal(request.Unknown.Word() + " the tablets have the role, but earlier writes may be under way: " + cause.Error())
}

// endBatch waits for the batch that the coordinator has under way. It may have evaluated a write before the tablets refused such writes.
func endBatch(c *fanout.Client) error {
	if !c.Rules().Coordinator {
		return nil
	}
	_, err := fanout.ChangeTogether(c, request.NewCommand(command.CheckAttempt()...))
	return err
}

package fanout

import (
	"cmp"
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// ChangeTogether executes a write without keys on all tablets as one step, and returns its reply. Several tablets need the coordinator.
func ChangeTogether(h Host, cmd request.Command) ([]byte, error) {
	return Reply(AimOne(h, func(slots *slot.Map) *request.Request {
		if slots.Len() == 1 {
			return About(slot.All, true, cmd)
		}
		return Coordinated(slots, cmd)
	}))
}

// ChangeEach executes a write without keys on the given tablets. Each tablet is changed atomically, the keyspace as a whole is not. If a
// tablet fails, ChangeEach continues with the others, but begins no new group of tablets after the client's Patience, because each group
// may take a full request timeout. Without a failure there is no time limit. done says in an error what was done to the other tablets.
func ChangeEach(c *Client, tablets []slot.Range, cmd request.Command, done string) error {
	deadline := c.Now() + c.Patience
	var first error
	changed, uncertain := 0, false
	all := Each(c, tablets, cmd, func(ended []*request.Request) bool {
		for _, r := range ended {
			_, err := Reply(r)
			if err == nil {
				changed++
			}
			first = cmp.Or(first, err)
			uncertain = uncertain || r.Failure != nil && r.Failure.Outcome.Uncertain()
		}
		return first == nil || c.Now() < deadline
	})
	if first == nil || changed == 0 && !uncertain {
		return first
	}
	return Refusal(fmt.Sprintf("%s %d of %d tablets have been %s; the first of the others answered: %v", request.Unknown.Word(), changed, all, done, first))
}

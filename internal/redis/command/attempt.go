package command

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// ErrSuperseded is the reply to a write whose Command.Attempt is not the latest one of its job.
const ErrSuperseded = "SUPERSEDED another attempt of this job has begun; nothing was applied"

// AttemptKeeper is a View that knows the latest attempt of each job.
type AttemptKeeper interface {
	// BeginAttempt supersedes the earlier attempt of a job.
	BeginAttempt(job []byte, attempt uint32)
}

// ParseAttempt parses the number of an attempt.
func ParseAttempt(arg []byte) (attempt uint32, ok bool) {
	n, ok := resp.ParseInt(arg)
	return uint32(n), ok && n > 0 && n <= math.MaxUint32
}

// evalAttempt implements _attempt [job attempt]. Without arguments it does nothing, so its reply only tells whether the command's own
// attempt is superseded.
func evalAttempt(v eval.View, args [][]byte, out []byte) []byte {
	if len(args) == 1 {
		return resp.AppendOK(out)
	}
	keeper, keeps := v.(AttemptKeeper)
	attempt, ok := ParseAttempt(args[len(args)-1])
	if !keeps || !ok || len(args) != 3 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	if roles, knows := v.(RoleKeeper); knows && v.Format().Has(format.StandbyRole) {
		if refusal := roles.RefuseJob(args[1]); refusal != "" {
			return resp.AppendError(out, refusal)
		}
	}
	keeper.BeginAttempt(args[1], attempt)
	return resp.AppendOK(out)
}

package server

import (
	"fmt"

	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/eval"
)

// copies returns the number of replicas that the write of a command has to be on before the client gets its reply, or 0 for a
// majority (request.Request.Copies). The command decides, or the policies of its keys. It returns 0 for reads.
func (c *session) copies(p policy.Policies, database uint8, spec *eval.Spec, args [][]byte) uint8 {
	if spec.CopiesOption > 0 {
		if n := spec.WantedCopies(args); n > 0 {
			return n
		}
	}
	if p == nil || !spec.IsWrite() {
		return 0
	}
	n, keys := 0, false
	spec.EachKey(database, args, func(database uint8, key []byte) bool {
		n, keys = max(n, p.Copies(database, key)), true
		return true
	})
	if !keys && spec.IsScript() { // it can write any key
		n = p.MostCopies()
	}
	return uint8(n)
}

// checkReplicas returns the text of an error if the options R and W of a command name a number of replicas that is impossible, or "".
func (c *session) checkReplicas(spec *eval.Spec, args [][]byte) string {
	all := c.srv.backend.Replicas()
	if spec.AnswersOption > 0 {
		return impossibleAnswers(spec.WantedAnswers(args), all)
	}
	if n := int(spec.WantedCopies(args)); n > 0 && (n <= all/2 || n > all) {
		return fmt.Sprintf("ERR a write cannot wait for %d of %d replicas: want %d to %d", n, all, all/2+1, all)
	}
	return ""
}

func impossibleAnswers(n uint8, all int) string {
	if int(n) > all {
		return fmt.Sprintf("ERR a read cannot ask %d of %d replicas: want 1 to %d", n, all, all)
	}
	return ""
}

package server

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// readLevel returns the level of a command that reads. The most specific choice decides: that of the command, that of the
// connection, then that of the keyspace. A client with a cache or with watched keys reads at the leader: the changes that it is told
// of, and those that make EXEC fail, are the ones after the state of the leader.
func (c *session) readLevel(p policy.Policies, spec *eval.Spec, args [][]byte) request.Level {
	if c.caching != nil || c.transaction.watched.Len() > 0 {
		return request.Level{}
	}
	if spec.AnswersOption > 0 {
		if n := spec.WantedAnswers(args); n > 0 {
			return request.Level{Kind: request.Quorum, Replicas: n}
		}
	}
	if l := c.level.Load(); l != nil {
		return *l
	}
	if p == nil || spec.IsWrite() || spec.IsScript() {
		return request.Level{} // a script may also read keys that it does not declare
	}
	return levelOfKeys(p, uint8(c.database.Load()), spec, args)
}

// levelOfKeys returns the level that the policies give to the keys of a command. If it is not the same for all of them, the leader
// answers.
func levelOfKeys(p policy.Policies, database uint8, spec *eval.Spec, args [][]byte) (level request.Level) {
	first, last, step := spec.KeyRange(args)
	for i := first; i <= last; i += step {
		switch l := p.Level(database, args[i]); {
		case i == first:
			level = l
		case l != level:
			return request.Level{}
		}
	}
	return level
}

// chooseLevel sets the level of a connection, and tells the node if its followers are going to be read.
func chooseLevel(c *session, l *request.Level) {
	c.level.Store(l)
	if s := c.srv; readsOneReplica(c) {
		s.backend.ExpectReplicaReads(func() bool { return slices.ContainsFunc(s.all(), readsOneReplica) })
	}
}

func readsOneReplica(c *session) bool {
	l := c.level.Load()
	return l != nil && (l.Kind == request.Session || l.Kind == request.Stale)
}

// readOnly implements READONLY.
func (c *session) readOnly(_ [][]byte, out []byte) []byte {
	chooseLevel(c, &request.Level{Kind: request.Session})
	return resp.AppendOK(out)
}

// readWrite implements READWRITE.
func (c *session) readWrite(_ [][]byte, out []byte) []byte {
	c.level.Store(nil)
	return resp.AppendOK(out)
}

// quordLevel implements QUORD.LEVEL [level].
func (c *session) quordLevel(args [][]byte, out []byte) []byte {
	if len(args) > 2 {
		return resp.AppendError(out, errSyntax)
	}
	if len(args) == 1 {
		if l := c.level.Load(); l != nil {
			return resp.AppendBulk(out, l.String())
		}
		return resp.AppendBulk(out, operator.DefaultLevel)
	}
	if is(args[1], operator.DefaultLevel) {
		return c.readWrite(args, out)
	}
	l, err := request.ParseLevel(string(args[1]))
	if err != nil {
		return resp.AppendError(out, fmt.Sprintf("ERR %v; or %s, that of the keyspace", err, operator.DefaultLevel))
	}
	if problem := impossibleAnswers(l.Replicas, c.srv.backend.Replicas()); problem != "" {
		return resp.AppendError(out, problem)
	}
	chooseLevel(c, &l)
	return resp.AppendOK(out)
}

// quordSession implements QUORD.SESSION [token]. It is a barrier, so that a token includes the earlier commands of a pipeline, and
// later ones see its state.
func (c *session) quordSession(args [][]byte, out []byte) []byte {
	switch len(args) {
	case 1:
		token, err := c.srv.backend.SessionToken()
		if err != nil {
			return c.srv.operator.AppendFailure(out, err)
		}
		return resp.AppendBulk(out, token)
	case 2:
		if err := c.srv.backend.AdoptSession(args[1]); err != nil {
			return c.srv.operator.AppendFailure(out, err)
		}
		return resp.AppendOK(out)
	}
	return resp.AppendError(out, errSyntax)
}

package server

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/front/cursors"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/gather"
)

// search implements FT.SEARCH, FT.AGGREGATE, FT.HYBRID and FT.INFO. Package gather executes them.
func search(c *session, args [][]byte, out []byte) []byte {
	var giveWay func() error
	if ft.CallBytes(args) > smallQuery {
		share := newQueryShare(c, args)
		if err := share.takeTurn(); err != nil {
			return resp.AppendError(out, err.Error())
		}
		defer share.release()
		giveWay = share.takeTurn
	}
	reserved := int64(0)
	defer func() { c.srv.replies.Give(&c.sending, reserved) }()
	s := gather.Search{
		Known: &c.srv.indexes, Commands: c.srv.cfg.Searches, Args: ownArgs(args), Ticket: c.srv.runID + strconv.FormatInt(c.id, 10), Room: c.srv.mergeBound(),
		Allow: func(x *schema.Index) error { return checkPrefixes(c, args, x, acl.Read) },
		Reserve: func(bytes int) error {
			granted, err := reserveRows(c, int64(bytes))
			reserved += granted
			return err
		},
		GiveWay: giveWay,
	}
	if err := s.Run(&c.host); err != nil {
		return appendSearchError(c, args, err, out)
	}
	if err := s.Allow(s.Call.Index()); err != nil { // the search may have waited for a long time
		return appendSearchError(c, args, err, out)
	}
	rows, idle, inPieces := s.Call.Cursor()
	if !inPieces {
		return s.Result.Append(out, c.proto == 3)
	}
	owner := cursors.Owner{Name: c.rights.name(), Allowed: keepsRights(c, args[0], s.Call.Index())}
	out, err := c.srv.cursors.Open(out, c.proto == 3, owner, s.Result, rows, idle)
	if err != nil {
		return resp.AppendError(out, err.Error())
	}
	return out
}

// smallQuery is the size of a parsed query up to which a search needs no admission. It leaves room for a vector of 30 kB.
const smallQuery = 128 << 10

// queryShare is the memory of a large query. Queries have a budget of their own, so that waiting ones hold up no replies.
type queryShare struct {
	c     *session
	claim budget.Claim
	bytes int64
	held  bool
}

func newQueryShare(c *session, args [][]byte) *queryShare {
	tablets := 1
	if slots := c.srv.backend.Slots(); slots != nil {
		tablets = slots.Len()
	}
	return &queryShare{
		c: c, bytes: int64(gather.Memory(args, tablets)),
		claim: budget.Claim{From: c.sending.From, Gone: c.sending.Gone, Transferred: c.sending.Transferred},
	}
}

// takeTurn reserves the memory, and may wait for it. If the share is held already, the queries that wait get it first.
func (q *queryShare) takeTurn() error {
	q.release()
	queries := q.c.srv.queries
	if q.held = queries.Take(&q.claim, q.bytes); q.held {
		return nil
	}
	q.c.task.Leave()
	if _, q.held = queries.Wait(&q.claim, q.bytes, budget.Wanted{}, q.c.srv.stopping.Done()); !q.held {
		return fmt.Errorf("TRYAGAIN no memory for a query of %d bytes: others take up the %d bytes that there are for large queries", q.bytes, queries.Limit())
	}
	return nil
}

func (q *queryShare) release() {
	if q.held {
		q.c.srv.queries.Give(&q.claim, q.bytes)
		q.held = false
	}
}

// ownArgs copies the arguments of a command. The node may read a failed request after the session has reused its buffer.
func ownArgs(args [][]byte) [][]byte {
	own := make([][]byte, len(args))
	for i, arg := range args {
		own[i] = bytes.Clone(arg)
	}
	return own
}

// reserveRows reserves n bytes of the reply budget for the rows of a search. It may wait for them.
func reserveRows(c *session, n int64) (granted int64, err error) {
	replies := c.srv.replies
	if replies.Take(&c.sending, n) {
		return n, nil
	}
	c.task.Leave()
	granted, ok := replies.Wait(&c.sending, n, budget.Wanted{}, c.srv.stopping.Done())
	if !ok {
		return 0, fmt.Errorf("TRYAGAIN no memory for rows of %d bytes: others take up the %d bytes that there are for replies", n, replies.Limit())
	}
	return granted, nil
}

// isSearch reports whether a command reads or deletes the documents of an index. In a transaction, the session executes it after the commit.
func isSearch(spec *eval.Spec, args [][]byte) bool {
	return spec.Categories&eval.SearchCategory != 0 && spec.Container == nil && (spec.Inside == nil || command.DropsDocuments(spec, args))
}

// searchOrder records whether a transaction has queued a search, or an FT.DROPINDEX with DD. Both run after the commit.
type searchOrder struct{ searches, deletes bool }

// add notes a queued command. It returns the text of an error if the command would visibly overtake an earlier search or DD.
func (o *searchOrder) add(spec *eval.Spec, args [][]byte) (problem string) {
	switch {
	case isSearch(spec, args):
		o.searches, o.deletes = true, o.deletes || spec.IsWrite()
	case o.deletes && (spec.Where == eval.Tablet || spec.Where == eval.Cluster && spec.Inside != nil):
		return "ERR in a transaction, FT.DROPINDEX with DD is executed last, so no command on keys or indexes may follow it"
	case o.searches && spec.IsWrite():
		return "ERR in a transaction, searches are executed after all writes, so no write may follow one"
	}
	return ""
}

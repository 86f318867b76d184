package server

import (
	"bytes"
	"math"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// cursorQuestion asks the other nodes for a cursor that this node lacks. Its arguments are true for READ or false for DEL, the user, the
// id, the count and the RESP version.
const cursorQuestion = "cursor"

// useCursor implements FT.CURSOR READ index id [COUNT n] and FT.CURSOR DEL index id.
func useCursor(c *session, args [][]byte, out []byte) []byte {
	reads, count := eval.EqualFold(args[1], "read"), "0"
	switch {
	case len(args) == 6 && eval.EqualFold(args[4], "count"):
		if n, ok := resp.ParseInt(args[5]); !ok || n < 0 {
			return resp.AppendError(out, "Bad value for COUNT")
		}
		count = string(args[5])
	case len(args) != 4:
		return resp.AppendError(out, errSyntax)
	}
	if _, ok := resp.ParseInt(args[3]); !ok {
		return resp.AppendError(out, "Bad cursor ID")
	}
	question := func(reads bool) []byte {
		return resp.AppendCommand(nil, "quord.status", cursorQuestion, strconv.FormatBool(reads), c.rights.name(), string(args[3]), count, strconv.Itoa(int(c.proto)))
	}
	if reply := c.srv.Answer(question(reads)); !bytes.Equal(reply, noCursor) {
		return append(out, reply...)
	}
	for _, reply := range c.srv.backend.AskAll(question(reads), 0) {
		if len(reply) > 0 && !isError(reply) && !bytes.Equal(reply, noCursor) {
			return append(out, reply...)
		}
	}
	if reads {
		c.srv.backend.AskAll(question(false), time.Second) // the rows may have been lost on the way, so delete the cursor
		return resp.AppendError(out, "Cursor not found, id: "+string(args[3]))
	}
	return resp.AppendError(out, "Cursor does not exist")
}

// noCursor is the answer of a node that lacks the cursor.
var noCursor = resp.AppendNull(nil)

// answerCursor reads or deletes a cursor of this node. words are the arguments of a cursorQuestion.
func answerCursor(s *Server, words []resp.Value) []byte {
	reads, user := string(words[0].Text) == "true", string(words[1].Text)
	id, _ := resp.ParseInt(words[2].Text)
	count, _ := resp.ParseInt(words[3].Text)
	if !reads && s.cursors.Delete(user, uint64(id)) {
		return resp.AppendOK(nil)
	}
	if reads {
		if reply, found := s.cursors.Read(nil, string(words[4].Text) == "3", user, uint64(id), int(min(count, math.MaxInt32))); found {
			return reply
		}
	}
	return noCursor
}

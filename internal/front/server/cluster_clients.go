package server

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Behind one address, programs expect CLIENT LIST to show all clients: BullMQ finds its workers by their names. So from
// format.ClusterClients on, it adds the named clients of the other nodes. The high bits of an id tell its node,
// so CLIENT KILL ID and CLIENT UNBLOCK reach it there. CLIENT KILL USER reaches all nodes.
// Other filters and TRACKING ... REDIRECT stay local.

const (
	// The low countBits of an id count the connections of a node. Ids stay below 2⁵³, so that JavaScript and Lua hold them exactly.
	countBits = 32
	maxNumber = 1<<(53-countBits) - 1

	clientsQuestion, killQuestion, unblockQuestion = "clients", "kill", "unblock"
	// maxForeignIDs bounds the ids of a CLIENT KILL that goes to other nodes, because each of them parses it.
	maxForeignIDs = 1 << 16
	// clientsPatience is how long these commands wait for a node.
	clientsPatience = time.Second
	// The lines of one node take up to maxNodeLines bytes, and those of all other nodes up to maxClusterLines.
	maxNodeLines, maxClusterLines = 4 << 20, 32 << 20
)

// SetMember tells the server the revision of the registry that has admitted its node, and the number of members. No two members have
// the same revision. It does not wait for anything, and any goroutine may call it.
func (s *Server) SetMember(admitted uint64, members int) {
	s.idBase.Store(int64((admitted-1)%maxNumber+1) << countBits)
	s.members.Store(int64(members))
}

// newID returns the id for a new session. s.mu is held.
func (s *Server) newID() int64 {
	var base int64
	if s.backend.Format().Has(format.ClusterClients) {
		base = s.idBase.Load()
	}
	for {
		s.lastCount++
		count := int64(s.lastCount) // it begins again after 2³² connections
		if count != 0 && s.sessions[count] == nil && s.sessions[base|count] == nil {
			return base | count
		}
	}
}

// namedClients answers another node with the lines of the clients that have a name, in up to room bytes.
func (s *Server) namedClients(room int64) []byte {
	var lines []byte
	now, node := s.cfg.Now(), " node="+s.cfg.NodeID+"\n"
	for _, c := range s.all() {
		if c.isUnnamed() {
			continue
		}
		line := s.describeForOthers(c, now) + node
		if int64(len(lines)+len(line)) > min(room, maxNodeLines) {
			break
		}
		lines = append(lines, line...)
	}
	return resp.AppendBulk(nil, lines)
}

func (c *session) isUnnamed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.name == ""
}

// listsOthers reports whether the session's CLIENT LIST shows the named clients of other nodes.
func (c *session) listsOthers() bool {
	s := c.srv
	return s.members.Load() > 1 && !c.clusterAware && !s.params.Load().ownClients && s.backend.Format().Has(format.ClusterClients)
}

// otherClients returns the lines that CLIENT LIST adds for the other nodes, each with its end.
func (c *session) otherClients() (lines []string) {
	s := c.srv
	others := s.members.Load() - 1
	if others < 1 || !c.listsOthers() {
		return nil
	}
	question := resp.AppendCommand(nil, "client", clientsQuestion, strconv.FormatInt(maxClusterLines/others, 10))
	answers := s.backend.AskAll(question, clientsPatience)
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		answer, _, err := resp.Parse(answers[node])
		if err == nil && answers[node][0] == '$' { // a node that is starting has no clients, and another answer
			lines = slices.AppendSeq(lines, strings.Lines(string(answer.Text)))
		}
	}
	return lines
}

// describeForOthers returns a line of CLIENT LIST with the id that other nodes know. A client that connected in an older format has an id
// without the high bits, which another node may have given too.
func (s *Server) describeForOthers(c *session, now time.Time) string {
	_, rest, _ := strings.Cut(c.describe(now), " ")
	return "id=" + strconv.FormatInt(c.id|s.idBase.Load(), 10) + " " + rest
}

// shortID returns an id without its high bits, if these name this node. Otherwise it returns the id.
func (s *Server) shortID(id int64) int64 {
	if base := s.idBase.Load(); id>>countBits == base>>countBits {
		return id - base
	}
	return id
}

// isForeign reports whether an id names another node.
func (s *Server) isForeign(id int64) bool { return s.shortID(id)>>countBits > 0 }

// askForClients passes the arguments of CLIENT KILL or UNBLOCK to the other nodes, and returns the sum of their replies.
func (s *Server) askForClients(question string, args [][]byte) (sum int64) {
	text := resp.AppendCommand(nil, append([][]byte{[]byte("client"), []byte(question)}, args...)...)
	for _, answer := range s.backend.AskAll(text, clientsPatience) {
		if v, _, err := resp.Parse(answer); err == nil && v.Kind == ':' { // an older version does not know the question
			n, _ := v.Int()
			sum += n
		}
	}
	return sum
}

// answerForClients answers askForClients.
func (s *Server) answerForClients(question string, values []resp.Value) (n int64) {
	args := make([][]byte, len(values))
	for i, v := range values {
		args[i] = v.Text
	}
	if question == unblockQuestion {
		return s.unblock(args)
	}
	f := clientFilter{srv: s, badID: errSyntax}
	if f.parse(args) != "" || s.idBase.Load() == 0 {
		return 0
	}
	var candidates []*session
	if len(f.ids) == 0 && f.byUser {
		candidates = s.all()
	} else if len(f.ids) == 0 && f.byAddr {
		candidates = slices.DeleteFunc(s.all(), (*session).isUnnamed)
	}
	for _, id := range f.ids {
		candidates = append(candidates, cmp.Or(s.sessionOf(id), s.sessionOf(s.shortID(id))))
	}
	for _, c := range candidates {
		if c != nil && !c.killed.Load() && f.passes(s.describeForOthers(c, s.cfg.Now())) {
			c.kill()
			n++
		}
	}
	return n
}

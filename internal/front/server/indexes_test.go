package server

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/redis/request"
)

// LangGraph creates its indexes before each write. If that were a change of all tablets, it would hold up all other clients.
func TestCreatingAnExistingIndexWritesNothing(t *testing.T) {
	node := newFakeNode(t, 1)
	c := newTestServer(t, Config{}, node).dial()
	create := strings.Fields("FT.CREATE i SCHEMA n NUMERIC")
	c.want(`"OK"`, create...)
	node.mu.Lock()
	node.fail = func(r *request.Request) *request.Failure {
		if r.Write {
			t.Errorf("the node gets the write %q", r.Commands[0].Args)
		}
		return nil
	}
	node.mu.Unlock()
	c.want("(error) Index already exists", create...)
}

// A user who tries search during an upgrade learns of the step that is left, and the tablets get nothing that an older node lacks.
func TestSearchNamesTheRaise(t *testing.T) {
	node := newFakeNode(t, 1)
	node.format, node.record = format.Search.Since-1, true
	c := newTestServer(t, Config{}, node).dial()
	for _, line := range []string{
		"FT.CREATE i SCHEMA n NUMERIC", "FT.ALTER i SCHEMA ADD t TAG", "FT.DROPINDEX i DD", "FT.ALIASADD a i", "FT.ALIASUPDATE a i", "FT.ALIASDEL a",
		"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.INFO i", "FT._LIST", "FT.CURSOR READ i 1", "FT.CURSOR DEL i 1", "QUORD.INDEXES",
	} {
		alone := c.do(strings.Fields(line)...)
		c.want(`"OK"`, "MULTI")
		c.want(alone, strings.Fields(line)...)
		c.wantPrefix("(error) EXECABORT", "EXEC")
		if !strings.Contains(alone, "needs format 4, and the cluster uses format 3: when all nodes have this version, run `quord set format") {
			t.Errorf("%s: %s", line, alone)
		}
	}
	if modules := c.do("MODULE", "LIST"); strings.Contains(modules, "search") {
		t.Errorf("libraries find the module: %s", modules)
	}
	node.mu.Lock()
	defer node.mu.Unlock()
	if len(node.seen) > 0 {
		t.Errorf("the tablets have executed %s", node.seen)
	}
}

// A user who may not drop an index must not get around that with DD.
func TestDroppingDocumentsNeedsTheRightToRead(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.want(`"OK"`, strings.Fields("FT.CREATE i PREFIX 1 a: SCHEMA n NUMERIC")...)
	c.want(`"OK"`, strings.Fields("ACL SETUSER writer on >secret +@all %W~*")...)
	c.want(`"OK"`, "AUTH", "writer", "secret")
	c.want("(error) NOPERM User writer has no permissions to access the 'a:*' key", "FT.DROPINDEX", "i", "DD")
}

// Large queries must not hold up an ordinary search for a vector, however many tablets there are.
func TestSmallQueriesNeedNoAdmission(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	c, others := s.dial(), &budget.Claim{Transferred: new(atomic.Int64)}
	s.queries.Force(others, s.queries.Limit())
	search := func(vectorBytes int) {
		t.Helper()
		reply := c.do("FT.SEARCH", "none", "*=>[KNN 3 @v $v]", "PARAMS", "2", "v", strings.Repeat("x", vectorBytes))
		if strings.Contains(reply, "no memory") {
			t.Errorf("a vector of %d bytes: %s", vectorBytes, reply)
		}
	}
	search(6144)
	s.queries.Give(others, s.queries.Limit())
	search(smallQuery)
	if used, _ := s.queries.Usage(); used != 0 {
		t.Errorf("%d bytes were never given back", used)
	}
}

package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/serving/pipeline"
)

// The names of the indexes of the articles. Both have the same prefix.
var indexNames = [...]string{hashArticle: "hashes", jsonArticle: "documents"}

// mostAddedFields bounds the fields that FT.ALTER adds to the indexes.
const mostAddedFields = 16

// Searches counts the searches of Searchers.
type Searches struct {
	// Answered have had a result, and Failed have not. Moving counts the results that began while indexed keys moved.
	Answered, Failed, Moving int
}

// Searchers are clients that write articles and search them, each time through any node. Every reply must agree with a naive evaluation of
// the versions that the articles may have had during the search. An operator changes the definitions meanwhile.
type Searchers struct {
	Searches

	w        *World
	think    time.Duration
	articles []*article // all so far
	inUse    []*article
	serial   int
	altered  int
	stopped  bool
	busy     int           // clients that wait for a reply
	settled  time.Duration // a search that begins later must not fail; 0 while there are faults
	// clockBehind reports whether a TTL that begins now may be cut short.
	clockBehind func() bool
}

// Searchers creates the indexes in a settled cluster, and starts at most 15 clients. Each pauses for think between two commands, on average.
func (w *World) Searchers(clients int, think time.Duration) *Searchers {
	s := &Searchers{w: w, think: think, clockBehind: func() bool { return false }}
	for range articlesInUse {
		s.inUse = append(s.inUse, s.newArticle())
	}
	for _, of := range []source{hashArticle, jsonArticle} {
		call := w.Running()[0].ChangeIndexes(definition(indexNames[of], of)...)
		if w.Until(w.replyTimeout(), call.Over); call.Reply() != "+OK\r\n" {
			w.violate("FT.CREATE answers %s", call.Reply())
		}
	}
	for i := range clients {
		s.pause(w.generator("searcher %d", i))
	}
	s.redefine(w.generator("changes of indexes"))
	return s
}

// definition returns the command that creates an index of articles.
func definition(name string, of source) []string {
	on, path := "HASH", ""
	if of == jsonArticle {
		on, path = "JSON", "$."
	}
	return strings.Fields(fmt.Sprintf("FT.CREATE %s ON %s PREFIX 1 %s SCHEMA %[4]scolor AS color TAG %[4]sprice AS price NUMERIC %[4]stext AS text TEXT "+
		"%[4]svector AS vector VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", name, on, articlePrefix, path))
}

// redefine changes the definitions from time to time, in ways that change no result.
func (s *Searchers) redefine(chance *rand.Rand) {
	s.w.after(between(chance, 0, 3*sec), func() {
		if s.stopped {
			return
		}
		args := definition("spare", hashArticle)
		if n := chance.IntN(5); n < 2 {
			args = []string{"FT.DROPINDEX", "spare"}
		} else if n == 2 && s.altered < mostAddedFields {
			s.altered++
			args = []string{"FT.ALTER", indexNames[hashArticle], "SCHEMA", "ADD", fmt.Sprint("added", s.altered), "TAG"}
		}
		if m := s.w.serving(chance); m != nil {
			s.w.logf("%s at %s", strings.Join(args[:2], " "), m.Name())
			m.ChangeIndexes(args...)
		}
		s.redefine(chance)
	})
}

// pause lets a client go on after a while. It mostly writes, and often searches as soon as it has the reply.
func (s *Searchers) pause(chance *rand.Rand) {
	s.w.after(between(chance, 0, 2*s.think), func() {
		m := s.w.serving(chance)
		switch {
		case s.stopped:
		case m == nil:
			s.pause(chance)
		case chance.IntN(8) == 0:
			s.ask(m, drawQuestion(chance), func() { s.pause(chance) })
		default:
			s.busy++
			s.write(m, chance, func(acknowledged bool) {
				s.busy--
				if m := s.w.serving(chance); acknowledged && m != nil && chance.IntN(3) == 0 {
					s.ask(m, drawQuestion(chance), func() { s.pause(chance) })
					return
				}
				s.pause(chance)
			})
		}
	})
}

// ask sends a search, judges its reply, and calls then.
func (s *Searchers) ask(m *Machine, q *question, then func()) {
	s.busy++
	moving := m.proc.core.Slots().Layout().MayMove(0, articlePrefix)
	m.search(searchRoom, func(search *Search) {
		s.busy--
		why := ""
		switch reply := search.Reply; {
		case reply == "" || pipeline.Repeatable([]byte(reply)):
			s.Failed++
			if s.settled > 0 && search.Begun >= s.settled {
				why = "it fails after the cluster has settled: " + reply
			}
		case reply[0] == '-':
			why = reply
		default:
			s.Answered++
			if moving {
				s.Moving++
			}
			why = q.judge(reply, s.sights(q, search.Begun), s.w.now)
		}
		if why != "" {
			s.w.violate("%q at %s, begun at %v: %s", q.args, m.Name(), search.Begun, why)
		}
		then()
	}, q.args)
}

// sights returns the versions of each article that a search ending now may have seen.
func (s *Searchers) sights(q *question, begun time.Duration) []sight {
	moved := slices.ContainsFunc(s.w.Running(), func(m *Machine) bool {
		known := m.proc.core.Slots()
		return known != nil && known.Layout().MovesBegun() > 0
	})
	all := make([]sight, len(s.articles))
	for i, a := range s.articles {
		all[i] = newSight(a, a.during(begun, s.w.now), q, moved)
	}
	return all
}

// Settled makes it a violation if a search fails that begins from now on.
func (s *Searchers) Settled() { s.settled = s.w.now }

// Check stops the clients, and reads each article. Then all kinds of searches must be exact at every node. The cluster has to be settled.
func (s *Searchers) Check() {
	w, chance := s.w, s.w.generator("audit of the articles")
	s.stopped = true
	if s.settled == 0 {
		s.Settled()
	}
	idle := func() bool {
		if !w.Until(4*w.replyTimeout(), func() bool { return s.busy == 0 }) && len(w.violations) == 0 {
			w.violate("clients that search still wait for an answer")
		}
		return len(w.violations) == 0
	}
	if !idle() {
		return
	}
	w.Run(5 * sec) // all TTLs end
	for _, a := range s.articles {
		s.audit(w.serving(chance), a)
	}
	if !idle() {
		return
	}
	w.Run(ms) // the versions that the audits have ended lie before the searches
	for _, m := range w.Running() {
		for kind := range questionKinds {
			s.ask(m, newQuestion(chance, kind, hashArticle), func() {})
			s.ask(m, newQuestion(chance, kind, jsonArticle), func() {})
		}
	}
	idle()
}

// audit reads the serial number of an article, and ends its other versions.
func (s *Searchers) audit(m *Machine, a *article) {
	const read = `local kind = redis.call('type', KEYS[1]).ok
		if kind == 'hash' then return tonumber(redis.call('hget', KEYS[1], 'serial')) end
		if kind == 'ReJSON-RL' then return tonumber(redis.call('json.get', KEYS[1], '.serial')) end
		return 0`
	w, begun := s.w, s.w.now
	s.busy++
	w.sendPipeline(m, [][]string{{"EVAL_RO", read, "1", a.key}}, func(replies []string) {
		s.busy--
		found := false
		for _, i := range slices.Backward(a.during(begun, w.now)) { // an expired field leaves the serial number as it was
			if v := &a.versions[i]; !found && slices.Equal(replies, []string{fmt.Sprintf(":%d\r\n", v.serial)}) {
				found = true
			} else {
				v.until = w.now
			}
		}
		if !found {
			w.violate("%s has none of its versions in the end: %q", a.key, replies)
		}
	})
}

// openSnapshots names a node with a snapshot of its store, or returns "".
func (w *World) openSnapshots() string {
	for _, m := range w.Running() {
		if d, ok := m.dir.disk.(memoryDisk); ok && d.Snapshots() > 0 {
			return m.Name() + " keeps " + plural(d.Snapshots(), "snapshot") + " open"
		}
	}
	return ""
}

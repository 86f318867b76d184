// Package gather executes FT.SEARCH, FT.AGGREGATE, FT.HYBRID, FT.INFO and FT.TAGVALS at the client's node: it asks the leaders of all tablets, and
// merges their partial results (parts). A search returns a complete result or an error.
//
// # An attempt
//
//	hold      only during a move that may affect indexed keys: the coordinator pauses the moves
//	counts    only for scored queries in several tablets: each leader counts the query's words, so that a split changes no score
//	rows      each leader returns its best rows within its share of the memory; a leader that needs more is asked again
//	content   only for many rows in several tablets: the leaders of the returned rows answer again, now with their content
//	rows      only for KNN, if the leaders of a node have left out rows for nearer ones that are gone: once more, each leader by itself
//	release   only after a hold: the coordinator confirms that no key has moved
//
// The answers must cover each slot once, and come from one layout and one catalog (the set of index definitions). Otherwise the search
// begins another attempt. A leader that is still building the index is asked again for as long as its node makes progress.
//
// A node caches the catalog, so a search usually takes one round trip. The cache may be stale, so even an error such as "no such index" is
// returned only after all leaders have confirmed the catalog. If their catalogs keep differing, a recovery has set some tablets back. The
// search then has the coordinator give the newest catalog to all.
//
// Concurrency: A Search waits only through its fanout.Host. Searches may share a Known. The package is pure.
package gather

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/exchange"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/fanout"
)

const (
	// patience is how long a search goes on without progress.
	patience = 10 * time.Second
	// A search calls Host.Leave once the command and the tablets' answers exceed shortSearch bytes.
	shortSearch = 64 << 10
	// firstPause and lastPause bound the pause between two attempts. The first retry has no pause.
	firstPause, lastPause = 2 * time.Millisecond, 100 * time.Millisecond
)

// Known caches the catalog that a node has learned last. The zero value holds the empty catalog.
type Known struct {
	catalog atomic.Pointer[catalog.Catalog]
}

func (k *Known) load() *catalog.Catalog {
	if c := k.catalog.Load(); c != nil {
		return c
	}
	return catalog.Empty
}

// Search is one command of a client.
type Search struct {
	Known *Known
	// Commands is shared with the leaders on this node. It may be nil.
	Commands *ft.Commands
	// Args is the command. Requests may refer to it even after the search has failed.
	Args [][]byte
	// Ticket identifies this search in the cluster.
	Ticket string
	// Room bounds the bytes of all parts together, and separately the bytes of the result.
	Room int
	// Reserve reserves memory for the parts; the caller frees it after the search. Allow checks that the client may read an index. An error
	// from either ends the search.
	Reserve func(bytes int) error
	Allow   func(*schema.Index) error
	// GiveWay, if not nil, lets other searches have this one's Memory first. It is called before a leader that builds the index is asked
	// again. An error ends the search.
	GiveWay func() error

	// Run sets Call and Result, unless it fails.
	Call   *ft.Call
	Result *ft.Result

	host       fanout.Host
	command    *ft.Command // is held so that the leaders find it
	size       int         // of the command and the answers so far, in bytes
	asked      bool
	begun      time.Duration
	progressAt time.Duration
	timeout    time.Duration // the client's TIMEOUT, or 0
	reserved   int
	disputes   disputes
}

// Memory estimates the bytes that a search needs at the client's node besides the answers: its parsed command, and a question for each
// tablet in flight. A question has the command, and the counts of its words.
func Memory(args [][]byte, tablets int) int {
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	return ft.CallBytes(args) + 3*size*min(tablets, inFlight)
}

// again is the error of an attempt that may be retried. Its text is the reason.
type again string

func (a again) Error() string { return string(a) }

// errTimeout has the text of Redis.
const errTimeout = problem("Timeout limit was reached")

// problem is an error with the whole text of an error reply.
type problem string

func (p problem) Error() string { return string(p) }

// wait executes requests at the leaders.
func (s *Search) wait(requests ...*request.Request) error {
	if s.asked && s.host.Gone() {
		return fanout.ErrGone
	}
	s.asked = true
	fanout.AskLeaders(s.host, requests...)
	for _, r := range requests {
		s.count(r.Replies)
	}
	return nil
}

// count adds texts to the size of the search.
func (s *Search) count(texts [][]byte) {
	for _, text := range texts {
		s.size += len(text)
	}
	if s.size > shortSearch {
		s.host.Leave()
	}
}

// Run executes the search, once. The text of its error is the whole error reply.
func (s *Search) Run(h fanout.Host) error {
	s.host, s.begun = h, h.Now()
	s.progressAt = s.begun
	s.count(s.Args)
	for pause := time.Duration(0); ; pause = min(max(2*pause, firstPause), lastPause) {
		var why again
		if err := s.attempt(); !errors.As(err, &why) {
			return err
		}
		if err := s.checkTime(why); err != nil {
			return err
		}
		if err := fanout.Sleep(h, h.Now()+pause); err != nil {
			return err
		}
	}
}

// checkTime returns an error if the search must not ask again.
func (s *Search) checkTime(why again) error {
	switch now := s.host.Now(); {
	case s.timeout > 0 && now >= s.begun+s.timeout:
		return errTimeout
	case now >= s.progressAt+patience:
		return problem(fmt.Sprintf("TRYAGAIN the search has no complete result after %v: %s", (now - s.begun).Round(time.Second), why))
	}
	return nil
}

// attempt tries the search once, with the tablets, the layout and the catalog that the node knows.
func (s *Search) attempt() error {
	a := attempt{Search: s, slots: s.host.Slots(), catalog: s.Known.load()}
	x, refusal := a.prepare()
	if refusal != nil {
		if _, err := a.askAll(exchange.Question{Kind: exchange.Probe}); err != nil {
			return err
		}
		return refusal
	}
	s.timeout = s.Call.Timeout()
	var parts [][]byte
	var err error
	if l := a.slots.Layout(); a.slots.Len() > 1 && slices.ContainsFunc(x.Prefixes, func(p string) bool { return l.MayMove(0, p) }) {
		parts, err = a.collectBetweenMoves(x)
	} else {
		parts, err = a.collect(x)
	}
	if err == nil {
		s.Result, err = s.Call.Merge(parts, s.Room)
	}
	if err == nil {
		s.Result.Took = s.host.Now() - s.begun
	}
	return err
}

// attempt is the state of one attempt.
type attempt struct {
	*Search
	slots   *slot.Map
	catalog *catalog.Catalog
	limit   float64 // the lowest exchange.Answer.Limit in the latest answers of all tablets
}

// prepare finds the index, and parses the command.
func (a *attempt) prepare() (*schema.Index, error) {
	d := a.catalog.Resolve(string(a.Args[1]))
	if d == nil {
		return nil, ft.UnknownIndex(a.Args)
	}
	x, err := d.Index()
	if err == nil {
		err = a.Allow(x)
	}
	if err == nil {
		a.command = a.Commands.Get(d, a.Args)
		a.Call, err = a.command.Parse()
	}
	return x, err
}

// collect returns the parts of all tablets.
func (a *attempt) collect(x *schema.Index) ([][]byte, error) {
	q := exchange.Question{Kind: exchange.Rows, Index: x.Name, Args: a.Args}
	if a.Call.IsInfo() {
		q.Kind = exchange.Info
	}
	if a.slots.Len() > 1 && a.Call.NeedsCounts() {
		counting := q
		counting.Kind = exchange.Counts
		parts, err := a.askAll(counting)
		if err != nil {
			return nil, err
		}
		if q.Counts, err = ft.SumCounts(parts); err != nil {
			return nil, err
		}
	}
	if a.slots.Len() > 1 && a.Call.Pooled() && a.host.Format().Has(format.NearestBounds) {
		pooled := q
		pooled.Pool = a.host.Random()
		parts, err := a.askForRows(pooled)
		if err != nil {
			return nil, err
		}
		if enough, err := a.Call.Suffice(parts, a.limit, a.Room); enough || err != nil {
			return parts, err
		}
	}
	return a.askForRows(q)
}

// askForRows is like askAll, in two steps if that is worth it.
func (a *attempt) askForRows(q exchange.Question) ([][]byte, error) {
	if a.slots.Len() > 1 && a.Call.Paged() && a.host.Format().Has(format.SearchPages) {
		return a.askForPage(q)
	}
	return a.askAll(q)
}

// collectBetweenMoves is like collect, but has the coordinator pause the moves meanwhile. It asks for a retry if a key may have moved.
func (a *attempt) collectBetweenMoves(x *schema.Index) ([][]byte, error) {
	before, err := a.askTablet(0, false, "_holdmoves", a.Ticket, "BEGIN")
	if err != nil {
		return nil, err
	}
	parts, err := a.collect(x)
	after, err2 := a.askTablet(0, false, "_holdmoves", a.Ticket, "END")
	switch {
	case err != nil:
		return nil, err
	case err2 != nil:
		return nil, err2
	case string(before) != string(after):
		return nil, again("keys have moved during each attempt")
	}
	return parts, nil
}

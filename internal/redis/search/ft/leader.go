package ft

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

const (
	errTooMuchWork refusal = "ERR the search takes more than 3 seconds of counted work in one tablet: " +
		"match or return fewer documents, or make the fields to sort and group by SORTABLE"
	errNoShard refusal = "ERR internal error: a search has no shard"
)

// indexWork is the time of indexing a byte of a document, in nanoseconds.
const indexWork = 40

// Counts returns one tablet's word statistics, which scoring needs. v must show the state of s.
func (c *Call) Counts(v eval.Placed, s *shard.View) (counts []byte, err error) {
	if c.query == nil {
		return nil, errDamaged
	}
	err = c.evaluate(v, func(e *evaluation) { counts = appendCounts(nil, e.count(e.searches(s))) })
	return counts, err
}

// Part returns one tablet's part of the result. v must show the state of s. counts is a result of SumCounts, or empty if this is the only
// tablet. s may be nil for FT.INFO, which then reads all documents. content tells which rows need their content.
//
// If the rows need more than room bytes, Part returns only that size. Otherwise needs is 0.
func (c *Call) Part(v eval.Placed, s *shard.View, counts []byte, content Window, room int) (part []byte, needs int, err error) {
	err = c.evaluate(v, func(e *evaluation) {
		switch c.command {
		case infoCommand:
			part = e.info(s).append(nil)
		case tagsCommand:
			part, needs = e.tags(e.searches(s), room)
		case hybridCommand:
			part, needs = e.hybridRows(e.searches(s), counts, room)
		default:
			part, needs = e.rows(e.searches(s), counts, content, room)
		}
	})
	return part, needs, err
}

// evaluation is the work of a leader on one call. It wraps the view of the store, to bound the work and to collect the expiries.
type evaluation struct {
	eval.Placed
	call   *Call
	loader *document.Loader
	// lastWork is the highest sum that the view may count.
	lastWork int
	// dueKey has the latest expiry that the result depends on.
	dueKey []byte
	dueAt  int64
}

// ended is the value of the panic that ends an evaluation with an error.
type ended struct{ error }

// must ends the evaluation unless err is nil. Most errors arise within calls from package shard, which only a panic can leave.
func must(err error) {
	if err != nil {
		panic(ended{err})
	}
}

// evaluate calls fn with a new evaluation, and returns the error that has ended it. The panics of the view pass through.
func (c *Call) evaluate(v eval.Placed, fn func(*evaluation)) (err error) {
	e := &evaluation{Placed: v, call: c, lastWork: v.Spend(0) + maxWork}
	e.loader = document.NewLoader(e, c.index)
	v.SetTouching(false)
	defer func() {
		v.SetTouching(true)
		switch cause := recover().(type) {
		case nil:
		case ended:
			err = cause.error
		default:
			panic(cause)
		}
		if e.dueAt != 0 {
			v.NoteExpired(e.dueKey, e.dueAt)
		}
	}()
	fn(e)
	return nil
}

// Spend implements eval.View and shard.Host.
func (e *evaluation) Spend(n int) (sum int) {
	if sum = e.Placed.Spend(n); sum > e.lastWork {
		must(errTooMuchWork)
	}
	return sum
}

// NoteExpired implements eval.View. The view gets only the latest expiry, since its list has no bound. The log entry that records this time
// covers all earlier ones.
func (e *evaluation) NoteExpired(key []byte, at int64) {
	if at > e.dueAt {
		e.dueKey, e.dueAt = append(e.dueKey[:0], key...), at
	}
}

// Vector implements shard.Host.
func (e *evaluation) Vector(at shard.Place, field int) []float64 {
	vector, err := e.loader.Vector(at, field)
	must(err)
	return vector
}

// searches returns searches that together see each document once, as it is at the time of the view. A second one has the hashes that
// have lost a field since they were indexed.
func (e *evaluation) searches(view *shard.View) []*shard.Search {
	if view == nil {
		must(errNoShard)
	}
	s := view.Search(e, e.Now())
	e.NoteExpired(s.LatestDue())
	var changed *shard.Shard
	var reader *document.Reader
	for at := range s.Changed {
		if changed == nil {
			changed, reader = shard.New(e.call.index), document.NewReader(e.call.index, view.Limit())
			changed.Limit = view.Limit()
		}
		d, found := reader.Read(e, at)
		if !found {
			continue
		}
		e.Spend(indexWork * d.Size(e.call.index))
		before := changed.Bytes()
		d.FieldsExpireAt = 0
		changed.Put(d)
		e.Hold(int(changed.Bytes() - before))
	}
	if changed == nil {
		return []*shard.Search{s}
	}
	return []*shard.Search{s, changed.View().Search(e, e.Now())}
}

func (e *evaluation) count(searches []*shard.Search) (counts shard.Counts) {
	for _, s := range searches {
		counts.Add(s.Count(e.call.query))
	}
	return counts
}

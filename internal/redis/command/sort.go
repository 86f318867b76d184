package command

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/set"
	"github.com/quorddb/quord/internal/redis/types/str"
)

// sorting holds the options of SORT, and its progress.
type sorting struct {
	view         eval.View
	by           []byte // pattern of the keys with the weights; nil: the elements are their own weights
	unsorted     bool   // BY has a word that is no pattern: the elements keep their order
	get          [][]byte
	from, count  int64 // LIMIT; a negative count means all
	descending   bool
	alphabetical bool
	stores       bool // the result is stored at target
	target       []byte

	elements  []sortedElement
	copies    eval.Copies
	size      int // bytes of the elements and weights
	mostWork  int // bound for View.Spend
	mostBytes int
	tooMuch   bool   // the size or the work is over its bound
	elsewhere []byte // a key of another tablet that a pattern names
}

// sortedElement is an element with its weight: a number or a text.
type sortedElement struct {
	value, text []byte
	number      float64
	weighed     bool // the weight exists; otherwise it is 0, or before all texts
}

const (
	errSortNumber = "ERR One or more scores can't be converted into double"
	errSortWork   = "ERR these are too many elements to sort at once"
)

// sortElements implements SORT. If a pattern names a key of another tablet, the tablet refuses the command.
func sortElements(v eval.View, args [][]byte, mayStore bool, out []byte) []byte {
	s := sorting{view: v, count: -1, mostWork: v.Spend(0) + maxTransactionWork(v), mostBytes: v.Memory().Reply}
	for words := args[2:]; len(words) > 0; {
		used, problem := s.parseOption(words, mayStore)
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		words = words[used:]
	}
	problem := s.load(args[1])
	if problem == "" && !s.unsorted {
		problem = s.sort()
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if s.stores {
		return s.store(out)
	}
	c := eval.Collect(v, out)
	s.result(func(value []byte, found bool) bool {
		if !found {
			v.Hold(len("_\r\n")) // it may have taken no work
			c.Out, c.N = resp.AppendNull(c.Out), c.N+1
			return true
		}
		return c.Bulk(value)
	})
	if problem = s.problem(); problem != "" {
		return resp.AppendError(c.Out[:c.Start], problem)
	}
	return c.End(resp.AppendArray)
}

// parseOption parses the option at the beginning of words, and returns how many words it has.
func (s *sorting) parseOption(words [][]byte, mayStore bool) (used int, problem string) {
	switch {
	case eval.EqualFold(words[0], "asc"):
		s.descending = false
		return 1, ""
	case eval.EqualFold(words[0], "desc"):
		s.descending = true
		return 1, ""
	case eval.EqualFold(words[0], "alpha"):
		s.alphabetical = true
		return 1, ""
	case eval.EqualFold(words[0], "limit") && len(words) > 2:
		var okFrom, okCount bool
		s.from, okFrom = resp.ParseInt(words[1])
		s.count, okCount = resp.ParseInt(words[2])
		if !okFrom || !okCount {
			return 0, eval.ErrNotInteger
		}
		return 3, ""
	case eval.EqualFold(words[0], "store") && mayStore && len(words) > 1:
		s.stores, s.target = true, words[1]
		return 2, ""
	case eval.EqualFold(words[0], "by") && len(words) > 1:
		s.by, s.unsorted = words[1], bytes.IndexByte(words[1], '*') < 0
		return 2, ""
	case eval.EqualFold(words[0], "get") && len(words) > 1:
		s.get = append(s.get, words[1])
		return 2, ""
	}
	return 0, eval.ErrSyntax
}

// load reads the elements. Without sorting, it reads only those within the limit.
func (s *sorting) load(key []byte) (problem string) {
	r, found := s.view.Get(key)
	if !found {
		return ""
	}
	switch r.Kind {
	case record.List:
		l, _ := collection.OpenList(s.view, key)
		from, n := s.window(l.Len())
		switch {
		case !s.unsorted:
			l.Each(0, s.add)
		case s.descending:
			for i := range n {
				if !s.add(l.Get(l.Len() - 1 - from - i)) {
					break
				}
			}
		case n > 0:
			l.Each(from, func(value []byte) bool { return s.add(value) && len(s.elements) < n })
		}
	case record.SortedSet:
		z, _ := collection.OpenSortedSet(s.view, key)
		from, n := s.window(z.Len())
		add := func(member []byte, _ float64) bool { return s.add(member) && (!s.unsorted || len(s.elements) < n) }
		switch {
		case !s.unsorted:
			z.Ascend(collection.First, collection.Last, add)
		case n == 0:
		case s.descending:
			z.Descend(collection.First, z.Index(z.Len()-from), add)
		default:
			z.Ascend(z.Index(from), collection.Last, add)
		}
	case record.Set:
		if s.unsorted && s.stores { // a list with the members needs an order, and gets that of their bytes
			s.unsorted, s.alphabetical, s.by = false, true, nil
		}
		m, _ := collection.OpenMap(s.view, key, record.Set)
		set.Each(s.view, &m, s.add)
		if s.unsorted {
			s.cut()
		}
	default:
		return eval.ErrWrongType
	}
	return s.problem()
}

// window converts the limit to the first of some elements and their number.
func (s *sorting) window(length int) (from, n int) {
	from = int(min(max(s.from, 0), int64(length)))
	n = length - from
	if s.count >= 0 {
		n = int(min(int64(n), s.count))
	}
	return from, n
}

// cut removes the elements outside of the limit.
func (s *sorting) cut() {
	from, n := s.window(len(s.elements))
	s.elements = s.elements[from : from+n]
}

// add adds an element. It returns false if there are too many.
func (s *sorting) add(value []byte) bool {
	s.elements = eval.AppendDoubling(s.elements, sortedElement{value: s.copies.Add(value)})
	s.size += len(value) + eval.ElementCost
	return s.affordable()
}

// affordable reports whether SORT may go on.
func (s *sorting) affordable() bool {
	s.tooMuch = s.tooMuch || s.size > s.mostBytes || s.view.Spend(0) > s.mostWork
	return !s.tooMuch
}

// problem returns the error that has ended the work, or "".
func (s *sorting) problem() string {
	switch {
	case s.elsewhere != nil:
		if s.view.Format().Has(format.Transactions) {
			s.view.Refuse(eval.Missing{Key: s.elsewhere})
		}
		return sortElsewhere(s.elsewhere)
	case s.tooMuch:
		return s.view.Memory().Named(errSortWork)
	}
	return ""
}

// sort gives the elements their weights, sorts them, and removes those outside of the limit.
func (s *sorting) sort() (problem string) {
	for i := range s.elements {
		e := &s.elements[i]
		e.text, e.weighed = e.value, true
		if s.by != nil {
			e.text, e.weighed = s.lookup(s.by, e.value)
			e.text = bytes.Clone(e.text)
			s.size += len(e.text)
			if !s.affordable() || s.elsewhere != nil {
				return s.problem()
			}
		}
		if !s.alphabetical {
			var exact, ok bool
			if e.number, exact, ok = eval.ParseNumber(e.text); !exact || !ok {
				problem = errSortNumber
			}
		}
	}
	const comparison = 8 // work
	if n := len(s.elements); s.view.Spend(comparison*n*bits.Len(uint(n))) > s.mostWork {
		return s.view.Memory().Named(errSortWork)
	}
	if problem != "" {
		return problem
	}
	slices.SortFunc(s.elements, func(a, b sortedElement) int {
		order := 0
		switch {
		case !s.alphabetical:
			order = cmp.Compare(a.number, b.number)
		case a.weighed == b.weighed:
			order = bytes.Compare(a.text, b.text)
		case a.weighed:
			order = 1
		default:
			order = -1
		}
		if order == 0 {
			order = bytes.Compare(a.value, b.value)
		}
		if s.descending {
			return -order
		}
		return order
	})
	s.cut()
	return ""
}

// lookup returns the value that a pattern names for an element: the element itself for "#", otherwise a string or, after "->",
// the field of a hash. The element takes the place of the first '*'.
func (s *sorting) lookup(pattern, element []byte) (value []byte, found bool) {
	if string(pattern) == "#" {
		return element, true
	}
	before, after, isPattern := bytes.Cut(pattern, []byte("*"))
	if !isPattern {
		return nil, false
	}
	after, field, isHash := bytes.Cut(after, []byte("->"))
	if isHash && len(field) == 0 { // the arrow belongs to the key
		after, isHash = pattern[len(before)+1:], false
	}
	key := slices.Concat(before, element, after)
	if !s.view.Holds(s.view.Selected(), key) {
		s.elsewhere = key
		return nil, false
	}
	if isHash {
		h, ok := collection.OpenHash(s.view, key)
		if !ok {
			return nil, false
		}
		value, _, found = h.Get(field)
		return value, found
	}
	r, found, ok := str.At(s.view, key)
	return r.Value, found && ok
}

// result calls fn for each value of the result, until fn returns false. found is false if a GET pattern names no value.
func (s *sorting) result(fn func(value []byte, found bool) bool) {
	for i := range s.elements {
		if len(s.get) == 0 && !fn(s.elements[i].value, true) {
			return
		}
		for _, pattern := range s.get {
			value, found := s.lookup(pattern, s.elements[i].value)
			if s.elsewhere != nil || !s.affordable() || !fn(value, found) {
				return
			}
		}
	}
}

// store stores the result as a list, and replies with its length.
func (s *sorting) store(out []byte) []byte {
	var values [][]byte // the target may be one of the keys that SORT reads
	var c eval.Copies
	size := 0
	s.result(func(value []byte, _ bool) bool {
		values = eval.AppendDoubling(values, c.Add(value))
		size += len(value) + eval.ElementCost
		s.view.Memory().Need(size)
		return size <= s.mostBytes
	})
	if problem := s.problem(); problem != "" {
		return resp.AppendError(out, problem)
	}
	if size > s.mostBytes {
		return resp.AppendError(out, eval.ResultTooLarge(s.view))
	}
	existed := eval.Remove(s.view, s.target)
	l, _ := collection.OpenList(s.view, s.target)
	l.Fill(values)
	l.Save()
	eval.NotifyStored(s.view, eval.ListEvent, "sortstore", s.target, len(values), existed)
	return resp.AppendInt(out, int64(len(values)))
}

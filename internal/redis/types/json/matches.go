package json

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// A command holds all its matches in memory. These numbers bound that memory, and are part of the format.
const (
	maxMatches = 1 << 20
	// keptWork is the work of keeping a match, or a step of its path.
	keptWork = 256
	// nameWork is the work for a byte of a name in the path of a place. A sort compares it about 20 times. The work is counted in
	// advance, because the comparisons depend on the release of Go.
	nameWork = 2
	// The bytes of memory for each match, for a place with its result besides, and for each of its steps.
	matchBytes, placeBytes, stepBytes = 48, 96, 32
)

var errMatches = fmt.Errorf("a path may have at most %d matches", maxMatches)

// hold counts the memory of a match, and reports whether the command may have it.
func (c *call) hold(size int) bool {
	c.held += size
	return c.held <= c.mostHeld()
}

func (c *call) mostHeld() int { return cmp.Or(c.view.Memory().Limit, eval.DefaultMemory) }

// checkMatches returns an error if the search for matches has ended early, after n of them.
func (c *call) checkMatches(n int) error {
	switch {
	case n > maxMatches:
		return errMatches
	case c.held > c.mostHeld():
		return errors.New(c.view.Memory().Named(fmt.Sprintf("the matches would take more than %d bytes", c.mostHeld())))
	}
	return c.doc.Err()
}

// values returns the matches of a path for a read: only the first one if single is set.
func (c *call) values(p jsonpath.Path, single bool) (values []jsondoc.Value, err error) {
	p.Each(&c.doc, func(_ []jsondoc.Step, v jsondoc.Value) bool {
		values = append(values, v)
		return c.meter.Spend(keptWork) && c.hold(matchBytes) && !single && len(values) <= maxMatches
	})
	return values, c.checkMatches(len(values))
}

// place is a match for a write.
type place struct {
	steps []jsondoc.Step
	// index is its position among the matches, which is that of its result.
	index int
}

// places returns the matches of a path that pass a test, and the number of all matches.
func (c *call) places(p jsonpath.Path, passes func(v jsondoc.Value) bool) (places []place, all int, err error) {
	p.Each(&c.doc, func(steps []jsondoc.Step, v jsondoc.Value) bool {
		work, size := keptWork*(1+len(steps)), matchBytes
		if passes(v) {
			places, size = append(places, place{slices.Clone(steps), all}), size+placeBytes+stepBytes*len(steps)
			for _, s := range steps {
				work += nameWork * len(s.Name)
			}
		}
		all++
		return c.meter.Spend(work) && c.hold(size) && all <= maxMatches
	})
	return places, all, c.checkMatches(all)
}

func anyValue(jsondoc.Value) bool { return true }

func is(kind jsontext.Kind) func(jsondoc.Value) bool {
	return func(v jsondoc.Value) bool { return v.Kind() == kind }
}

func compareSteps(a, b jsondoc.Step) int {
	if a.Name != nil {
		return bytes.Compare(a.Name, b.Name)
	}
	return cmp.Compare(a.Index, b.Index)
}

// backwards sorts places so that no change at one moves a later one: children come before their parents, and elements before those
// with lower indexes.
func backwards(places []place) []place {
	slices.SortFunc(places, func(a, b place) int {
		return cmp.Or(slices.CompareFunc(b.steps, a.steps, compareSteps), cmp.Compare(a.index, b.index))
	})
	return places
}

// outermost is like backwards, and leaves out the places that repeat another or lie within one.
func outermost(places []place) []place {
	slices.Reverse(backwards(places))
	kept := places[:0]
	for _, p := range places {
		if len(kept) == 0 || !p.isWithin(kept[len(kept)-1]) {
			kept = append(kept, p)
		}
	}
	slices.Reverse(kept)
	return kept
}

func (p place) isWithin(outer place) bool {
	return len(p.steps) >= len(outer.steps) && slices.CompareFunc(p.steps[:len(outer.steps)], outer.steps, compareSteps) == 0
}

// update changes the value at each place, until an error or a bound ends it. After an error, the document must not be used.
func (c *call) update(places []place, change func(p place, v jsondoc.Value) (jsondoc.Value, error)) (err error) {
	for _, p := range places {
		c.doc.Update(p.steps, func(v jsondoc.Value) jsondoc.Value {
			var changed jsondoc.Value
			if changed, err = change(p, v); err != nil {
				return v
			}
			return changed
		})
		if err = cmp.Or(err, c.check()); err != nil {
			return err
		}
	}
	return nil
}

// checkDepth returns an error unless a place has room for so many levels of arrays and objects.
func (p place) checkDepth(levels int) error {
	if len(p.steps)+levels > jsontext.MaxDepth {
		return jsontext.ErrTooDeep
	}
	return nil
}

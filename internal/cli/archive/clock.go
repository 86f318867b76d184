package archive

import (
	"fmt"
	"slices"
)

// A time names a place in the archive only as far as the clocks were right. This file finds that place, or refuses the time.

func ambiguous(at int64, why string) error {
	return fmt.Errorf("%s is ambiguous, because %s: want a position of `quord changes`, or latest", show(at), why)
}

// place is a file in a chain of a survey.
type place struct{ chain, file int }

// passing returns the whole files in which the clocks pass a time, the latest first, and those of them in which they do so without a leap.
// fallen tells that the clocks were set back somewhere.
func (s *survey) passing(at int64) (all, steady []place, fallen bool) {
	before := int64(0)
	for n, c := range slices.Backward(s.chains) {
		for i, f := range c.files {
			if f.more || f.until == 0 {
				continue
			}
			fallen = fallen || f.until < before-setBack
			begins := i == 0 && f.until-at <= setBack
			if f.until >= at && (before < at || begins) {
				all = append(all, place{n, i})
				if begins || f.until-before <= setBack {
					steady = append(steady, place{n, i})
				}
			}
			before = f.until
		}
	}
	slices.Reverse(all)
	return all, steady, fallen
}

// ends returns the files with which the replay up to a time may end, the best first. After clocks were set back, that is the only one in which
// they have shown this time.
func (s *survey) ends(at int64) ([]place, error) {
	all, steady, fallen := s.passing(at)
	switch {
	case !fallen || len(all) == 0:
		return all, nil
	case len(steady) == 0:
		return nil, ambiguous(at, "the clocks were set back, and no file was written at that time")
	case len(steady) > 1:
		return nil, ambiguous(at, "the clocks were set back, and have shown that time more than once")
	case len(all) > 1:
		s.warn("the clocks were set back, and have also leapt over " + show(at) + ": the moment is that at which they have shown it")
	}
	return steady, nil
}

// timeAfter returns the time of the keys after a backup and a whole file.
func (b *base) timeAfter(l *loaded) int64 {
	if b.time > l.until+setBack && !has(&b.cursor, &l.to) { // the file is later, so the backup's clock was ahead
		return l.until
	}
	return max(l.until, b.time)
}

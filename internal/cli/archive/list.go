package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

// Query chooses changes.
type Query struct {
	// Since and Until bound their times, unless they are zero.
	Since, Until time.Time
	// Only chooses their keys. A flush or a SWAPDB counts as a change of all keys in its databases.
	Only selection.Keys
	// Commands are their names; empty means all.
	Commands []string
	// Limit is their highest number; 0 means none. With Since the first ones are taken, and otherwise the last ones.
	Limit int
}

// Change is a command with the position and the time of its transaction. An archive keeps its Cause, but not its Value.
type Change struct {
	Position history.Position
	Time     int64
	history.Command
}

// slack is how far the time of a transaction may lie from that in the name of its file, in milliseconds, for a listing to find it.
const slack = 60_000

func (q *Query) hasTime(millis int64) bool {
	return (q.Since.IsZero() || millis >= q.Since.UnixMilli()) && (q.Until.IsZero() || millis <= q.Until.UnixMilli())
}

func (q *Query) hasName(c *history.Command) bool {
	return len(q.Commands) == 0 || slices.ContainsFunc(q.Commands, func(name string) bool { return is(c, name) })
}

func (q *Query) has(c *history.Command) bool {
	switch {
	case !q.hasName(c):
		return false
	case q.Only.All(), is(c, "FLUSHALL"):
		return true
	case isOfIndexes(c):
		return q.Only.HasIndexes()
	case is(c, "FLUSHDB"):
		return q.Only.HasDatabase(int(c.Database))
	case is(c, "SWAPDB"):
		return slices.ContainsFunc(c.Args[1:], func(word []byte) bool {
			n, _ := strconv.ParseUint(string(word), 10, 8) // the cluster has accepted it
			return q.Only.HasDatabase(int(n))
		})
	}
	return q.Only.HasDatabase(int(c.Database)) && slices.ContainsFunc(keysOf(c), q.Only.Matches)
}

// of returns the chosen changes of a file.
func (q *Query) of(l *loaded) (all []Change) {
	for _, t := range l.transactions {
		for i := range t.Commands {
			if q.hasTime(t.Time) && q.has(&t.Commands[i]) {
				for _, key := range keysOf(&t.Commands[i]) {
					q.Only.Match.Choose(key)
				}
				all = append(all, Change{t.Position, t.Time, t.Commands[i]})
			}
		}
	}
	return all
}

// files returns the files that may have chosen changes, in ascending order. It tells log of the gaps between them.
func (q *Query) files(chains []chain, log io.Writer) (all []file) {
	before := int64(0) // the time of the previous file
	for n, c := range slices.Backward(chains) {
		next := 0 // the first later file with another time. While a tablet holds that time back, the changes of others go on
		for i, f := range c.files {
			for next < len(c.files)-1 && (next <= i || c.files[next].until == f.until) {
				next++
			}
			if (q.Since.IsZero() || max(before, f.until, c.files[next].until) >= q.Since.UnixMilli()-slack) && (q.Until.IsZero() || min(before, f.until) <= q.Until.UnixMilli()+slack) {
				if all = append(all, f); i == 0 && n < len(chains)-1 && !errors.Is(c.broken, bucket.ErrCold) {
					fmt.Fprintf(log, "quord: changes between %s and %s are missing\n", show(before), show(f.until))
				}
			}
			before = f.until
		}
	}
	return all
}

// Changes calls yield for the chosen changes in their order. cut reports that the limit has ended the search. If a file cannot be
// read, yield gets the changes that were found until then. The log gets the moments that can be restored.
func (a *Archive) Changes(ctx context.Context, q Query, p backup.Progress, yield func(*Change) error) (cut bool, err error) {
	s, err := a.survey(ctx, p.Log)
	if err != nil {
		return false, err
	}
	ranges, err := s.ranges(ctx)
	if err != nil {
		return false, err
	}
	for _, r := range ranges {
		fmt.Fprintf(p.Log, "quord: the moments from %v can be restored\n", r)
	}
	files := q.files(s.chains, p.Log)
	fromEnd := q.Since.IsZero() && q.Limit > 0
	if fromEnd {
		slices.Reverse(files)
	}
	var last []Change // the latest first
	var unread error
	count := 0
search:
	for l, err := range a.search(ctx, files, &q, p.Log) {
		if err == nil {
			err = a.loadCauses(l)
		}
		if isLost(err) {
			err = fmt.Errorf("%w\nthe search has ended there; --since and --until choose other files", err)
		}
		if err != nil {
			unread = err
			break
		}
		some := q.of(l)
		if fromEnd {
			slices.Reverse(some)
			p.Show("searching the changes until " + show(l.until))
		}
		for _, c := range some {
			if cut = count == q.Limit && q.Limit > 0; cut {
				break search
			}
			if count++; fromEnd {
				last = append(last, c.clone())
			} else if err := yield(&c); err != nil {
				return false, err
			}
		}
	}
	p.Show("")
	for _, c := range slices.Backward(last) {
		if err := yield(&c); err != nil {
			return false, err
		}
	}
	if count > 0 && !cut && unread == nil {
		q.Only.Match.Warn(p.Log)
	}
	return cut, unread
}

// clone returns a change that does not keep its whole file in memory.
func (c Change) clone() Change {
	c.Args = slices.Clone(c.Args)
	for i := range c.Args {
		c.Args[i] = slices.Clone(c.Args[i])
	}
	return c
}

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

// copyProgressEvery is the interval at which export and import update their progress.
const copyProgressEvery = 200 * time.Millisecond

// Progress counts keys and shows the progress.
type Progress struct {
	log  io.Writer
	show func(line string)

	Keys, total   int64    // keys that were read, and all keys of the source; total is 0 if it is unknown
	Same, Deleted int64    // those that the target had already, and those that the source has no more
	Refused       int64    // those that cannot be copied
	refusals      []string // the first of them, with the reasons
	Expired       int64    // keys of a file that have expired since it was written; Keys does not include them
	Libraries     int64    // libraries of functions that were written
	Indexes       int64    // definitions of indexes that were written
	expiring      int64    // keys that were written shortly before their expiry
	rounded       int64    // documents whose numbers have lost digits
	lacking       []error  // the reasons why libraries, indexes or expiries of fields are not copied
	start, shown  time.Time
	// Differences holds the first keys that a dry run would change.
	Differences []Difference
	// forgetful holds the first streams that were copied without messages of their producers. It outlasts reset.
	forgetful map[changedKey]bool
	// omitted holds the names of the omitted indexes. warned holds the first warnings about them, and outlasts reset.
	omitted, warned map[string]bool
	dropped         *dropped // outlasts reset
}

// NewProgress returns a Progress that writes messages to log, and calls show with the status line.
func NewProgress(log io.Writer, show func(line string)) *Progress {
	p := &Progress{log: log, show: show, forgetful: map[changedKey]bool{}, warned: map[string]bool{}, dropped: newDropped(log)}
	p.reset()
	return p
}

// reset begins to count again.
func (p *Progress) reset() {
	now := time.Now()
	*p = Progress{log: p.log, show: p.show, forgetful: p.forgetful, omitted: map[string]bool{}, warned: p.warned, dropped: p.dropped, start: now, shown: now}
}

const (
	// maxRefusals bounds the keys that are listed because they cannot be copied, and maxShownName the bytes of their names.
	maxRefusals  = 100
	maxShownName = 100
)

// refuse counts a key that cannot be copied.
func (p *Progress) refuse(_ context.Context, database int, name string, reason error) error {
	if p.Refused++; p.Refused <= maxRefusals {
		if len(name) > maxShownName {
			name = name[:maxShownName] + "..."
		}
		p.refusals = append(p.refusals, fmt.Sprintf("\n  %q in database %d: %v", name, database, reason))
	}
	return nil
}

// loseMessages tells at once, and once, of a stream whose copy lacks messages of its idempotent producers. That is no failure, because a
// stream forgets them soon anyway.
func (p *Progress) loseMessages(database int, name string, reason error) {
	k := changedKey{database, name}
	if p.forgetful[k] || len(p.forgetful) > maxRefusals {
		return
	}
	if p.forgetful[k] = true; len(p.forgetful) > maxRefusals {
		fmt.Fprintln(p.log, "further streams lose IDs of their idempotent producers, and are not named")
		return
	}
	fmt.Fprintf(p.log, "the stream %.*q in database %d loses IDs of its idempotent producers, so its copy would add such a message again: %v\n",
		maxShownName, name, database, reason)
}

// omitIndexes notes indexes that are left out without a failure, and names each at once.
func (p *Progress) omitIndexes(reason error, names ...string) {
	for _, name := range names {
		p.omitted[name] = true
		p.warnOnce(fmt.Sprintf("the index %.*q is omitted: %v", maxShownName, name, reason))
	}
}

func (p *Progress) warnOnce(text string) {
	if p.warned[text] || len(p.warned) > maxRefusals {
		return
	}
	if p.warned[text] = true; len(p.warned) > maxRefusals {
		text = "further indexes are omitted, and are not named"
	}
	fmt.Fprintln(p.log, text)
}

// OmittedIndexes returns the names of the indexes that are left out although Missing does not list them, in order.
func (p *Progress) OmittedIndexes() []string { return slices.Sorted(maps.Keys(p.omitted)) }

// expiresSoon is the time before its expiry in which a key may be gone at one server and not yet at the other.
const expiresSoon = 2 * time.Second

// noteWritten counts a key that differed, if its expiry may be the reason.
func (p *Progress) noteWritten(expiresAt int64) {
	if expiresAt != 0 && expiresAt < now()+expiresSoon.Milliseconds() {
		p.expiring++
	}
}

// lack records why something other than a key is not copied. A follower may meet the same reason with each change, so each counts once.
func (p *Progress) lack(reasons ...error) {
	for _, reason := range reasons {
		if !slices.ContainsFunc(p.lacking, func(known error) bool { return known.Error() == reason.Error() }) {
			p.lacking = append(p.lacking, reason)
		}
	}
}

// Copied returns the number of keys that were written.
func (p *Progress) Copied() int64 { return p.Keys - p.Same - p.Refused }

// Missing returns an error that lists the keys, libraries and indexes that could not be copied, or nil if there are none.
func (p *Progress) Missing() error {
	return errors.Join(p.missingKeys(), errors.Join(p.lacking...), p.dropped.failure())
}

func (p *Progress) missingKeys() error {
	if p.Refused == 0 {
		return nil
	}
	more := ""
	if n := p.Refused - int64(len(p.refusals)); n > 0 {
		more = fmt.Sprintf("\n  and %d more", n)
	}
	return fmt.Errorf("%s cannot be copied; all others are copied:%s%s", plural(p.Refused, "key"), strings.Join(p.refusals, ""), more)
}

// count counts a key that was read.
func (p *Progress) count(k *keycopy.Key) {
	if !k.More {
		p.Keys++
	}
	now := time.Now()
	if now.Sub(p.shown) < copyProgressEvery {
		return
	}
	p.shown = now
	rate := float64(p.Keys) / now.Sub(p.start).Seconds()
	line := fmt.Sprintf("%s, %.0f/s", plural(p.Keys, "key"), rate)
	if p.total > p.Keys {
		line = fmt.Sprintf("%d of about %s, %.0f/s, %s left", p.Keys, plural(p.total, "key"), rate, time.Duration(float64(p.total-p.Keys)/rate)*time.Second)
	}
	p.show(line)
}

var plural = noun.Count[int64]

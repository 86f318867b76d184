package archive

import (
	"context"
	"errors"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
)

// peekEvery is the interval at which a standby that cannot go on looks for news.
const peekEvery = 5 * time.Second

// poller keeps a standby at one listing a second on average, although a search for another way through the archive lists all of it.
type poller struct {
	err  error     // of the latest advance
	next time.Time // of the next request
	// A standby without a file to follow searches again at retry, or when the latest backup has another name than backup.
	retry  time.Time
	backup string
}

// poll advances a standby if that is due, and returns the result of the latest advance. The caller pauses for pollEvery between two calls.
func (p *poller) poll(ctx context.Context, s *standby) error {
	now := time.Now()
	if now.Before(p.next) {
		return p.err
	}
	if now.Before(p.retry) && !p.hasNews(ctx, s) {
		p.next = now.Add(peekEvery)
		if s.last != nil { // each thousand files behind it have taken a listing
			p.next = p.next.Add(2 * pollEvery * time.Duration((s.seen.next-s.last.number)/perFolder))
		}
		return p.err
	}
	p.err, p.retry = s.advance(ctx), time.Time{}
	switch {
	case s.last == nil || s.isStuck(p.err) || errors.Is(p.err, errCutOff):
		p.retry = time.Now().Add(4 * pollEvery * time.Duration(s.seen.folders+2)) // an advance may list everything twice
	case time.Since(s.seen.grown) > stale: // the looks for other followers take the other half
		p.next = time.Now().Add(2 * pollEvery)
	}
	return p.err
}

// hasNews reports whether there is a new backup, or the file that the standby waits for. The next search reports errors.
func (p *poller) hasNews(ctx context.Context, s *standby) bool {
	if latest, _ := backup.Latest(ctx, s.bucket, s.base.Cluster, 1); len(latest) > 0 && latest[0].Name != p.backup && latest[0].Name != s.base.Name {
		p.backup = latest[0].Name
		return true
	}
	if s.last != nil { // the files of a copied archive may arrive in any order
		return s.readOn(ctx) == nil
	}
	if p.err != nil {
		return false
	}
	files, _ := s.after(ctx, s.seen.next)
	return len(files) > 0
}

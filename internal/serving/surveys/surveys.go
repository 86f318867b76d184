// Package surveys asks all connected members for the state of their tablets. A survey decides whether a node can be removed or
// stopped without harm. Unlike status messages, the answers come directly from the raft groups and are not older than the question.
//
// Concurrency: One goroutine uses a Surveys. The package is pure.
package surveys

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// surveyTimeout is how long a survey waits for answers. The tablets led by a member that does not answer count as
	// leaderless.
	surveyTimeout = 2 * time.Second
	surveyAgain   = 50 * time.Millisecond
	// maxSurveys bounds the surveys under way.
	maxSurveys = 64
)

var errSurveys = errors.New("this node has too many surveys of the tablets under way: try again in a few seconds")

// Surveys holds the surveys under way, in order of request.
type Surveys struct {
	node   *serving.Host
	report func() []survey.Tablet
	last   uint64 // the last ticket issued
	open   []*openSurvey
}

// openSurvey is a survey that is scheduled or under way.
type openSurvey struct {
	ticket         uint64
	at             time.Duration // start time; after the start, the deadline
	repeatUntil    time.Duration // after this time the survey is not repeated for a newer registry
	newestRevision uint64        // the newest registry revision that a member has reported
	startRevision  uint64        // the registry revision at the start
	summary        *survey.Summary
	waiting        []ident.NodeID // members that have not answered yet
	done           func(*survey.Summary)
}

// New returns a Surveys. report returns the state of the node's own replicas.
func New(node *serving.Host, report func() []survey.Tablet) *Surveys {
	return &Surveys{node: node, report: report}
}

// Start collects the state of all tablets, starting at the given time. It calls done once. If no other member is
// connected, it may do so before it returns.
func (c *Surveys) Start(at time.Duration, done func(*survey.Summary)) error {
	switch {
	case c.node.Members.Registry() == nil:
		return serving.ErrNoRing
	case len(c.open) >= maxSurveys:
		return errSurveys
	}
	c.last++
	s := &openSurvey{ticket: c.last, at: at, done: done}
	c.open = append(c.open, s)
	if at <= c.node.Now {
		c.beginSurvey(s)
	}
	return nil
}

// beginSurvey asks all connected members for their reports.
func (c *Surveys) beginSurvey(s *openSurvey) {
	s.summary, s.at, s.startRevision = survey.New(c.node.Slots(), serving.System), c.node.Now+c.node.Links.Wait(surveyTimeout, 2), c.node.Members.Registry().Revision()
	if s.repeatUntil == 0 {
		s.repeatUntil = s.at
	}
	s.summary.Add(c.node.Self, c.report())
	s.waiting = c.node.Members.Others()
	for _, id := range s.waiting {
		c.node.Out.Add(id, false, &wire.Survey{Ticket: s.ticket})
	}
	c.endSurvey(s, len(s.waiting) == 0)
}

// endSurvey passes the summary to done if the survey is complete. If the registry has changed since the start, here or
// on another node, the survey is repeated: the summary has to be newer than the registry with which it is compared.
func (c *Surveys) endSurvey(s *openSurvey, complete bool) {
	switch {
	case !complete:
	case max(s.newestRevision, c.node.Members.Registry().Revision()) > s.startRevision && c.node.Now < s.repeatUntil:
		s.summary, s.waiting, s.at = nil, nil, c.node.Now+surveyAgain
	default:
		c.open = slices.DeleteFunc(c.open, func(o *openSurvey) bool { return o == s })
		s.done(s.summary)
	}
}

// Tick starts the surveys that are due and ends those whose deadline has passed.
func (c *Surveys) Tick() {
	for _, s := range slices.Clone(c.open) {
		switch {
		case c.node.Now < s.at:
		case s.summary == nil:
			c.beginSurvey(s)
		default:
			c.endSurvey(s, true)
		}
	}
}

// NodeDown stops waiting for a node that has disconnected.
func (c *Surveys) NodeDown(id ident.NodeID) {
	for _, s := range slices.Clone(c.open) {
		if i := slices.Index(s.waiting, id); i >= 0 {
			s.waiting = slices.Delete(s.waiting, i, i+1)
			c.endSurvey(s, len(s.waiting) == 0)
		}
	}
}

// Next implements serving.Service.
func (c *Surveys) Next() time.Duration {
	if len(c.open) == 0 {
		return tablet.Never
	}
	return c.node.Now
}

// Receive implements serving.Service.
func (c *Surveys) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.Survey:
		c.node.Out.Add(from, false, &wire.Report{Ticket: m.Ticket, Revision: c.node.Members.Registry().Revision(), Tablets: survey.Append(nil, c.report())})
	case *wire.Report:
		c.handleReport(from, m)
	}
}

// handleReport adds another member's report to its survey.
func (c *Surveys) handleReport(from ident.NodeID, m *wire.Report) {
	i := slices.IndexFunc(c.open, func(s *openSurvey) bool { return s.ticket == m.Ticket && slices.Contains(s.waiting, from) })
	if i < 0 {
		return // the survey has ended
	}
	report, err := survey.Decode(m.Tablets)
	if err != nil {
		c.node.Log.Warn("the report of another node could not be read", "from", from, "error", err)
		return
	}
	s := c.open[i]
	s.newestRevision = max(s.newestRevision, m.Revision)
	if m.Revision > c.node.Members.Registry().Revision() {
		c.node.Members.FetchNewer(from)
	}
	s.summary.Add(from, report)
	s.waiting = slices.DeleteFunc(s.waiting, func(id ident.NodeID) bool { return id == from })
	c.endSurvey(s, len(s.waiting) == 0)
}

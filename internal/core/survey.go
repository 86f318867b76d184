package core

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A survey asks all connected members for the state of their tablets. It decides whether a node can be removed or
// stopped without harm. Unlike status messages, the answers come directly from the raft groups and are not older than
// the question.

const (
	// surveyTimeout is how long a survey waits for answers. The tablets led by a member that does not answer count as
	// leaderless.
	surveyTimeout = 2 * time.Second
	surveyAgain   = 50 * time.Millisecond
	// maxSurveys bounds the surveys under way.
	maxSurveys = 64
)

var errSurveys = errors.New("this node has too many surveys of the tablets under way: try again in a few seconds")

// surveys holds the surveys under way, in order of request.
type surveys struct {
	last uint64 // the last ticket issued
	open []*openSurvey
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

// survey collects the state of all tablets, starting at the given time. It calls done once. If no other member is
// connected, it may do so before it returns.
func (c *Core) survey(at time.Duration, done func(*survey.Summary)) error {
	switch {
	case c.members.Registry() == nil:
		return errNoRing
	case len(c.surveys.open) >= maxSurveys:
		return errSurveys
	}
	c.surveys.last++
	s := &openSurvey{ticket: c.surveys.last, at: at, done: done}
	c.surveys.open = append(c.surveys.open, s)
	if at <= c.now.Mono {
		c.beginSurvey(s)
	}
	return nil
}

// beginSurvey asks all connected members for their reports.
func (c *Core) beginSurvey(s *openSurvey) {
	s.summary, s.at, s.startRevision = survey.New(c.Slots(), System), c.now.Mono+surveyTimeout, c.members.Registry().Revision()
	if s.repeatUntil == 0 {
		s.repeatUntil = s.at
	}
	s.summary.Add(c.self, c.ownReport())
	s.waiting = c.members.Others()
	for _, id := range s.waiting {
		c.out.Add(id, false, &wire.Survey{Ticket: s.ticket})
	}
	c.endSurvey(s, len(s.waiting) == 0)
}

// endSurvey passes the summary to done if the survey is complete. If the registry has changed since the start, here or
// on another node, the survey is repeated: the summary has to be newer than the registry with which it is compared.
func (c *Core) endSurvey(s *openSurvey, complete bool) {
	switch {
	case !complete:
	case max(s.newestRevision, c.members.Registry().Revision()) > s.startRevision && c.now.Mono < s.repeatUntil:
		s.summary, s.waiting, s.at = nil, nil, c.now.Mono+surveyAgain
	default:
		c.surveys.open = slices.DeleteFunc(c.surveys.open, func(o *openSurvey) bool { return o == s })
		s.done(s.summary)
	}
}

// tickSurveys starts the surveys that are due and ends those whose deadline has passed.
func (c *Core) tickSurveys() {
	for _, s := range slices.Clone(c.surveys.open) {
		switch {
		case c.now.Mono < s.at:
		case s.summary == nil:
			c.beginSurvey(s)
		default:
			c.endSurvey(s, true)
		}
	}
}

// surveyLost stops waiting for a node that has disconnected.
func (c *Core) surveyLost(id ident.NodeID) {
	for _, s := range slices.Clone(c.surveys.open) {
		if i := slices.Index(s.waiting, id); i >= 0 {
			s.waiting = slices.Delete(s.waiting, i, i+1)
			c.endSurvey(s, len(s.waiting) == 0)
		}
	}
}

// handleSurvey answers another node's survey.
func (c *Core) handleSurvey(from ident.NodeID, m *wire.Survey) {
	c.out.Add(from, false, &wire.Report{
		Ticket: m.Ticket, Revision: c.members.Registry().Revision(), Tablets: survey.Append(nil, c.ownReport()),
	})
}

// handleReport adds another member's report to its survey.
func (c *Core) handleReport(from ident.NodeID, m *wire.Report) {
	i := slices.IndexFunc(c.surveys.open, func(s *openSurvey) bool { return s.ticket == m.Ticket && slices.Contains(s.waiting, from) })
	if i < 0 {
		return // the survey has ended
	}
	report, err := survey.Decode(m.Tablets)
	if err != nil {
		c.log.Warn("the report of another node could not be read", "from", from, "error", err)
		return
	}
	s := c.surveys.open[i]
	s.newestRevision = max(s.newestRevision, m.Revision)
	if m.Revision > c.members.Registry().Revision() {
		c.members.FetchNewer(from)
	}
	s.summary.Add(from, report)
	s.waiting = slices.DeleteFunc(s.waiting, func(id ident.NodeID) bool { return id == from })
	c.endSurvey(s, len(s.waiting) == 0)
}

// ownReport returns the state of the tablets of which this node holds a replica.
func (c *Core) ownReport() []survey.Tablet {
	report := make([]survey.Tablet, 0, c.ReplicaCount())
	for _, p := range c.all() {
		if p.group != nil && p.group.Initialized() {
			report = append(report, c.reportTablet(p))
		}
	}
	return report
}

// reportTablet returns the state of a tablet of which this node holds an initialised replica.
func (c *Core) reportTablet(p *tabletState) survey.Tablet {
	g, d := p.group, p.group.Descriptor()
	t := survey.Tablet{
		Number: p.id, End: g.Slots().End, Term: g.Term(), Epoch: d.Epoch, Joint: d.Joint, Replicas: make([]survey.Replica, len(d.Replicas)),
		Leads: g.Serving() && !g.Stuck() && c.hasMajority(g),
	}
	for i, r := range d.Replicas {
		t.Replicas[i] = survey.Replica{Node: r.Node, Role: r.Role, UpToDate: t.Leads && c.upToDate(p, r)}
	}
	if t.Leads {
		t.Load = p.load()
	}
	return t
}

// upToDate reports whether a replica of a tablet led here is dependable: it follows closely, it is undamaged, and its
// node is not shutting down.
func (c *Core) upToDate(p *tabletState, r tablet.Replica) bool {
	if r.Node == c.self {
		return !c.closing && p.group.Corruption() == nil
	}
	n, live := c.members.Node(r.Node)
	return live && !n.Status.Closing && c.now.Mono >= p.corruptNodes[r.Node] && p.group.UpToDate(r.ID)
}

// Expendable finds out whether the cluster can tolerate the loss of this node. It calls done once, with nil or with the
// reason why not.
func (c *Core) Expendable(done func(error)) {
	err := c.survey(c.now.Mono, func(p *survey.Summary) {
		loss := p.Without(c.self, c.members.Members())
		if why := loss.Why(c.describe); why != "" {
			done(errors.New(why))
			return
		}
		done(checkHintsMerged(c))
	})
	if err != nil {
		done(err)
	}
}

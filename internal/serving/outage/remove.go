package outage

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/surveys"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Remedies carries out the operator's steps after the loss of nodes.
type Remedies struct {
	Advice
	Surveys *surveys.Surveys
	Store   kv.Store
	// Addr is the node's address for clients.
	Addr string
	// Damaged reports whether the node's replica of a tablet is too damaged to be opened.
	Damaged func(t uint32) bool
}

// errNotDown is wrapped if a silent member is not marked down yet.
var errNotDown = errors.New("not yet called down")

// Removal is an operator's request to remove a dead node.
type Removal struct {
	// Node is a prefix of the node's identifier.
	Node string
	// Replace gives the node's place on the ring to this node.
	Replace bool
	// Force removes the node even if tablets have no leader or lose their majority.
	Force bool
	// DryRun only reports the outcome.
	DryRun bool
}

const (
	// removalTimeout is how long a removal is retried before it is refused. An election may be under way, or the node
	// may not be marked down yet.
	removalTimeout = 3 * time.Second
	removalAgain   = 300 * time.Millisecond
)

// removal is a Removal under way. A survey decides whether it is safe. The registry applies the command only if it has
// not changed since the survey, so no other node was removed or marked down in between.
type removal struct {
	Removal
	c     *Remedies
	began time.Duration // time of the operator's request
	done  func(string, error)
}

// Remove removes a dead node for good, unless tablets still need it. It calls done once, with a sentence that says what
// was done, or would be done after a dry run.
func (c *Remedies) Remove(wish Removal, done func(string, error)) {
	r := &removal{Removal: wish, c: c, began: c.Node.Now, done: done}
	r.survey(c.Node.Now)
}

// survey surveys the tablets at the given time and then decides.
func (r *removal) survey(at time.Duration) {
	if _, _, err := r.c.RemovalOf(r.Node, r.Replace); err != nil && !errors.Is(err, errNotDown) {
		r.done("", err)
		return
	}
	if err := r.c.Surveys.Start(at, r.decide); err != nil {
		r.done("", err)
	}
}

// decide carries out the removal, refuses it, or surveys the tablets again if the obstacle may pass.
func (r *removal) decide(p *survey.Summary) {
	c := r.c
	m, cmd, err := c.RemovalOf(r.Node, r.Replace)
	if err != nil && !errors.Is(err, errNotDown) {
		r.done("", err)
		return
	}
	loss := p.Without(m.ID, c.Node.Members.Members())
	why := loss.Why(c.Describe)
	refused := why != "" && !r.Force
	switch {
	case (loss.System.Leaderless || err != nil || refused) && !r.late():
		r.survey(c.Node.Now + removalAgain)
	case loss.System.Leaderless: // even Force needs a leader of the system group to record the removal
		r.done("", fmt.Errorf("%s cannot be removed: %s", c.Describe(m.ID), why))
	case err != nil:
		r.done("", err)
	case refused:
		r.done("", fmt.Errorf("%s is not removed: %s. Force removes it all the same, and %s", c.Describe(m.ID), why, loss.Cost()))
	case r.DryRun:
		r.done("would do: "+r.outcome(&m, &loss), nil)
	default:
		cmd.RequireRevision(c.Node.Members.Registry().Revision())
		c.Node.Change(cmd, func(err error) { r.changed(err, r.outcome(&m, &loss)) })
	}
}

// late reports whether the removal must not be retried any more.
func (r *removal) late() bool { return r.c.Node.Now >= r.began+r.c.Node.Links.Wait(removalTimeout, 6) }

// changed handles the registry's answer. If the registry has changed since the survey, the survey is repeated.
func (r *removal) changed(err error, said string) {
	if errors.Is(err, registry.ErrStale) && !r.late() {
		r.survey(r.c.Node.Now + removalAgain)
		return
	}
	r.done(said, err)
}

// outcome describes the effect of a removal.
func (r *removal) outcome(m *registry.Member, loss *survey.Loss) string {
	c := r.c
	text := fmt.Sprintf("node %s (%s) removed for good; ", m.ID, m.Addresses.RESP)
	if r.Replace {
		text += fmt.Sprintf("node %s (%s) takes its place, and what it held is copied there", c.Node.Self, c.Addr)
	} else {
		text += "what it held is copied to others"
	}
	if why := loss.Why(c.Describe); why != "" {
		text += ", where there is a leader. By force, for " + why + ". With the node gone, " + loss.Cost()
	}
	if len(c.Node.Members.Registry().Layout().AllWritable()) > 0 {
		text = strings.TrimSuffix(text, ".") + ". Hints that only its disk holds are lost: writes to always-writable keyspaces that it took without a leader"
	}
	if c.Node.Members.Registry().Authorities().Current != nil {
		text = strings.TrimSuffix(text, ".") + ". Its disk holds the key of the cluster's certificate authority: unless it is destroyed, run `quord ca rotate`"
	}
	return text
}

// RemovalOf returns the member with the given identifier prefix and the command that removes it, or the reason why it
// cannot be removed. A connected member is not dead and can leave by itself. With replace, this node takes the place of
// the dead one.
func (c *Remedies) RemovalOf(prefix string, replace bool) (registry.Member, registry.Command, error) {
	var cmd registry.Command
	if c.Node.Members.Registry() == nil {
		return registry.Member{}, cmd, serving.ErrNoRing
	}
	m, err := c.Node.Members.Registry().Find(prefix)
	if err != nil {
		return m, cmd, err
	}
	if !c.Node.Members.Live(m.ID) && len(c.MissingVoters(serving.System)) > 0 {
		return m, cmd, fmt.Errorf("node %s cannot be removed: %s", m.ID.Short(), c.Majority(0))
	}
	if m.ID == c.Node.Self || c.Node.Members.Live(m.ID) {
		return m, cmd, fmt.Errorf("node %s answers: it is not dead; `quord leave --addr %s` lets it hand over its replicas and leave", m.ID, m.Addresses.RESP)
	}
	if m.State != registry.Down {
		return m, cmd, fmt.Errorf("node %s is silent, but %w (%s): try again in a few seconds", m.ID, errNotDown, m.State)
	}
	cmd.Remove = &registry.Remove{ID: m.ID}
	if replace {
		cmd = registry.Command{Replace: &registry.Replace{Dead: m.ID, By: c.Node.Self}}
	}
	if err := c.Node.Members.Registry().Clone().Apply(cmd, c.Node.Clock.Wall).Err(); err != nil {
		if replace {
			err = fmt.Errorf("%w (start a new node with `quord serve --join ...`, then `quord replace %s --addr` and its address)", err, m.ID.Short())
		}
		return m, cmd, err
	}
	return m, cmd, nil
}

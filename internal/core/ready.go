package core

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A node becomes ready once it holds every replica that placement gives it and all of them have caught up. After that,
// only its own state can make it unready. If it depended on the state of other nodes, one dead node would take all
// others out of service.
//
// Placement is computed over the members that are up. So a new node that replaces a dead one becomes ready only after
// the dead node's replicas have been copied, and an operator may then stop the next node.
//
// A restarted node that was ready before waits only for replicas that existing leaders assign to it. It does not wait
// for tablets without a leader. So after a power failure that one machine does not survive, all other nodes become
// ready at once.

const (
	readyEvery = 500 * time.Millisecond
	// leastCopyTime is the time for each missing replica that passes before the next survey, which costs all nodes work for each tablet.
	leastCopyTime = 250 * time.Microsecond
	// electionWait is how long a restarted node waits for its tablets to elect leaders. Only a leader can tell
	// whether a replica has caught up.
	electionWait = 10 * time.Second
)

// readiness is a node's progress towards being ready.
type readiness struct {
	ready     bool          // the node has been ready since its start
	before    bool          // an earlier process of the node was ready
	since     time.Duration // when the node learned of its cluster
	surveying bool          // a survey is under way
	at        time.Duration // time of the next check
	why       error         // what the node still waits for
}

var wasReadyKey = []byte("nserved") // exists once this node has been ready

var errReplicasUnknown = errors.New("finding out which replicas this node is to hold")

// load reads whether an earlier process of the node was ready.
func (r *readiness) load(store kv.Reader) error {
	_, err := store.Get(wasReadyKey)
	r.before = err == nil
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return fmt.Errorf("read whether the node was ready: %w", err)
	}
	return nil
}

// Ready returns nil if clients may use the node, or the reason why not.
func (c *Core) Ready() error {
	switch {
	case c.fatal != nil:
		return c.fatal
	case c.closing:
		return errors.New("this node is shutting down")
	}
	if err := c.members.WrongCluster(); err != nil || c.ready.ready {
		return err
	}
	if err := c.Joined(); err != nil {
		return err
	}
	return c.ready.why
}

// Joined returns nil if the node is a member and its tokens have joined the ring, or the reason why not.
func (c *Core) Joined() error {
	if c.fatal != nil {
		return c.fatal
	}
	return c.members.Joined()
}

// tickReady checks whether the node has become ready.
func (c *Core) tickReady() {
	r := &c.ready
	if r.ready || r.surveying || c.now.Mono < r.at || c.Joined() != nil {
		return
	}
	r.surveying = true
	err := c.surveys.Start(c.now.Mono, func(p *survey.Summary) {
		var missing int
		missing, r.why = c.checkReplicas(p)
		r.surveying, r.at = false, c.now.Mono+max(readyEvery, time.Duration(missing)*leastCopyTime)
		if r.why == nil {
			c.becomeReady()
		}
	})
	if err != nil {
		r.surveying, r.why = false, err
	}
}

func (c *Core) becomeReady() {
	if !c.ready.before {
		c.turn.extra.State = append(c.turn.extra.State, kv.Op{Kind: kv.Set, Key: wasReadyKey, Value: []byte{1}})
	}
	c.ready = readiness{ready: true, before: true}
	c.log.Info("ready: this node holds its replicas, and they have caught up")
}

// checkReplicas returns an error that counts the replicas that this node does not hold yet or that have not caught up,
// or nil. missing is the number of the former.
func (c *Core) checkReplicas(picture *survey.Summary) (missing int, err error) {
	targets, away, err := c.upTargets()
	if err != nil {
		return 0, fmt.Errorf("find the replicas that this node is to hold: %w", err)
	}
	waits := c.now.Mono < c.ready.since+electionWait
	behind := 0
	for _, p := range c.tablets {
		switch t := picture.Tablet(p.id); {
		case t.Lags(c.self):
			behind++
		case !slices.Contains(targets.Targets(p.id), c.self) || t.Holds(c.self):
		case t.Leads || !c.ready.before:
			missing++
		case waits && p.group != nil:
			behind++
		}
	}
	if picture.Tablet(System).Lags(c.self) {
		behind++
	}
	switch {
	case missing > 0 && len(away) > 0:
		return missing, fmt.Errorf("%s still to be copied to this node; the replicas of the silent %s are copied %v after it was last seen, or at once after `quord remove` or `quord replace`",
			plural(missing, "replica is", "replicas are"), c.advice.Describe(away[0]), c.members.Registry().Settings().ReplaceAfter)
	case missing > 0:
		return missing, fmt.Errorf("%s still to be copied to this node", plural(missing, "replica is", "replicas are"))
	case behind > 0:
		return 0, fmt.Errorf("%s yet to catch up", plural(behind, "replica of this node has", "replicas of this node have"))
	}
	return 0, nil
}

// upTargets returns the placement that decides this node's readiness. away lists the members that are not up but
// keep their replicas for now.
func (c *Core) upTargets() (targets *placement.Map, away []ident.NodeID, err error) {
	reg := c.members.Registry()
	tokens := reg.Tokens(func(m *registry.Member) bool {
		holds, up := c.members.CanHold(m), c.ready.before || c.members.IsUp(m)
		if holds && !up {
			away = append(away, m.ID)
		}
		return holds && up
	})
	targets, err = placement.NewMap(tokens, reg.Slots(), reg.Settings().Replicas, reg.Zone)
	return targets, away, err
}

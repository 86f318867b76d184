// Package readiness tells when clients may use a node.
//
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
//
// Concurrency: One goroutine uses a Progress. The package is pure.
package readiness

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/outage"
	"github.com/quorddb/quord/internal/serving/surveys"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	readyEvery = 500 * time.Millisecond
	// leastCopyTime delays the next survey for each replica that has to be copied. A survey costs all nodes work for each tablet.
	leastCopyTime = 250 * time.Microsecond
	// electionWait is how long a restarted node waits for its tablets to elect leaders. Only a leader can tell
	// whether a replica has caught up.
	electionWait = 10 * time.Second
)

// Progress is a node's progress towards being ready.
type Progress struct {
	node    *serving.Host
	surveys *surveys.Surveys
	write   func(*kv.Write)

	before    bool          // an earlier process of the node was ready
	since     time.Duration // when the node learned of its cluster
	surveying bool          // a survey is under way
	at        time.Duration // time of the next check
	why       error         // what the node still waits for; nil once it has been ready
}

var wasReadyKey = []byte("nserved") // exists once this node has been ready

// New reads whether an earlier process of the node was ready. write adds a Write to the next turn.
func New(node *serving.Host, s *surveys.Surveys, store kv.Reader, write func(*kv.Write)) (*Progress, error) {
	_, err := store.Get(wasReadyKey)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return nil, fmt.Errorf("read whether the node was ready: %w", err)
	}
	return &Progress{node: node, surveys: s, write: write, before: err == nil, why: errors.New("finding out which replicas this node is to hold")}, nil
}

// Entered notes that the node has learned of its cluster.
func (r *Progress) Entered() { r.since = r.node.Now }

// Err returns what the node still waits for, or nil.
func (r *Progress) Err() error { return r.why }

// Next returns when Tick has work, or tablet.Never.
func (r *Progress) Next() time.Duration {
	if r.why == nil {
		return tablet.Never
	}
	return r.at
}

// Tick checks whether the node has become ready.
func (r *Progress) Tick() {
	if r.surveying || r.node.Now < r.Next() || r.node.Members.Joined() != nil {
		return
	}
	r.surveying = true
	err := r.surveys.Start(r.node.Now, func(p *survey.Summary) {
		var copies int
		copies, r.why = r.checkReplicas(p)
		r.surveying, r.at = false, r.node.Now+max(readyEvery, time.Duration(copies)*leastCopyTime)
		if r.why == nil {
			r.becomeReady()
		}
	})
	if err != nil {
		r.surveying, r.why = false, err
	}
}

func (r *Progress) becomeReady() {
	if !r.before {
		r.write(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: wasReadyKey, Value: []byte{1}}}})
	}
	r.node.Log.Info("ready: this node holds its replicas, and they have caught up")
}

// checkReplicas returns an error that counts the replicas that this node does not hold yet or that have not caught up,
// or nil. copies is the number of the former, without those that only wait for an election.
func (r *Progress) checkReplicas(picture *survey.Summary) (copies int, err error) {
	targets, away, err := r.upTargets()
	if err != nil {
		return 0, fmt.Errorf("find the replicas that this node is to hold: %w", err)
	}
	waits := r.node.Now < r.since+electionWait
	missing, behind := 0, 0
	for id := range r.node.Slots().Tablets() {
		switch t := picture.Tablet(id); {
		case t.Lags(r.node.Self):
			behind++
		case !slices.Contains(targets.Targets(id), r.node.Self) || t.Holds(r.node.Self):
		case t.Leads:
			missing, copies = missing+1, copies+1
		case !r.before:
			missing++
		case waits && r.node.Replica(id) != nil:
			behind++
		}
	}
	if picture.Tablet(serving.System).Lags(r.node.Self) {
		behind++
	}
	switch {
	case missing > 0 && len(away) > 0:
		return copies, fmt.Errorf("%s still to be copied to this node; the replicas of the silent %s are copied %v after it was last seen, or at once after `quord remove` or `quord replace`",
			noun.Phrase(missing, "replica is", "replicas are"), (&outage.Advice{Node: r.node}).Describe(away[0]), r.node.Members.Registry().Settings().ReplaceAfter)
	case missing > 0:
		return copies, fmt.Errorf("%s still to be copied to this node", noun.Phrase(missing, "replica is", "replicas are"))
	case behind > 0:
		return 0, fmt.Errorf("%s yet to catch up", noun.Phrase(behind, "replica of this node has", "replicas of this node have"))
	}
	return 0, nil
}

// upTargets returns the placement that decides this node's readiness. away lists the members that are not up but
// keep their replicas for now.
func (r *Progress) upTargets() (targets *placement.Map, away []ident.NodeID, err error) {
	targets, err = r.node.Members.Registry().Place(func(m *registry.Member) bool {
		holds, up := r.node.Members.CanHold(m), r.before || r.node.Members.IsUp(m)
		if holds && !up {
			away = append(away, m.ID)
		}
		return holds && up
	})
	return targets, away, err
}

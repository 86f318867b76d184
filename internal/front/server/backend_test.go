package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// fakeNode is a Backend that holds all tablets in memory.
type fakeNode struct {
	peer         *Server // see AskAll
	replicaReads atomic.Pointer[func() bool]
	described    atomic.Int64 // calls of Metrics

	format format.Number  // 0: the newest
	raised atomic.Bool    // overrides format while the server runs
	rules  pipeline.Rules // with a coordinator, all tablets share one view

	stored func(at, out []byte) []byte // answers how many replicas have a tablet on disk
	onRead func(*request.Request)      // is called for each read
	clock  func() time.Duration        // the time since the start
	slots  *slot.Map
	full   atomic.Bool // the data exceeds maxmemory
	// policies are those of keyspaces.
	policies policy.Policies
	// parameters are those of CONFIG SET, and configure passes them to the server.
	parameters map[string]string
	configure  func(map[string]string)
	users      fakeUsers
	tokens     []admin.JoinToken
	status     admin.Status
	settings   []operator.Settings // arguments of ChangeSettings
	// remote selects the tablets whose reads TryRead refuses.
	remote func(tablet uint32) bool
	// async ends requests on other goroutines.
	async bool
	// alone is set if there is only one session; then each read must have a moment after the writes of that session.
	alone bool
	// hold, if set, delays the end of submitted requests until it is closed.
	hold chan struct{}
	// atMost, if set, is the number of commands that are executed per request.
	atMost int
	// lend makes replies refer to long values, as the replies of a real node do.
	lend bool
	// fail, if set, may end a request without executing it.
	fail func(r *request.Request) *request.Failure
	// splitting, if set, is called before each request, and may call split. n.mu is held.
	splitting func()

	mu        sync.Mutex
	views     map[uint32]*memview.View    // by tablet
	requests  int                         // submitted
	submits   int                         // calls of Submit
	seen      []string                    // executed commands in order, if record is set
	record    bool                        //
	leave     func(context.Context) error // implementation of Leave
	lookups   []string                    // modes of the calls of Lookup
	inSubmit  map[sender]bool             // tablets with a request of a batch in flight
	parked    []*request.Request          // conditions that do not hold yet
	withdrawn []string                    // tickets of conditions
	hub       *pubsub.Hub                 // of a node without others
	topology  *topology.Topology          // nil: this node owns all slots
	violation func(msg string)            // called if the server breaks the contract of Backend
	active    sync.WaitGroup
}

// sender is a session's batch with a tablet. The requests of different sessions have no order.
type sender struct {
	batch  request.Owner
	tablet uint32
}

func newFakeNode(t testing.TB, tablets int) *fakeNode {
	n := &fakeNode{slots: slot.Uniform(tablets), inSubmit: map[sender]bool{}, views: map[uint32]*memview.View{}, parameters: map[string]string{}, hub: pubsub.New(ident.NodeID{})}
	start := time.Now()
	n.clock = func() time.Duration { return time.Since(start) }
	n.violation = func(msg string) { t.Error(msg) }
	return n
}

func (n *fakeNode) Slots() *slot.Map {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.slots
}

func (n *fakeNode) Policies() policy.Policies {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.policies
}

func (n *fakeNode) HasReplica(t uint32) bool { return n.remote == nil || !n.remote(t) }

func (n *fakeNode) ExpectReplicaReads(lasts func() bool) { n.replicaReads.Store(&lasts) }

func (n *fakeNode) OutOfMemory() bool { return n.full.Load() }

func (n *fakeNode) Format() format.Number {
	if n.raised.Load() {
		return format.Newest
	}
	return cmp.Or(n.format, format.Newest)
}

func (n *fakeNode) Rules() pipeline.Rules { return n.rules }

func (n *fakeNode) Spreads() bool { return false }

func (n *fakeNode) Replicas() int { return 3 }

func (n *fakeNode) HintWaits(uint64) bool { return false }

// SessionToken returns the number of submitted requests.
func (n *fakeNode) SessionToken() (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return fmt.Sprint(n.requests), nil
}

func (n *fakeNode) AdoptSession(token []byte) error {
	if string(token) == "bad" {
		return errors.New("the token is damaged")
	}
	return nil
}

func (n *fakeNode) Topology() topology.Topology {
	if n.topology != nil {
		return *n.topology
	}
	return topology.Topology{Nodes: []topology.Node{{ID: "self", Up: true}}, Slots: []topology.OwnedSlots{{Range: slot.All}}}
}

// split splits the tablet of a slot. n.mu is held.
func (n *fakeNode) split(s uint16) {
	old := n.slots.Range(n.slots.Tablet(s))
	_, upper := old.Halves()
	if upper.Empty() {
		return
	}
	n.slots = n.slots.Split(old.Tablet())
	from, to := n.view(old.Tablet()), n.view(upper.Tablet())
	if from == to {
		return
	}
	for db := range uint8(record.Databases) {
		from.Select(db)
		to.Select(db)
		var moved [][]byte
		from.Scan(upper.First, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool {
			moved = append(moved, key)
			to.Put(key, r)
			return true
		})
		for _, key := range moved {
			from.Delete(key)
		}
	}
}

// moved reports whether a request concerns slots that are no longer in its tablet, after splitting has been called.
func (n *fakeNode) moved(r *request.Request) bool {
	if n.splitting == nil || r.Coordinated {
		return false
	}
	n.splitting()
	now := n.slots.Range(r.Tablet)
	return now.End != r.TabletEnd && slices.ContainsFunc(r.Commands, func(c request.Command) bool {
		return c.Spec.First == 0 || slices.ContainsFunc(c.Spec.Keys(c.Args), func(key []byte) bool { return !now.Contains(slot.Of(key)) })
	})
}

// view returns the keys of a tablet. n.mu is held.
func (n *fakeNode) view(t uint32) *memview.View {
	if n.rules.Coordinator {
		t = 0
	}
	if n.views[t] == nil {
		n.views[t] = &memview.View{Time: 1}
	}
	return n.views[t]
}

// unequal gives the tablets different sizes.
func (n *fakeNode) unequal() *fakeNode {
	m, random := slot.Uniform(1), rand.New(rand.NewPCG(1, 1))
	for m.Len() < n.slots.Len() {
		m = m.Split(m.At(random.IntN(m.Len())).Tablet())
	}
	n.slots = m
	return n
}

// moments is the part of the fake node's time that counts its requests.
const moments = 100 * time.Microsecond

// Now returns the time since the start. Its last digits are the number of submitted requests.
func (n *fakeNode) Now() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.clock().Truncate(moments) + time.Duration(n.requests)%moments
}

func (n *fakeNode) TryRead(at time.Duration, r *request.Request) bool {
	if n.remote != nil && n.remote(r.Tablet) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.onRead != nil {
		n.onRead(r)
	}
	if n.moved(r) {
		return false
	}
	if n.alone && at%moments != time.Duration(n.requests)%moments {
		n.violation(fmt.Sprintf("a read is of the moment %d, and %d requests came before it", at, n.requests))
	}
	for i, c := range n.first(r) {
		if n.lend {
			v := &lendingView{View: n.view(r.Tablet), lends: c.Spec.Lends}
			r.Replies = append(r.Replies, command.Evaluate(v, c.Spec, c.Args, replyBuffer(r, i)))
			r.Values = append(r.Values, v.lent)
			continue
		}
		r.Replies = append(r.Replies, n.evaluate(r, c, replyBuffer(r, i)))
		if n.view(r.Tablet).Missing != nil {
			break
		}
	}
	return true
}

// lendingView is a eval.Lender.
type lendingView struct {
	*memview.View
	lends bool
	lent  []byte
}

func (v *lendingView) Lend(value []byte) bool {
	if v.lends {
		v.lent = value
	}
	return v.lends
}

// first returns the commands of a request that are executed.
func (n *fakeNode) first(r *request.Request) []request.Command {
	if n.atMost > 0 {
		return r.Commands[:min(n.atMost, len(r.Commands))]
	}
	return r.Commands
}

// replyBuffer returns the buffer in which Backend.TryRead may build reply i.
func replyBuffer(r *request.Request, i int) []byte {
	if i < cap(r.Replies) {
		return r.Replies[:i+1][i][:0]
	}
	return nil
}

// evaluate executes one command. n.mu is held.
func (n *fakeNode) evaluate(r *request.Request, c request.Command, out []byte) []byte {
	if n.record {
		n.seen = append(n.seen, fmt.Sprintf("%q", c.Args))
	}
	if string(c.Args[0]) == "_stored" && n.stored != nil {
		return n.stored(c.Args[1], out)
	}
	if string(c.Args[0]) == "_attempt" { // only a tablet keeps attempts
		return append(out, "+OK\r\n"...)
	}
	v := n.view(r.Tablet)
	v.Select(c.Database)
	v.SetRESP3(c.RESP3)
	v.Missing, v.Elsewhere = nil, nil
	if n.slots.Len() > 1 && !r.Coordinated {
		v.Elsewhere = func(key []byte) bool { return n.slots.Tablet(slot.Of(key)) != r.Tablet }
	}
	undo := func() {}
	if c.Spec.IsWrite() && c.Spec.Flags&eval.Nested != 0 {
		undo = v.Savepoint()
	}
	out = command.Evaluate(v, c.Spec, c.Args, out)
	if v.Missing != nil {
		undo()
		return command.AppendMissing(out[:0], *v.Missing)
	}
	if len(v.Emitted) > 0 {
		out, v.Emitted = append(v.Emitted, out...), nil
	}
	return out
}

func (n *fakeNode) Submit(reqs []*request.Request) {
	n.mu.Lock()
	n.submits++
	n.requests += len(reqs)
	for _, r := range reqs {
		if isCondition(r) || n.rules.Coordinator || r.Layout == request.AnyLayout && strings.HasSuffix(r.Commands[0].Spec.Name, "script") {
			continue // these do not depend on the order of the tablet's commands
		}
		if n.inSubmit[sender{r.Owner, r.Tablet}] && n.hold == nil {
			n.violation(fmt.Sprintf("two requests of tablet %d at the same time", r.Tablet))
		}
		n.inSubmit[sender{r.Owner, r.Tablet}] = true
	}
	hold := n.hold
	n.mu.Unlock()
	if !n.async && hold == nil {
		for _, r := range slices.Clone(reqs) {
			n.end(r)
		}
		return
	}
	for _, r := range reqs {
		n.active.Add(1)
		go func() {
			defer n.active.Done()
			if hold != nil {
				<-hold
			}
			n.end(r)
		}()
	}
}

func (n *fakeNode) end(r *request.Request) {
	n.mu.Lock()
	delete(n.inSubmit, sender{r.Owner, r.Tablet})
	if n.moved(r) {
		n.mu.Unlock()
		r.End(nil, &request.Failure{Outcome: request.Moved, Message: "the tablet was split"})
		return
	}
	if n.fail != nil {
		if f := n.fail(r); f != nil {
			n.mu.Unlock()
			r.End(nil, f)
			return
		}
	}
	var replies [][]byte
	for _, c := range n.first(r) {
		// Evaluate copies: if the server reuses its buffers too early, the race detector or the replies show it.
		replies = append(replies, n.evaluate(r, cloneArgs(c), nil))
		if n.view(r.Tablet).Missing != nil {
			break
		}
	}
	if isCondition(r) && string(replies[0]) == ":0\r\n" {
		n.park(r)
		n.mu.Unlock()
		return
	}
	var again []*request.Request
	if r.Write {
		again, n.parked = n.parked, nil
	}
	n.mu.Unlock()
	r.End(replies, nil)
	for _, r := range again {
		n.end(r)
	}
}

// isCondition reports whether a request asks when a command that waits will find data.
func isCondition(r *request.Request) bool {
	_, _, ok := r.Commands[0].Spec.ConditionTimes(r.Commands[0].Args)
	return ok
}

// park holds a condition back until it holds or its time is over. n.mu is held.
func (n *fakeNode) park(r *request.Request) {
	n.parked = append(n.parked, r)
	wait, _, _ := r.Commands[0].Spec.ConditionTimes(r.Commands[0].Args)
	if wait == eval.Withdrawn {
		n.withdrawn = append(n.withdrawn, eval.Ticket(r.Commands[0].Args))
	}
	time.AfterFunc(wait, func() {
		n.mu.Lock()
		i := slices.Index(n.parked, r)
		if i >= 0 {
			n.parked = slices.Delete(n.parked, i, i+1)
		}
		n.mu.Unlock()
		if i >= 0 {
			r.End([][]byte{[]byte(":0\r\n")}, nil)
		}
	})
}

func cloneArgs(c request.Command) request.Command {
	args := make([][]byte, len(c.Args))
	for i := range args {
		args[i] = bytes.Clone(c.Args[i])
	}
	c.Args = args
	return c
}

func (n *fakeNode) Subscribe(topics []pubsub.Topic) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, err := n.hub.Subscribe(topics)
	return err
}

func (n *fakeNode) Unsubscribe(topics []pubsub.Topic) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hub.Unsubscribe(topics)
}

// Publish ends the publication on another goroutine, as if other nodes had 100 subscribers, if async is set.
func (n *fakeNode) Publish(p *pubsub.Publication) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	p.Patterns = slices.DeleteFunc(n.hub.Candidates(p.Patterns[:0], p.Channel), func(t string) bool {
		return p.Kind != pubsub.Channel || !eval.MatchChannel([]byte(t), p.Channel)
	})
	if n.async {
		n.active.Go(func() {
			p.Clients = 100
			p.Owner.Ended()
		})
	}
	return n.async
}

// AskAll asks the peer and a node that is starting. Without a peer, it answers as another node with one subscriber of each channel.
func (n *fakeNode) AskAll(question []byte, _ time.Duration) map[string][]byte {
	if n.peer != nil {
		return map[string][]byte{"peer": n.peer.Answer(question), "starting": resp.AppendArray(nil, 0)}
	}
	if !n.async {
		return nil
	}
	v, _, err := resp.Parse(question)
	if err != nil {
		n.violation(err.Error())
	}
	answer := resp.AppendArray(nil, len(v.Elems)-2)
	for range v.Elems[2:] {
		answer = resp.AppendInt(answer, 1)
	}
	return map[string][]byte{"other": answer}
}

func (n *fakeNode) Lookup(_ context.Context, _ uint8, key []byte, mode string) (admin.Lookup, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lookups = append(n.lookups, mode)
	return admin.Lookup{Key: string(key), Slot: 12182, Mode: mode, Leader: &admin.NodeAddr{ID: "a", Addr: "b"}}, nil
}

func (n *fakeNode) Ring(context.Context) (admin.Ring, error) {
	return admin.Ring{
		Cluster: "c", Replicas: 3, Tablets: n.slots.Len(),
		Nodes: []admin.Node{{ID: "node-1", Weight: 1.5, Share: 1, Holds: n.slots.Len(), Leads: n.slots.Len()}},
	}, nil
}

func (n *fakeNode) Tablets(context.Context) ([]admin.Tablet, error) {
	return []admin.Tablet{{Tablet: 8, Slots: [2]int{8, 15}, Leader: "node-1"}}, nil
}

func (n *fakeNode) FilledByLeave(context.Context) (string, error) { return "", nil }

func (n *fakeNode) Status(ctx context.Context) (admin.Status, error) {
	if n.hold != nil {
		<-ctx.Done()
		return admin.Status{}, fmt.Errorf("ask for the status: %w", ctx.Err())
	}
	s := n.status
	s.Healthy = true
	return s, nil
}

func (n *fakeNode) Leave(ctx context.Context, progress func(done, total int64)) error {
	progress(1, 2)
	if n.leave != nil {
		return n.leave(ctx)
	}
	return nil
}

func (n *fakeNode) Remove(_ context.Context, wish operator.Removal) (string, error) {
	switch {
	case wish.Replace:
		return "", &request.Failure{Outcome: request.Busy, Message: "later"}
	case wish.Node != "dead":
		return "", fmt.Errorf("no node %q", wish.Node)
	}
	return fmt.Sprintf("removed %s, dry run %t, force %t", wish.Node, wish.DryRun, wish.Force), nil
}

func (n *fakeNode) Split(_ context.Context, tablet uint32, dryRun bool) (admin.Split, error) {
	if tablet > 1000 {
		return admin.Split{}, fmt.Errorf("there is no tablet %d", tablet)
	}
	return admin.Split{Tablet: int(tablet), DryRun: dryRun}, nil
}

func (n *fakeNode) Recover(_ context.Context, tablet uint32, dryRun bool) (admin.Restart, error) {
	return admin.Restart{Tablet: int(tablet), DryRun: dryRun}, nil
}

func (n *fakeNode) Keyspaces(context.Context) (admin.Keyspaces, error) {
	return admin.Keyspaces{Keyspaces: []admin.Keyspace{{Prefix: "bull:", DB: -1, Together: true, State: "in force"}}}, nil
}

func (n *fakeNode) ChangeKeyspace(_ context.Context, change operator.KeyspaceChange) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var err error
	n.policies, err = n.policies.Changed(change.Change, 3)
	return fmt.Sprintf("%s together=%t apart=%t dryrun=%t", change.Keyspace, change.Together, change.Apart, change.DryRun), err
}

func (n *fakeNode) Authorities(context.Context, operator.Rotation) (admin.Authorities, error) {
	return admin.Authorities{}, nil
}

func (n *fakeNode) JoinTokens(context.Context) (admin.JoinTokens, error) {
	return admin.JoinTokens{Tokens: n.tokens}, nil
}

func (n *fakeNode) AddJoinToken(_ context.Context, v jointoken.Verifier, ttl time.Duration, uses int) error {
	n.tokens = append(n.tokens, admin.JoinToken{ID: v.ID(), ExpiresMillis: ttl.Milliseconds(), UsesLeft: uses})
	return nil
}

func (n *fakeNode) RevokeJoinToken(_ context.Context, id string) (string, error) {
	if len(n.tokens) == 0 || n.tokens[0].ID != id {
		return "", fmt.Errorf("no token %s", id)
	}
	n.tokens = nil
	return id, nil
}

func (n *fakeNode) SetWeight(_ context.Context, node string, weight float64, dryRun bool) (string, error) {
	return fmt.Sprintf("%s %v %t", node, weight, dryRun), nil
}

func (n *fakeNode) ChangeSettings(_ context.Context, s operator.Settings) error {
	n.settings = append(n.settings, s)
	return nil
}

func (n *fakeNode) RecordAttempt(context.Context, uint32, role.Role) error { return nil }

func (n *fakeNode) SetParameters(_ context.Context, values map[string]string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.Copy(n.parameters, values)
	n.configure(maps.Clone(n.parameters))
	return nil
}

func (n *fakeNode) Identity() Identity {
	return Identity{NodeID: "node-1", Version: "0.1.0", Started: time.Now()}
}

func (*fakeNode) ListIndexes(context.Context, *admin.Search) {}

func (*fakeNode) Shards() indexing.Report { return indexing.Report{} }

func (n *fakeNode) Metrics() NodeMetrics {
	n.described.Add(1)
	return NodeMetrics{ClusterID: "cluster-1", Replicas: 3, Members: 3, Voters: 3, Leads: n.slots.Len(), Holds: n.slots.Len()}
}

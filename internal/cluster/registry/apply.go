package registry

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Result is the outcome of a command.
type Result struct {
	// Revision is the registry's revision after the command.
	Revision uint64 `json:"revision"`
	// Refusal is the reason why nothing was changed. It is nil if the registry now is as the command demands, even if
	// it already was before.
	Refusal *Error `json:"refusal,omitempty"`
}

// Err returns the refusal as an error.
func (r Result) Err() error {
	if r.Refusal == nil {
		return nil
	}
	return r.Refusal
}

// Apply executes a command at the given system tablet's time, in milliseconds. Replicas that apply the same commands at
// the same times have equal registries.
func (r *Registry) Apply(c Command, at int64) Result {
	refusal := r.apply(c, max(at, 0))
	return Result{Revision: r.revision, Refusal: refusal}
}

func (r *Registry) apply(c Command, at int64) *Error {
	if err := c.check(); err != nil {
		return refuse(ErrInvalid, "command: %v", err)
	}
	if c.Init == nil && r.cluster.IsZero() {
		return refuse(ErrNotInitialised, "there is no cluster yet: it must be initialised first")
	}
	switch {
	case c.IfAttempt != nil && *c.IfAttempt != r.parameters[LatestAttempt]:
		return refuse(ErrAttempt, "an attempt has begun since this command was checked")
	case c.Init != nil:
		return r.init(c.Init, at)
	case c.Admit != nil:
		return r.admit(c.Admit, at)
	case c.Update != nil:
		return r.update(c.Update)
	case c.SetState != nil:
		return r.setState(c.SetState, at)
	case c.Remove != nil:
		if _, gone := r.Removed(c.Remove.ID); gone {
			return nil
		}
		if refusal := r.checkRevision(c.Remove.ID, c.Remove.Revision); refusal != nil {
			return refusal
		}
		return r.remove(c.Remove.ID, c.Remove.Force, at)
	case c.Replace != nil:
		return r.replaceDead(c.Replace, at)
	case c.Divert != nil:
		return r.divert(c.Divert)
	case c.SetWeight != nil:
		return r.setWeight(c.SetWeight)
	case c.Restart != nil:
		return r.restart(c.Restart)
	case c.SetParameters != nil:
		return r.setParameters(c.SetParameters)
	case c.AddTablets != nil:
		return r.addTablets(c.AddTablets)
	case c.BeginLayout != nil:
		return r.beginLayout(c.BeginLayout)
	case c.EndLayout != nil:
		return r.endLayout(c.EndLayout)
	case c.BeginMove != nil:
		return r.beginMove(c.BeginMove)
	case c.TurnMove != nil:
		return r.turnMove(c.TurnMove)
	case c.NoteMove != nil:
		return r.noteMove(c.NoteMove)
	case c.EndMove != nil:
		return r.endMove(c.EndMove)
	case c.AdoptLayout != nil:
		return r.adoptLayout(c.AdoptLayout)
	case c.NoteRescue != nil:
		return r.noteRescue(c.NoteRescue)
	case c.Writable != nil:
		return r.setWritable(c.Writable)
	case c.SettleWritable != nil:
		return r.settleWritable(c.SettleWritable)
	case c.ChangePolicy != nil:
		return r.changePolicy(c.ChangePolicy)
	case c.ChangeUsers != nil:
		return r.changeUsers(c.ChangeUsers)
	case c.ChangeAuthorities != nil:
		return r.changeAuthorities(c.ChangeAuthorities)
	case c.AddJoinToken != nil:
		return r.addJoinToken(c.AddJoinToken, at)
	case c.RemoveJoinToken != nil:
		return r.removeJoinToken(c.RemoveJoinToken)
	default:
		return r.changeSettings(c.ChangeSettings)
	}
}

func (r *Registry) init(c *Init, at int64) *Error {
	if !r.cluster.IsZero() {
		return refuse(ErrInitialised, "cluster %s exists already, a second one cannot be made of it", r.cluster)
	}
	if c.Cluster.IsZero() {
		return refuse(ErrInvalid, "cluster id: want one that is not zero")
	}
	if err := c.Settings.Validate(); err != nil {
		return refuse(ErrInvalid, "settings: %v", err)
	}
	if refusal := checkJoiner(&c.First, c.Settings); refusal != nil {
		return refusal
	}
	if refusal := checkParameters(c.Parameters); refusal != nil {
		return refusal
	}
	if c.JoinToken != nil {
		if !c.JoinToken.Valid() {
			return refuse(ErrInvalid, "join token: want a public key and a cluster key")
		}
		r.tokens = []JoinToken{{Verifier: *c.JoinToken}}
	}
	r.cluster, r.settings, r.slots = c.Cluster, c.Settings, c.Slots
	r.parameters = c.Parameters
	if r.slots == nil {
		r.slots = slot.Uniform(c.Settings.Tablets)
	}
	r.insert(Member{Joiner: c.First, State: Up, Since: at})
	return nil
}

func (r *Registry) admit(c *Admit, at int64) *Error {
	j := &c.Joiner
	if i, ok := r.find(j.ID); ok {
		if refusal := sameKey(&r.members[i], j.Key); refusal != nil {
			return refusal
		}
		u := UpdateOf(*j)
		return r.update(&u)
	}
	if _, ok := r.Removed(j.ID); ok {
		return r.refuseRemoved(j.ID)
	}
	if refusal := checkJoiner(j, r.settings); refusal != nil {
		return refusal
	}
	if len(r.members) == r.settings.maxMembers() {
		return refuse(ErrTooMany, "node %s: the cluster has %d members already, the most there can be", j.ID, len(r.members))
	}
	tokens := len(j.Tokens)
	for i := range r.members {
		tokens += len(r.members[i].Tokens)
	}
	if tokens > MaxTokens {
		return refuse(ErrTooMany, "node %s: with its %d tokens the ring would have %d, want at most %d", j.ID, len(j.Tokens), tokens, MaxTokens)
	}
	if c.Ring != 0 && c.Ring != r.ring {
		return refuse(ErrStale, "node %s: its tokens were chosen for the ring of revision %d, the present one is of revision %d: choose again", j.ID, c.Ring, r.ring)
	}
	if t, taken := sharedToken(r.Tokens(nil), placement.Tokens(j.Key, j.Tokens)); taken {
		return refuse(ErrTokenTaken, "node %s: its token %s is held by node %s: choose another", j.ID, t.ID.Short(), t.Node)
	}
	if len(c.Token) > 0 {
		if refusal := r.useJoinToken(c, at); refusal != nil {
			return refusal
		}
	}
	r.insert(Member{Joiner: *j, State: Joining, Since: at})
	return nil
}

func (r *Registry) update(c *Update) *Error {
	i, refusal := r.memberIndex(c.ID)
	if refusal != nil {
		return refusal
	}
	m := r.members[i]
	if refusal := sameKey(&m, c.Key); refusal != nil {
		return refusal
	}
	if refusal := checkBoot(&m, c.Boot); refusal != nil {
		return refusal
	}
	m.Addresses, m.Zone, m.Boot, m.Format, m.CommandMemory = c.Addresses, c.Zone, c.Boot, c.Format, c.CommandMemory
	if refusal := checkJoiner(&m.Joiner, r.settings); refusal != nil {
		return refusal
	}
	r.replace(i, m)
	return nil
}

func (r *Registry) setState(c *SetState, at int64) *Error {
	if c.State < Joining || c.State > Removed {
		return refuse(ErrInvalid, "state %d: want %d to %d", uint8(c.State), Joining, Removed)
	}
	if _, ok := r.Removed(c.ID); ok && c.State == Removed {
		return nil
	}
	i, refusal := r.memberIndex(c.ID)
	if refusal != nil {
		return refusal
	}
	m := r.members[i]
	if c.Boot != 0 {
		if refusal := checkBoot(&m, c.Boot); refusal != nil {
			return refusal
		}
	}
	if c.State == Removed {
		// The member itself sends this command, after handing over all its replicas. If it was marked down and up again
		// in the meantime, it may hold replicas again, and must leave anew.
		if m.State != Leaving {
			return refuse(ErrTransition, "node %s is %s: it has to be leaving before it has left", c.ID, m.State)
		}
		return r.remove(c.ID, false, at)
	}
	if m.State == c.State {
		return nil
	}
	if !slices.Contains(transitions[m.State], c.State) {
		return refuse(ErrTransition, "node %s is %s: it cannot become %s, only %v", c.ID, m.State, c.State, append(slices.Clone(transitions[m.State]), Removed))
	}
	m.State, m.Since = c.State, at
	r.replace(i, m)
	return nil
}

func (r *Registry) remove(id ident.NodeID, force bool, at int64) *Error {
	if _, ok := r.Removed(id); ok {
		return nil
	}
	i, refusal := r.memberIndex(id)
	if refusal != nil {
		return refusal
	}
	if r.members[i].State == Up && !force {
		return refuse(ErrTransition, "node %s is up: let it leave, or stop it and remove it when it is down", id)
	}
	if len(r.members) == 1 {
		return refuse(ErrLast, "node %s is the last member of cluster %s, which cannot be without one", id, r.cluster)
	}
	r.removeAt(i, at)
	return nil
}

// checkRevision refuses to remove a member if the registry has changed since the caller checked that the member is
// expendable.
func (r *Registry) checkRevision(id ident.NodeID, revision uint64) *Error {
	if revision != 0 && revision != r.revision {
		return refuse(ErrStale, "node %s: whether it can be removed was found out at revision %d of the members, the present one is %d: try again", id, revision, r.revision)
	}
	return nil
}

// replaceDead gives the ring position of a dead member to a new one, and removes the dead one.
func (r *Registry) replaceDead(c *Replace, at int64) *Error {
	i, refusal := r.memberIndex(c.Dead)
	if refusal != nil {
		return refusal
	}
	k, refusal := r.memberIndex(c.By)
	if refusal != nil {
		return refusal
	}
	if refusal := r.checkRevision(c.Dead, c.Revision); refusal != nil {
		return refusal
	}
	dead, by := r.members[i], r.members[k]
	switch {
	case dead.State != Down:
		return refuse(ErrTransition, "node %s is %s: only one that is down can be replaced", c.Dead, dead.State)
	case by.State != Up: // also if both are the same node
		return refuse(ErrTransition, "node %s is %s: only one that is up can take the place of another", c.By, by.State)
	case by.Admitted < dead.Admitted:
		return refuse(ErrTransition, "node %s has been a member for longer than node %s, and has a place of its own: start a new node, and let that one take the place", c.By, c.Dead)
	}
	by.ReplacedKey, by.Tokens, by.Weight = dead.ringKey(), dead.Tokens, dead.Weight
	r.members[k] = by
	r.inheritDiversions(c)
	r.removeAt(i, at)
	return nil
}

// removeAt removes the member at index i for good.
func (r *Registry) removeAt(i int, at int64) {
	id := r.members[i].ID
	r.members = slices.Delete(r.members, i, i+1)
	r.pruneDiversions()
	if len(r.removed) == MaxRemoved {
		r.removed = slices.Delete(r.removed, 0, 1)
	}
	r.removed = append(r.removed, RemovedMember{ID: id, Since: at})
	r.revision++
	r.ring = r.revision
}

func (r *Registry) addTablets(c *AddTablets) *Error {
	if i := slices.IndexFunc(c.First, func(s uint16) bool { return s >= slot.Count }); i >= 0 {
		return refuse(ErrInvalid, "a tablet at slot %d: want 0 to %d", c.First[i], slot.Count-1)
	}
	if next := r.slots.With(c.First...); next != r.slots {
		r.slots = next
		r.revision++
	}
	return nil
}

func (r *Registry) changeSettings(c *ChangeSettings) *Error {
	s := r.settings
	set(&s.Replicas, c.Replicas)
	set(&s.Tablets, c.Tablets)
	set(&s.ReplaceAfter, c.ReplaceAfter)
	set(&s.Format, c.Format)
	if !r.settings.Has(format.Transactions) && s.Has(format.Transactions) {
		s.SplitMultiKey = r.slots.Len() > 1
	}
	set(&s.SplitMultiKey, c.SplitMultiKey)
	if c.OrderedPipelines != nil {
		s.OrderedPipelines, s.IndependentPipelines, s.UnorderedPipelines = *c.OrderedPipelines, c.IndependentPipelines, c.UnorderedPipelines
	}
	set(&s.NeverSplit, c.NeverSplit)
	set(&s.LeaderZones, c.LeaderZones)
	if c.LeaderZones != nil && *c.LeaderZones != "" {
		if refusal := r.checkLeaderZones(*c.LeaderZones); refusal != nil {
			return refusal
		}
	}
	if err := s.Validate(); err != nil {
		return refuse(ErrInvalid, "settings: %v", err)
	}
	if s.Tablets != r.settings.Tablets {
		return refuse(ErrFixed, "tablets %d: the cluster was made with %d, and that cannot be changed", s.Tablets, r.settings.Tablets)
	}
	if s.Format < r.settings.Format {
		return refuse(ErrFixed, "format %d: %d is in use already, and older ones do not come back", s.Format, r.settings.Format)
	}
	if common := r.CommonFormat(); s.Format > common {
		return refuse(ErrFormat, "format %d: not every member knows it yet, want at most %d", s.Format, common)
	}
	if err := r.policies.CheckReplicas(s.Replicas); err != nil {
		return refuse(ErrInvalid, "%v", err)
	}
	if s != r.settings {
		r.settings = s
		r.revision++
	}
	return nil
}

func set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// insert adds a member and its tokens to the ring.
func (r *Registry) insert(m Member) {
	m.Key, m.Tokens = slices.Clone(m.Key), slices.Clone(m.Tokens) // the command's bytes may belong to the caller
	r.revision++
	m.Admitted = r.revision
	i, _ := r.find(m.ID)
	r.members = slices.Insert(r.members, i, m)
	r.ring = r.revision
}

// replace stores m in place of the member at index i. If they are equal, the revision stays.
func (r *Registry) replace(i int, m Member) {
	if !r.members[i].equal(&m) {
		r.members[i] = m
		r.revision++
	}
}

// checkJoiner validates a joiner, and refuses it if its version is too old for the cluster.
func checkJoiner(j *Joiner, s Settings) *Error {
	if id := ident.NodeOf(j.Key); id != j.ID {
		return refuse(ErrOtherKey, "node %s: the key that it shows is that of %s", j.ID, id)
	}
	if err := j.validate(); err != nil {
		return refuse(ErrInvalid, "node %s: %v", j.ID, err)
	}
	if j.CommandMemory != 0 && !s.Has(format.CommandMemory) {
		return refuse(ErrFormat, "node %s names its memory, which needs format %d", j.ID, format.CommandMemory.Since)
	}
	if j.Format < s.Format {
		return refuse(ErrFormat, "node %s knows formats up to %d, the cluster uses %d: start it with a newer version", j.ID, j.Format, s.Format)
	}
	return nil
}

func checkBoot(m *Member, boot uint64) *Error {
	if boot < m.Boot {
		return refuse(ErrOldBoot, "node %s shows boot %d, but it has been started for the %d. time since: a copy of its data directory, or one that was restored, cannot take its place", m.ID, boot, m.Boot)
	}
	return nil
}

// sharedToken returns a token of taken that has the same position as one of wanted.
func sharedToken(taken, wanted []ring.Token) (ring.Token, bool) {
	at := make(map[ring.ID]bool, len(wanted))
	for _, t := range wanted {
		at[t.ID] = true
	}
	for _, t := range taken {
		if at[t.ID] {
			return t, true
		}
	}
	return ring.Token{}, false
}

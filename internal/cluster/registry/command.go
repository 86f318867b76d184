package registry

import (
	"crypto/ed25519"
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/acl"
)

// Command changes the registry. Exactly one field is set, apart from IfAttempt.
type Command struct {
	Init           *Init           `json:"init,omitempty"`
	Admit          *Admit          `json:"admit,omitempty"`
	Update         *Update         `json:"update,omitempty"`
	SetState       *SetState       `json:"set_state,omitempty"`
	Remove         *Remove         `json:"remove,omitempty"`
	Replace        *Replace        `json:"replace,omitempty"`
	ChangeSettings *ChangeSettings `json:"change_settings,omitempty"`
	Restart        *Restart        `json:"restart,omitempty"`
	AddTablets     *AddTablets     `json:"add_tablets,omitempty"`

	AddJoinToken    *AddJoinToken    `json:"add_join_token,omitempty"`
	RemoveJoinToken *RemoveJoinToken `json:"remove_join_token,omitempty"`
	SetParameters   *SetParameters   `json:"set_parameters,omitempty"`

	BeginLayout *BeginLayout `json:"begin_layout,omitempty"`
	EndLayout   *EndLayout   `json:"end_layout,omitempty"`

	BeginMove   *BeginMove   `json:"begin_move,omitempty"`
	TurnMove    *TurnMove    `json:"turn_move,omitempty"`
	NoteMove    *NoteMove    `json:"note_move,omitempty"`
	EndMove     *EndMove     `json:"end_move,omitempty"`
	AdoptLayout *slot.Layout `json:"adopt_layout,omitempty"`
	NoteRescue  *NoteRescue  `json:"note_rescue,omitempty"`

	Writable       *SetWritable    `json:"writable,omitempty"`
	SettleWritable *SettleWritable `json:"settle_writable,omitempty"`

	ChangePolicy *policy.Change `json:"change_policy,omitempty"`
	ChangeUsers  *acl.Change    `json:"change_users,omitempty"`

	ChangeAuthorities *ChangeAuthorities `json:"change_authorities,omitempty"`

	Divert    *Divert    `json:"divert,omitempty"`
	SetWeight *SetWeight `json:"set_weight,omitempty"`

	// IfAttempt, if not nil, has the command refused as ErrAttempt unless the parameter LatestAttempt has this value. It needs
	// format.Attempts.
	IfAttempt *string `json:"if_attempt,omitempty"`
}

// Init creates the cluster. It succeeds only once. The first member is up at once.
type Init struct {
	Cluster  ident.ClusterID `json:"cluster"`
	Settings Settings        `json:"settings"`
	First    Joiner          `json:"first"`
	// JoinToken is the first join token, which is valid until it is removed; nil if there is none.
	JoinToken *jointoken.Verifier `json:"join_token,omitempty"`
	// Slots are the tablets to begin with; nil means Settings.Tablets of equal size. Only simulations set it.
	Slots *slot.Map `json:"-"`
	// Parameters are the first ones of CONFIG SET. They need no encoding, because the creator applies Init without a log.
	Parameters map[string]string `json:"-"`
}

// Admit makes a node a member in the state joining. If the node is a member already, because the answer to its first
// attempt was lost, Admit has the effect of Update, and the recorded tokens stay.
type Admit struct {
	Joiner Joiner `json:"joiner"`
	// Ring is the Registry.Ring for which the tokens were chosen; 0 disables the check. If the ring has changed since,
	// the command is refused as ErrStale, so that nodes that join at the same moment do not all split the same arcs.
	Ring uint64 `json:"ring,omitempty"`
	// Token is the public key of the join token with which the node applies, and Application its proof (package
	// jointoken). Both are empty if the leader asks for no token.
	Token       ed25519.PublicKey `json:"token,omitempty"`
	Application []byte            `json:"application,omitempty"`
}

// Update records the new boot, addresses, zone, format and memory of a member that has started again. Its state stays.
type Update struct {
	ID        ident.NodeID      `json:"id"`
	Key       ed25519.PublicKey `json:"key"`
	Addresses Addresses         `json:"addresses"`
	Zone      string            `json:"zone,omitempty"`
	Boot      uint64            `json:"boot"`
	Format    uint32            `json:"format"`

	CommandMemory uint32 `json:"command_mib,omitempty"`
}

// UpdateOf returns the Update with the values of a joiner.
func UpdateOf(j Joiner) Update {
	return Update{ID: j.ID, Key: j.Key, Addresses: j.Addresses, Zone: j.Zone, Boot: j.Boot, Format: j.Format, CommandMemory: j.CommandMemory}
}

// SetState changes the state of a member. If Boot is not 0 and the member has started again since that boot, the
// command is refused as ErrOldBoot, because the state was observed on an earlier process.
type SetState struct {
	ID    ident.NodeID `json:"id"`
	State State        `json:"state"`
	Boot  uint64       `json:"boot,omitempty"`
}

// Remove removes a member for good. A member that is up is removed only with Force. Removing it again has no effect.
type Remove struct {
	ID    ident.NodeID `json:"id"`
	Force bool         `json:"force,omitempty"`
	// Revision is the revision at which the caller found that no tablet needs the member; 0 disables the check. If the
	// registry has changed since, the command is refused as ErrStale.
	Revision uint64 `json:"revision,omitempty"`
}

// Replace removes a member that is down and gives its tokens to another member, which gives up its own tokens. So all
// replicas of the dead member move to the new one alone. The new member must be up, and admitted after the dead one: a
// new node holds little data that would have to move from its old position.
type Replace struct {
	Dead ident.NodeID `json:"dead"`
	By   ident.NodeID `json:"by"`
	// Revision has the same meaning as in Remove.
	Revision uint64 `json:"revision,omitempty"`
}

// RequireRevision sets the revision that a Remove or a Replace requires.
func (c *Command) RequireRevision(revision uint64) {
	switch {
	case c.Remove != nil:
		c.Remove.Revision = revision
	case c.Replace != nil:
		c.Replace.Revision = revision
	}
}

// ChangeSettings changes the settings that are not nil.
type ChangeSettings struct {
	Replicas     *int           `json:"replicas,omitempty"`
	Tablets      *int           `json:"tablets,omitempty"` // refused as ErrFixed if it differs
	ReplaceAfter *time.Duration `json:"replace_after,omitempty"`
	Format       *uint32        `json:"format,omitempty"`

	// A cluster in format 1 must not get the following fields: its older nodes cannot decode them.
	SplitMultiKey    *bool `json:"split_multi_key,omitempty"`
	OrderedPipelines *bool `json:"ordered_pipelines,omitempty"`
	NeverSplit       *bool `json:"never_split,omitempty"`

	// IndependentPipelines is part of a change of OrderedPipelines, which otherwise ends it. A cluster in format 2 must not get it.
	IndependentPipelines bool `json:"independent_pipelines,omitempty"`
	// UnorderedPipelines is like IndependentPipelines. A cluster before format 6 must not get it.
	UnorderedPipelines bool `json:"unordered_pipelines,omitempty"`

	// A cluster in format 4 must not get LeaderZones.
	LeaderZones *string `json:"leader_zones,omitempty"`
}

// AddTablets records tablets that splits have created. Only the log of a tablet decides about its split, so the registry
// may learn of it late or several times.
type AddTablets struct {
	// First are the first slots of the new tablets.
	First []uint16 `json:"first"`
}

var errOneOf = errors.New("want exactly one of init, admit, update, set_state, remove, replace, change_settings, restart, add_tablets, add_join_token, remove_join_token, set_parameters, begin_layout, end_layout, change_policy")

// check returns an error unless exactly one field is set.
func (c *Command) check() error {
	n := 0
	for _, set := range []bool{c.Init != nil, c.Admit != nil, c.Update != nil, c.SetState != nil, c.Remove != nil, c.Replace != nil, c.ChangeSettings != nil, c.Restart != nil, c.AddTablets != nil, c.AddJoinToken != nil, c.RemoveJoinToken != nil, c.SetParameters != nil, c.BeginLayout != nil, c.EndLayout != nil, c.BeginMove != nil, c.TurnMove != nil, c.NoteMove != nil, c.EndMove != nil, c.AdoptLayout != nil, c.NoteRescue != nil, c.Writable != nil, c.SettleWritable != nil, c.ChangePolicy != nil, c.ChangeAuthorities != nil, c.ChangeUsers != nil, c.Divert != nil, c.SetWeight != nil} {
		if set {
			n++
		}
	}
	if n != 1 {
		return errOneOf
	}
	return nil
}

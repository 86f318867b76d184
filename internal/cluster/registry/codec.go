package registry

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/acl"
)

// The largest encodings, in bytes.
const (
	MaxEncoded = 32 << 20
	MaxCommand = 64 << 10
)

// encoded is the JSON form of the registry.
type encoded struct {
	Cluster  ident.ClusterID `json:"cluster"`
	Revision uint64          `json:"revision"`
	Ring     uint64          `json:"ring"`
	Settings Settings        `json:"settings"`
	// Slots are the first slots of the tablets. They are omitted while the tablets are those that the cluster began with.
	Slots   []uint16        `json:"slots,omitempty"`
	Members []Member        `json:"members"`
	Removed []RemovedMember `json:"removed"`
	// Former lists the clusters that this one was recovered from, the newest last.
	Former   []ident.ClusterID `json:"former,omitempty"`
	Restarts []Restart         `json:"restarts,omitempty"`
	Tokens   []JoinToken       `json:"join_tokens,omitempty"`

	Parameters map[string]string `json:"parameters,omitempty"`

	Layout    *slot.Layout `json:"layout,omitempty"`
	Withdrawn Withdrawn    `json:"withdrawn,omitzero"`
	Move      Move         `json:"move,omitzero"`
	Rescue    Rescue       `json:"rescue,omitzero"`
	Released  []string     `json:"released,omitempty"`

	Policies policy.Policies `json:"policies,omitempty"`
	Users    acl.Users       `json:"users,omitzero"`

	Authorities Authorities `json:"authorities,omitzero"`

	Diversions []placement.Diversion `json:"diversions,omitempty"`
}

// decodeSlots returns the tablets that begin at the given slots, of a cluster that began with the given number of tablets;
// 0 means that there is no cluster.
func decodeSlots(first []uint16, tablets int) (*slot.Map, error) {
	switch {
	case len(first) == 0 && tablets == 0:
		return nil, nil
	case len(first) == 0:
		return slot.Uniform(tablets), nil
	case tablets == 0:
		return nil, fmt.Errorf("%d tablets without a cluster", len(first))
	}
	return slot.NewMap(first)
}

// Encode returns the encoded registry. Equal registries have equal bytes.
func (r *Registry) Encode() []byte {
	e := encoded{r.cluster, r.revision, r.ring, r.settings, nil, r.members, r.removed, r.former, r.restarts, r.tokens, r.parameters, r.layout, r.withdrawn, r.move, r.rescue, r.released, r.policies, r.users, r.authorities, r.diversions}
	if r.slots != nil && !r.slots.Equal(slot.Uniform(r.settings.Tablets)) {
		e.Slots = r.slots.First()
	}
	if e.Members == nil {
		e.Members = []Member{}
	}
	if e.Removed == nil {
		e.Removed = []RemovedMember{}
	}
	// Invariant: all values accepted by Apply and Decode can be written as JSON.
	b, err := marshal(e)
	if err != nil {
		panic(fmt.Sprintf("registry: encode: %v", err))
	}
	return b
}

// Decode decodes the bytes of Registry.Encode. It returns an error if they break an invariant of the registry, and
// ErrFormat if the cluster uses a format that this version does not know.
func Decode(b []byte) (*Registry, error) {
	if len(b) > MaxEncoded {
		return nil, fmt.Errorf("decode registry: %d bytes: want at most %d", len(b), MaxEncoded)
	}
	var used struct{ Settings struct{ Format uint32 } }
	if json.Unmarshal(b, &used) == nil && used.Settings.Format > Format {
		return nil, refuse(ErrFormat, "the cluster uses format %d, this version knows formats up to %d: start a newer version", used.Settings.Format, Format)
	}
	var e encoded
	if err := unmarshal(b, &e); err != nil {
		return nil, fmt.Errorf("decode registry: %w", err)
	}
	return e.registry()
}

// registry returns the registry, or an error if it breaks an invariant.
func (e *encoded) registry() (*Registry, error) {
	r := &Registry{e.Cluster, e.Revision, e.Ring, e.Settings, nil, e.Members, e.Removed, e.Former, e.Restarts, e.Tokens, e.Parameters, e.Layout, e.Withdrawn, e.Move, e.Rescue, e.Released, e.Policies, e.Users, e.Authorities, e.Diversions}
	if err := r.validate(); err != nil {
		return nil, fmt.Errorf("decode registry: %w", err)
	}
	var err error
	r.slots, err = decodeSlots(e.Slots, r.settings.Tablets)
	if err != nil {
		return nil, fmt.Errorf("decode registry: %w", err)
	}
	return r, nil
}

// Encode returns the encoded command, or an error if it does not have exactly one field or is too long.
func (c Command) Encode() ([]byte, error) {
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	b, err := marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	if len(b) > c.maxEncoded() {
		return nil, fmt.Errorf("encode command: %d bytes: want at most %d", len(b), c.maxEncoded())
	}
	return b, nil
}

// DecodeCommand decodes the bytes of Command.Encode. It does not validate the values; Apply does.
func DecodeCommand(b []byte) (Command, error) {
	if users, layout := bytes.HasPrefix(b, []byte(`{"change_users":`)), bytes.HasPrefix(b, []byte(`{"adopt_layout":`)); len(b) > MaxCommand &&
		(!users || len(b) > maxUsersCommand) && (!layout || len(b) > maxLayoutCommand) {
		return Command{}, fmt.Errorf("decode command: %d bytes: want at most %d", len(b), MaxCommand)
	}
	var c Command
	if err := unmarshal(b, &c); err != nil {
		return Command{}, fmt.Errorf("decode command: %w", err)
	}
	if err := c.check(); err != nil {
		return Command{}, fmt.Errorf("decode command: %w", err)
	}
	return c, nil
}

func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimRight(b.Bytes(), "\n"), nil
}

// unmarshal decodes one JSON object. Unknown fields and trailing bytes are errors.
func unmarshal(b []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return err
	}
	if _, err := dec.Token(); err != io.EOF {
		return errors.New("something follows the object")
	}
	return nil
}

// validate returns an error if the registry breaks an invariant of Apply.
func (r *Registry) validate() error {
	if err := r.authorities.check(r.settings); err != nil {
		return err
	}
	if refusal := r.checkDiversions(r.diversions); refusal != nil {
		return refusal
	}
	if r.cluster.IsZero() {
		if r.revision != 0 || r.ring != 0 || r.settings != (Settings{}) || len(r.members)+len(r.removed)+len(r.former)+len(r.restarts)+len(r.tokens)+len(r.parameters)+len(r.policies)+len(r.users.List)+len(r.released) != 0 || r.move != (Move{}) || r.rescue != (Rescue{}) || r.layout != nil || r.withdrawn != (Withdrawn{}) {
			return errors.New("members or settings without a cluster")
		}
		return nil
	}
	if err := r.settings.Validate(); err != nil {
		return err
	}
	if len(r.members) < 1 || len(r.members) > r.settings.maxMembers() || len(r.removed) > MaxRemoved {
		return fmt.Errorf("%d members and %d removed: want 1 to %d, at most %d", len(r.members), len(r.removed), r.settings.maxMembers(), MaxRemoved)
	}
	if len(r.former) > maxFormer {
		return fmt.Errorf("recovered from %d clusters: want at most %d", len(r.former), maxFormer)
	}
	if !validRestarts(r.restarts) {
		return fmt.Errorf("%d restarted tablets: want at most %d, in order", len(r.restarts), maxRestarts)
	}
	if err := checkJoinTokens(r.tokens); err != nil {
		return err
	}
	if refusal := checkParameters(r.parameters); refusal != nil {
		return refusal
	}
	if err := checkLayout(r.layout); err != nil {
		return err
	}
	if !r.rescue.valid() {
		return fmt.Errorf("the search after a recovery: %+v", r.rescue)
	}
	if refusal := checkReleased(r.released); refusal != nil {
		return refusal
	}
	if err := r.policies.Check(r.settings.Replicas); err != nil {
		return err
	}
	if err := r.users.Check(); err != nil {
		return err
	}
	if r.ring < 1 || r.ring > r.revision {
		return fmt.Errorf("ring of revision %d at revision %d", r.ring, r.revision)
	}
	tokens := 0
	for i := range r.members {
		m := &r.members[i]
		if i > 0 && r.members[i-1].ID.Compare(m.ID) >= 0 {
			return fmt.Errorf("member %s is out of order", m.ID)
		}
		if refusal := checkJoiner(&m.Joiner, r.settings); refusal != nil {
			return refusal
		}
		if m.State < Joining || m.State >= Removed || m.Since < 0 {
			return fmt.Errorf("member %s: %v since %d", m.ID, m.State, m.Since)
		}
		if m.Admitted < 1 || m.Admitted > r.ring || len(m.ReplacedKey) != 0 && len(m.ReplacedKey) != ed25519.PublicKeySize {
			return fmt.Errorf("member %s: admitted at revision %d, in a place of %d bytes", m.ID, m.Admitted, len(m.ReplacedKey))
		}
		tokens += len(m.Tokens)
	}
	if tokens > MaxTokens {
		return fmt.Errorf("%d tokens: want at most %d", tokens, MaxTokens)
	}
	seen := make(map[ident.NodeID]bool, len(r.removed))
	for _, g := range r.removed {
		if _, member := r.find(g.ID); member || seen[g.ID] || g.ID.IsZero() || g.Since < 0 {
			return fmt.Errorf("removed node %s: listed twice, still a member, or without a time", g.ID)
		}
		seen[g.ID] = true
	}
	return nil
}

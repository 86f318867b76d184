package registry

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/redis/acl"
)

// Registry holds the members of a cluster and its settings. The zero value belongs to no cluster; only Init changes it.
type Registry struct {
	cluster  ident.ClusterID
	revision uint64
	ring     uint64
	settings Settings
	slots    *slot.Map       // nil before Init
	members  []Member        // ascending by ID; entries are replaced, never changed in place
	removed  []RemovedMember // in the order of removal
	former   []ident.ClusterID
	restarts []Restart // ascending by tablet; never changed in place
	tokens   []JoinToken
	// parameters are those of CONFIG SET; never changed in place
	parameters map[string]string
	layout     *slot.Layout // never changed in place
	withdrawn  Withdrawn
	move       Move
	rescue     Rescue
	released   []string // never changed in place
	policies   policy.Policies
	users      acl.Users

	authorities Authorities
	diversions  []placement.Diversion // ascending by slots; never changed in place
}

// Cluster returns the identifier of the cluster; zero before Init.
func (r *Registry) Cluster() ident.ClusterID { return r.cluster }

// Revision counts the changes. It is 1 after Init.
func (r *Registry) Revision() uint64 { return r.revision }

// Ring returns the revision at which the tokens on the ring last changed, for Admit.Ring.
func (r *Registry) Ring() uint64 { return r.ring }

// Settings returns the settings in force; zero before Init.
func (r *Registry) Settings() Settings { return r.settings }

// Slots returns the tablets of the cluster and their slots; nil before Init.
func (r *Registry) Slots() *slot.Map { return r.slots }

// Members returns all members except the removed ones, ascending by identifier.
func (r *Registry) Members() []Member { return slices.Clone(r.members) }

// Member returns a member that is not removed.
func (r *Registry) Member(id ident.NodeID) (Member, bool) {
	i, ok := r.find(id)
	if !ok {
		return Member{}, false
	}
	return r.members[i], true
}

// Removed returns the record of a removed node, if it is still remembered.
func (r *Registry) Removed(id ident.NodeID) (RemovedMember, bool) {
	i := slices.IndexFunc(r.removed, func(g RemovedMember) bool { return g.ID == id })
	if i < 0 {
		return RemovedMember{}, false
	}
	return r.removed[i], true
}

// RemovedMembers returns the removed nodes that are still remembered, in the order of their removal.
func (r *Registry) RemovedMembers() []RemovedMember { return slices.Clone(r.removed) }

// Zone returns the zone of a member; "" if the node is not a member. It is a placement.ZoneOf.
func (r *Registry) Zone(id ident.NodeID) string {
	m, _ := r.Member(id)
	return m.Zone
}

// Tokens returns the tokens of the members that keep accepts; nil accepts all.
func (r *Registry) Tokens(keep func(*Member) bool) []ring.Token {
	var tokens []ring.Token
	for i := range r.members {
		if m := &r.members[i]; keep == nil || keep(m) {
			tokens = append(tokens, m.RingTokens()...)
		}
	}
	return tokens
}

// CommonFormat returns the newest format that every member knows; 0 before Init.
func (r *Registry) CommonFormat() uint32 {
	if len(r.members) == 0 {
		return 0
	}
	return slices.MinFunc(r.members, func(a, b Member) int { return cmp.Compare(a.Format, b.Format) }).Format
}

// CommandMemory returns the least Joiner.CommandMemory of all members, or 0 if none has one.
func (r *Registry) CommandMemory() (least uint32) {
	for i := range r.members {
		if own := r.members[i].CommandMemory; own != 0 && (least == 0 || own < least) {
			least = own
		}
	}
	return least
}

// Find returns the member with an identifier that begins with prefix. The error is ErrAmbiguous if there are several,
// and ErrRemoved if only a removed member matches.
func (r *Registry) Find(prefix string) (Member, error) {
	p := strings.ToLower(prefix)
	if p == "" || len(p) > 2*ident.Size || strings.Trim(p, "0123456789abcdef") != "" {
		return Member{}, refuse(ErrInvalid, "node %.64q: want the first digits of its id, 1 to %d hexadecimal digits", prefix, 2*ident.Size)
	}
	var found []Member
	for _, m := range r.members {
		if strings.HasPrefix(m.ID.String(), p) {
			found = append(found, m)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return Member{}, refuse(ErrAmbiguous, "node %q: %d members begin so, %s and %s among them; give more digits", prefix, len(found), found[0].ID, found[1].ID)
	}
	for _, g := range r.removed {
		if strings.HasPrefix(g.ID.String(), p) {
			return Member{}, refuse(ErrRemoved, "node %s has been removed from the cluster", g.ID)
		}
	}
	return Member{}, refuse(ErrUnknown, "node %q: no member begins so", prefix)
}

// Clone returns an independent copy of r.
func (r *Registry) Clone() *Registry {
	c := *r
	c.members, c.removed = slices.Clone(r.members), slices.Clone(r.removed)
	c.former, c.tokens = slices.Clone(r.former), slices.Clone(r.tokens)
	return &c
}

func (r *Registry) find(id ident.NodeID) (int, bool) {
	return sort.Find(len(r.members), func(i int) int { return id.Compare(r.members[i].ID) }) // by index: members are large, and a callback with values would copy them
}

// memberIndex returns the index of a member, or a refusal if the node was removed or never was a member.
func (r *Registry) memberIndex(id ident.NodeID) (int, *Error) {
	if i, ok := r.find(id); ok {
		return i, nil
	}
	if _, ok := r.Removed(id); ok {
		return 0, r.refuseRemoved(id)
	}
	return 0, refuse(ErrUnknown, "node %s is not a member of cluster %s", id, r.cluster)
}

func (r *Registry) refuseRemoved(id ident.NodeID) *Error {
	return refuse(ErrRemoved, "node %s left or was removed from cluster %s for good; to come back it must start with a new data directory, as a new node", id, r.cluster)
}

func sameKey(m *Member, key []byte) *Error {
	if !bytes.Equal(m.Key, key) {
		return refuse(ErrOtherKey, "node %s: another key is recorded for it than the one shown", m.ID)
	}
	return nil
}

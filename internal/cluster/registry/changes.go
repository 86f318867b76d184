package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// The registry grows with the cluster, and a revision changes little of it. So nodes send each other the changes. These name no
// particular field apart from the members: a new field of the registry travels without further code.

// changes is the JSON form of the difference between an older registry and a newer one.
type changes struct {
	// Revision and Sum are the revision of the newer registry, and the SHA-256 of its encoding.
	Revision uint64 `json:"revision"`
	Sum      []byte `json:"sum"`
	// Members are the new and the changed ones, Removed those that were removed since.
	Members []Member        `json:"members,omitempty"`
	Removed []RemovedMember `json:"removed,omitempty"`
	// Fields are all other fields of the encoding that have changed. null stands for a field that is omitted now.
	Fields fields `json:"fields"`
}

// fields are the fields of an encoded registry, by name.
type fields map[string]json.RawMessage

// fields returns the fields of the encoding, with no members in them.
func (r *Registry) fields() (f fields) {
	rest := *r
	rest.members, rest.removed = nil, nil
	if err := json.Unmarshal(rest.Encode(), &f); err != nil {
		panic(fmt.Sprintf("registry: read the own encoding: %v", err))
	}
	return f
}

// History records the revision at which a node has seen the last change of each part of the registry. It holds no old values. The
// zero value is empty.
type History struct {
	first   uint64 // the oldest revision that the node has seen
	changed uint64 // see Rearranged
	latest  *Registry
	sum     []byte // of latest; nil until needed
	fields  fields
	fieldAt map[string]uint64
	nodeAt  map[ident.NodeID]uint64
}

// First returns the oldest revision that the node has seen.
func (h *History) First() uint64 { return h.first }

// Rearranged returns the latest revision that may concern the tablets or their placement. Those after it have changed only
// parameters, users or join tokens. A continuous backup changes a parameter every few seconds.
func (h *History) Rearranged() uint64 { return h.changed }

// Add records a newer registry, which must not change afterwards. It reports whether more has changed than the members and the
// tablets.
func (h *History) Add(r *Registry) (settingsChanged bool) {
	old, oldFields := h.latest, h.fields
	h.latest, h.fields, h.sum = r, r.fields(), nil
	if old == nil {
		h.first, h.fieldAt, h.nodeAt = r.revision, map[string]uint64{}, map[ident.NodeID]uint64{}
		h.changed = r.revision
		return false
	}
	for _, names := range []fields{oldFields, h.fields} {
		for name := range names {
			if !bytes.Equal(oldFields[name], h.fields[name]) {
				h.fieldAt[name] = r.revision
				settingsChanged = settingsChanged || name != "revision" && name != "ring" && name != "slots" && name != "diversions"
				if name != "revision" && name != "parameters" && name != "users" && name != "join_tokens" {
					h.changed = r.revision
				}
			}
		}
	}
	for i := range r.members {
		m := &r.members[i]
		if k, ok := old.find(m.ID); !ok || !m.equal(&old.members[k]) {
			h.nodeAt[m.ID], h.changed = r.revision, r.revision
		}
	}
	forgotten := old.removedSet()
	for _, g := range r.removed {
		if !forgotten[g.ID] {
			h.nodeAt[g.ID], h.changed = r.revision, r.revision
		}
		delete(forgotten, g.ID)
	}
	for id := range forgotten {
		delete(h.nodeAt, id)
	}
	return settingsChanged
}

func (r *Registry) removedSet() map[ident.NodeID]bool {
	set := make(map[ident.NodeID]bool, len(r.removed))
	for _, g := range r.removed {
		set[g.ID] = true
	}
	return set
}

// Changes returns the encoded changes from a revision to the latest registry, whose encoding is given. ok is false if the history
// begins after that revision.
func (h *History) Changes(since uint64, encoded []byte) (b []byte, ok bool) {
	if h.latest == nil || since < h.first {
		return nil, false
	}
	if h.sum == nil {
		sum := sha256.Sum256(encoded)
		h.sum = sum[:]
	}
	c := changes{Revision: h.latest.revision, Sum: h.sum, Fields: fields{}}
	for name, at := range h.fieldAt {
		if at > since {
			c.Fields[name] = h.fields[name]
		}
	}
	for i := range h.latest.members {
		if m := &h.latest.members[i]; h.nodeAt[m.ID] > since {
			c.Members = append(c.Members, *m)
		}
	}
	for _, g := range h.latest.removed {
		if h.nodeAt[g.ID] > since {
			c.Removed = append(c.Removed, g)
		}
	}
	b, err := marshal(c)
	return b, err == nil
}

// With returns the registry that the output of History.Changes leads to, and its encoding. It returns r and nil if r is at least as
// new. After an error the caller needs the whole registry. That happens without any damage if the sender has skipped the revision
// of r, and a later one has undone its change.
func (r *Registry) With(encodedChanges []byte) (*Registry, []byte, error) {
	if len(encodedChanges) > MaxEncoded {
		return nil, nil, fmt.Errorf("changes of the registry: %d bytes: want at most %d", len(encodedChanges), MaxEncoded)
	}
	var c changes
	if err := unmarshal(encodedChanges, &c); err != nil {
		return nil, nil, fmt.Errorf("changes of the registry: %w", err)
	}
	if c.Revision <= r.revision {
		return r, nil, nil
	}
	next, err := r.change(&c)
	if err != nil {
		return nil, nil, fmt.Errorf("changes of the registry: %w", err)
	}
	b := next.Encode()
	if sum := sha256.Sum256(b); !bytes.Equal(sum[:], c.Sum) || len(b) > MaxEncoded {
		return nil, nil, errors.New("changes of the registry: they lead to another registry than the sender's")
	}
	return next, b, nil
}

// change returns a valid registry with the changes.
func (r *Registry) change(c *changes) (*Registry, error) {
	f := r.fields()
	maps.Copy(f, c.Fields)
	maps.DeleteFunc(f, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
	b, err := marshal(f)
	if err != nil {
		return nil, err
	}
	var e encoded
	if err := unmarshal(b, &e); err != nil {
		return nil, err
	}
	if e.Settings.Format > Format {
		return nil, ErrFormat
	}
	removed, replaced := r.removedSet(), map[ident.NodeID]bool{}
	e.Removed = slices.Clone(r.removed)
	for _, g := range c.Removed {
		replaced[g.ID] = true
		if !removed[g.ID] {
			e.Removed = append(e.Removed, g)
		}
	}
	e.Removed = e.Removed[max(len(e.Removed)-MaxRemoved, 0):]
	for i := range c.Members {
		replaced[c.Members[i].ID] = true
	}
	e.Members = append(slices.DeleteFunc(r.Members(), func(m Member) bool { return replaced[m.ID] }), c.Members...)
	slices.SortFunc(e.Members, func(a, b Member) int { return a.ID.Compare(b.ID) })
	return e.registry()
}

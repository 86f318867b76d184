package stream

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A consumer group refers to an entry until it has delivered the entry and a consumer has acknowledged it. The commands in this file delete
// entries with regard to these references.

// policy tells what the deletion of an entry does about the groups that refer to it.
type policy uint8

const (
	noPolicy    policy = iota // none is given, which means keepRefs
	keepRefs                  // the entry stays pending, as after XDEL
	deleteRefs                // no group has it pending any more
	onlyIfAcked               // it is not deleted
)

// policyOf returns the policy that a word names, or noPolicy.
func policyOf(word []byte) policy {
	switch {
	case eval.EqualFold(word, "keepref"):
		return keepRefs
	case eval.EqualFold(word, "delref"):
		return deleteRefs
	case eval.EqualFold(word, "acked"):
		return onlyIfAcked
	}
	return noPolicy
}

// references applies a policy to the groups of a stream.
type references struct {
	policy policy
	// groups is empty if the policy does not look at them. changed tells which of them have to be saved.
	groups  []collection.Group
	changed []bool
	// delivered is the ID up to which all groups have delivered the entries.
	delivered collection.StreamID
}

func referencesOf(x *collection.Stream, p policy) *references {
	r := &references{policy: p, delivered: collection.LastStreamID}
	if p == deleteRefs || p == onlyIfAcked {
		x.Groups(func(g collection.Group) {
			r.groups, r.changed = append(r.groups, g), append(r.changed, false)
			if g.Last.Compare(r.delivered) < 0 {
				r.delivered = g.Last
			}
		})
	}
	return r
}

// undelivered reports whether the policy keeps an entry, and all later ones, because a group has not delivered it.
func (r *references) undelivered(id collection.StreamID) bool {
	return r.policy == onlyIfAcked && id.Compare(r.delivered) > 0
}

// keeps reports whether the policy forbids the deletion of an entry.
func (r *references) keeps(id collection.StreamID) bool {
	if r.policy != onlyIfAcked {
		return false
	}
	if r.undelivered(id) {
		return true
	}
	for i := range r.groups {
		if _, pending := r.groups[i].Entry(id); pending {
			return true
		}
	}
	return false
}

// deleted applies the policy to an entry that the stream no longer has.
func (r *references) deleted(id collection.StreamID) {
	if r.policy != deleteRefs {
		return
	}
	for i := range r.groups {
		r.changed[i] = r.groups[i].Acknowledge(id) || r.changed[i]
	}
}

func (r *references) save() {
	for i := range r.groups {
		if r.changed[i] {
			r.groups[i].Save()
		}
	}
}

// trimBatch is how many entries trim finds before it deletes them, because a stream must not change while it is read.
const trimBatch = 128

// leastKept is how many kept entries trim may step over even with a low limit, so that a few pending entries do not stop it.
const leastKept = 1000

// trim is like collection.Stream.Trim with the policy. It steps over the entries that the policy keeps, but limit bounds these too: each
// call meets them again.
func (r *references) trim(x *collection.Stream, length uint64, below collection.StreamID, limit uint64) (deleted uint64) {
	if len(r.groups) == 0 {
		return x.Trim(length, below, limit)
	}
	most := min(limit, x.Length-min(length, x.Length))
	steps := max(limit, leastKept)
	var batch []collection.StreamID
	for from, more := (collection.StreamID{}), most > 0; more; batch = batch[:0] {
		more = false
		x.Range(from, collection.LastStreamID, func(id collection.StreamID, _ collection.Fields) bool {
			if id.Compare(below) >= 0 || r.undelivered(id) {
				return false
			}
			if r.keeps(id) {
				steps--
				return steps > 0
			}
			batch, deleted = append(batch, id), deleted+1
			from, more = id, deleted < most && len(batch) == trimBatch
			return deleted < most && !more
		})
		for _, id := range batch {
			x.Cut(id)
			r.deleted(id)
		}
	}
	r.save()
	return deleted
}

// cutHighest trims the entry with the highest possible ID, which is below no bound, and returns 1 if it did.
func (r *references) cutHighest(x *collection.Stream) (deleted uint64) {
	id := collection.LastStreamID
	if _, exists := x.Get(id); !exists || r.keeps(id) {
		return 0
	}
	x.Cut(id)
	r.deleted(id)
	r.save()
	return 1
}

// The replies of XDELEX and XACKDEL for an ID.
const (
	entryUnknown = -1
	entryDeleted = 1
	entryKept    = 2
)

// deletion holds the options of XDELEX and XACKDEL.
type deletion struct {
	policy policy
	ids    [][]byte
}

func parseDeletion(words [][]byte) (d deletion, problem string) {
	for len(words) > 0 {
		switch p := policyOf(words[0]); {
		case p != noPolicy && d.policy == noPolicy:
			d.policy, words = p, words[1:]
		case eval.EqualFold(words[0], "ids") && len(words) > 1:
			n, ok := resp.ParseInt(words[1])
			if !ok || n < 1 {
				return d, "ERR Number of IDs must be a positive integer"
			}
			if n > int64(len(words)-2) {
				return d, "ERR The `numids` parameter must match the number of arguments"
			}
			d.ids, words = words[2:2+n], words[2+n:]
		default:
			return d, eval.ErrSyntax
		}
	}
	if d.ids == nil {
		return d, "ERR IDS option is required"
	}
	return d, ""
}

func evalXDelEx(v eval.View, args [][]byte, out []byte) []byte {
	return deleteEntries(v, args[1], nil, args[2:], out)
}

func evalXAckDel(v eval.View, args [][]byte, out []byte) []byte {
	return deleteEntries(v, args[1], args[2:3], args[3:], out)
}

// deleteEntries executes XDELEX, or XACKDEL if group has a name. The latter looks only at the entries that are pending in this group.
func deleteEntries(v eval.View, key []byte, group, words [][]byte, out []byte) []byte {
	x, found, ok := collection.OpenStream(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	d, problem := parseDeletion(words)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	var g collection.Group
	if group != nil {
		g, found = x.Group(group[0])
	}
	if !found {
		out = resp.AppendArray(out, len(d.ids))
		for range d.ids {
			out = resp.AppendInt(out, entryUnknown)
		}
		return out
	}
	ids, ok := parseIDs(d.ids)
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	var acknowledged []bool
	if group != nil {
		acknowledged = acknowledge(&g, ids)
	}
	refs, length := referencesOf(&x, d.policy), x.Length
	out = resp.AppendArray(out, len(ids))
	for i, id := range ids {
		result := int64(entryUnknown)
		switch {
		case group != nil && !acknowledged[i]:
		case refs.keeps(id):
			result = entryKept
		default:
			if x.Delete(id) || group != nil {
				result = entryDeleted
			}
			refs.deleted(id)
		}
		out = resp.AppendInt(out, result)
	}
	refs.save()
	if x.Length == length {
		saveUnwatched(v, &x)
		return out
	}
	x.Save()
	v.Notify(eval.StreamEvent, "xdel", key)
	return out
}

// acknowledge acknowledges entries, saves the group, and reports for each whether it was pending.
func acknowledge(g *collection.Group, ids []collection.StreamID) (pending []bool) {
	before := g.Pending
	for _, id := range ids {
		pending = append(pending, g.Acknowledge(id))
	}
	if g.Pending != before {
		g.Save()
	}
	return pending
}

// saveUnwatched saves a stream whose entries have not changed, so that WATCH does not notice it.
func saveUnwatched(v eval.View, x *collection.Stream) {
	saved := *x // only the copy moves to the heap
	eval.Unwatched(func(eval.View, [][]byte, []byte) []byte { saved.Save(); return nil })(v, nil, nil)
	*x = saved
}

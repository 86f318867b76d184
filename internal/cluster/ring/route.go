package ring

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// alternatives is the number of tokens in an answer, which let the asking node avoid dead ones. With half of all nodes
// dead at once, a lookup takes half a hop more with 4 tokens, and no fewer hops with 16.
const alternatives = 8

// table is the routing table that all tokens of a node share: every token that any of them knows, in ring order. It is
// rebuilt at the first lookup after a pointer has changed. A built table is immutable, so answers may reference parts
// of it without copying.
type table struct {
	dirty  bool
	seen   map[ID]struct{} // scratch space for building the table
	padded []Token         // up to maxNear-1 tokens from the end, then all tokens, so that runs need not wrap
	tokens []Token         // padded without its prefix
	nodes  []ident.NodeID  // the distinct other nodes, in order of their identifiers
	counted
}

// counted is the result of Ring.others: some of the distinct other nodes, dead ones included, or all of them.
type counted struct {
	found []ident.NodeID
	all   bool
}

// invalidate marks the table as outdated.
func (t *table) invalidate() { t.dirty, t.counted = true, counted{found: t.found[:0]} }

// routes returns the table, rebuilt if it is outdated.
func (r *Ring) routes() *table {
	t := &r.table
	if !t.dirty {
		return t
	}
	// Neighbouring tokens have mostly the same lists and fingers, so duplicates are removed before sorting.
	if t.seen == nil {
		t.seen = map[ID]struct{}{}
	}
	clear(t.seen)
	all := r.scratch[:0]
	add := func(tok Token) {
		if _, again := t.seen[tok.ID]; again || tok.IsZero() {
			return
		}
		if tok.Node == r.self {
			if m := r.member(tok.ID); m == nil || m.phase != Member {
				return
			}
		}
		t.seen[tok.ID] = struct{}{}
		all = append(all, tok)
	}
	for _, m := range r.members {
		if m.phase != Member {
			continue
		}
		add(r.token(m))
		add(m.pred)
		for _, tok := range m.list {
			add(tok)
		}
		for _, tok := range m.fingers {
			add(tok)
		}
	}
	slices.SortFunc(all, func(a, b Token) int { return a.ID.Compare(b.ID) })
	r.scratch = all
	pad := max(0, min(maxNear-1, len(all)-1))
	t.padded = make([]Token, 0, pad+len(all))
	t.padded = append(append(t.padded, all[len(all)-pad:]...), all...)
	t.tokens = t.padded[pad:]
	t.nodes = t.nodes[:0:0]
	for _, tok := range all {
		if tok.Node != r.self {
			t.nodes = append(t.nodes, tok.Node)
		}
	}
	slices.SortFunc(t.nodes, ident.NodeID.Compare)
	t.nodes = slices.Clip(slices.Compact(t.nodes))
	t.dirty = false
	r.health.prune(t.nodes, r.contacts)
	return t
}

// others returns the number of other live nodes that this node knows, counting up to enough. It does not build the
// table, because it is called whenever a successor list arrives.
func (r *Ring) others(enough int) int {
	c := &r.table.counted
	alive := 0
	for _, node := range c.found {
		if r.health.lives(node) {
			alive++
		}
	}
	full := func(tok Token) bool {
		if tok.IsZero() || tok.Node == r.self || slices.Contains(c.found, tok.Node) {
			return false
		}
		c.found = append(c.found, tok.Node)
		if r.health.lives(tok.Node) {
			alive++
		}
		return alive >= enough
	}
	if alive < enough && !c.all {
		c.all = !slices.ContainsFunc(r.members, func(m *member) bool {
			return m.phase == Member && (full(m.pred) || slices.ContainsFunc(m.list, full) || slices.ContainsFunc(m.fingers, full))
		})
	}
	return min(alive, enough)
}

// closestPrecedingNode returns known tokens that precede target, in ring order, the closest usable one last; most
// limits their number. It is closest_preceding_node of SIGCOMM 2001, figure 4, over all successor lists and finger
// tables of this node. It returns nil if no token is known.
func (r *Ring) closestPrecedingNode(target ID, most int) []Token {
	t := r.routes()
	n := len(t.tokens)
	if n == 0 {
		return nil
	}
	end, found := Search(t.tokens, target)
	if end == 0 {
		end = n // no token is smaller: the largest one precedes target across zero
	}
	if found && n == 1 {
		return nil
	}
	// Skip back over nodes that do not answer, but never past one of this node's own tokens, which can always answer.
	best := end
	for range n {
		if tok := t.tokens[best-1]; tok.Node == r.self || r.health.usable(tok.Node, r.now) {
			pad := len(t.padded) - n
			return t.padded[max(0, pad+best-most) : pad+best]
		}
		best--
		if best == 0 {
			best = n
		}
		if t.tokens[best-1].ID == target {
			break
		}
	}
	pad := len(t.padded) - n
	return t.padded[max(0, pad+end-most) : pad+end]
}

// route returns the best information of this node about target's place. With Final it is one of this node's successor
// lists that covers target (see around). With Closer it is a run of tokens that precede target, the closest last; most
// limits their number. With Outside it is empty.
func (r *Ring) route(target ID, most int) (Verdict, []Token) {
	m := r.precedingMember(target)
	if m == nil {
		return Outside, nil
	}
	if n := len(m.list); n > 0 && Within(m.id, target, m.list[n-1].ID) {
		return Final, m.list
	}
	run := r.closestPrecedingNode(target, most)
	if len(run) > 0 && run[len(run)-1].Node != r.self {
		return Closer, run
	}
	// All closer nodes seem to be dead, which leaves the successor list.
	if n := len(m.list); n > 0 {
		return Closer, m.list[max(0, n-most):]
	}
	return Outside, nil
}

// around splits a successor list that covers target: before holds the tokens that precede target, and behind those that
// may own it, the likeliest first. If all tokens in behind are dead, the ones in before know the next successor.
func around(list []Token, target ID) (before, behind []Token) {
	for i := 1; i < len(list); i++ {
		if Within(list[i-1].ID, target, list[i].ID) {
			return list[:i], list[i:]
		}
	}
	return nil, list
}

// routeBefore is like route but for a token that wants to join at target: it looks for target's predecessor. The
// successor of this node's own token takes precedence over closer fingers. Such a finger belongs to a token that has
// left, or to a new one that stabilization will soon find.
func (r *Ring) routeBefore(target ID) (Verdict, Token, []Token) {
	if m := r.precedingMember(target); m != nil && m.id != target {
		if s := r.successor(m).ID; s == target || Between(m.id, target, s) {
			return Before, r.token(m), m.list
		}
	}
	run := r.closestPrecedingNode(target, alternatives)
	if len(run) == 0 {
		return Outside, Token{}, nil
	}
	best := run[len(run)-1]
	if best.Node != r.self {
		return Closer, Token{}, run
	}
	m := r.member(best.ID)
	if s := r.successor(m).ID; s == target || Between(m.id, target, s) {
		return Before, best, m.list
	}
	// The nodes in between seem to be dead.
	n := 0
	for n < len(m.list) && Between(m.id, m.list[n].ID, target) {
		n++
	}
	return Closer, Token{}, m.list[max(0, n-alternatives):n]
}

// precedingMember returns the closest of this node's members that strictly precedes target, or the one at target if
// there is no other.
func (r *Ring) precedingMember(target ID) *member {
	n := len(r.members)
	start := r.search(target)
	for k := 1; k <= n; k++ {
		if m := r.members[(start-k+n)%n]; m.phase == Member {
			return m
		}
	}
	return nil
}

// followingMember returns the closest of this node's members at or after target, or nil.
func (r *Ring) followingMember(target ID) *member {
	n := len(r.members)
	start := r.search(target)
	for k := range n {
		if m := r.members[(start+k)%n]; m.phase == Member {
			return m
		}
	}
	return nil
}

// owner returns this node's token that owns id, or nil.
func (r *Ring) owner(id ID) *member {
	m := r.followingMember(id)
	if m == nil || !m.owns(m.id, id) {
		return nil
	}
	return m
}

// Owns returns the token of this node that owns id, if any. In doubt no token owns an identifier: Owns returns false
// until the token's successor has ceded the arc, and after a predecessor's death until live tokens in between have had
// time to claim it.
func (r *Ring) Owns(id ID) (Token, bool) {
	m := r.owner(id)
	if m == nil {
		return Token{}, false
	}
	return r.token(m), true
}

// Known returns the other nodes in the routing table, sorted by identifier. The slice must not be changed.
func (r *Ring) Known() []ident.NodeID { return r.routes().nodes }

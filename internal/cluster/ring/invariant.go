package ring

import (
	"fmt"
	"slices"
)

// This file checks the invariant that the protocol maintains under its operating assumption. Tests and the simulator
// use it; production code never sees all successor lists at once.

// Chain is an extended successor list: a member followed by its list (Zave 2017, section III).
type Chain struct {
	Head Token
	List []Token
}

// Violation checks Zave's invariant, OneLiveSuccessor and SufficientPrincipals (section IV), and the order of the
// lists. r is the minimum length of a successor list, and members holds all live members in ascending order. It returns
// a description of the first violation, or "".
func Violation(r int, members []Token, chains []Chain) string {
	live := make(map[Token]bool, len(members))
	for _, t := range members {
		live[t] = true
	}
	for _, c := range chains {
		// The chain of a member that is just joining has no head yet, but its list counts.
		if len(members) > 1 && !slices.ContainsFunc(c.List, func(t Token) bool { return live[t] }) {
			return fmt.Sprintf("OneLiveSuccessor: %v has %v", c.Head, c.List)
		}
		if !inOrder(c.Head.ID, c.List) {
			return fmt.Sprintf("OrderedSuccessorLists: %v has %v", c.Head, c.List)
		}
	}
	if p := Principals(members, chains); len(p) < r+1 {
		return fmt.Sprintf("SufficientPrincipals: %d of %d, want %d: %v", len(p), len(members), r+1, p)
	}
	return ""
}

// Principals returns the members that no chain skips: no contiguous pair [x, y] of one has Between(x, p, y).
func Principals(members []Token, chains []Chain) (p []Token) {
	skipped := make([]bool, len(members))
	for _, c := range chains {
		x := c.Head.ID
		for _, y := range c.List {
			// The members between x and y begin after x, clockwise.
			i, found := Search(members, x)
			if found {
				i++
			}
			for range members {
				i = i % len(members)
				if !Between(x, members[i].ID, y.ID) {
					break
				}
				skipped[i] = true
				i++
			}
			x = y.ID
		}
	}
	for i, t := range members {
		if !skipped[i] {
			p = append(p, t)
		}
	}
	return p
}

// Shape checks the consequences of the invariant on which users depend: there is exactly one ring, it is in order, and
// every member reaches it. It returns a description of the first violation, or "".
func Shape(members []Token, chains []Chain) string {
	if len(members) == 0 {
		return "no member"
	}
	live := make(map[Token]bool, len(members))
	for _, t := range members {
		live[t] = true
	}
	best := make(map[Token]Token, len(members))
	for _, c := range chains {
		for _, t := range c.List {
			if live[t] {
				best[c.Head] = t
				break
			}
		}
	}
	// After as many steps as there are members, the walk is on a ring.
	at := members[0]
	for range members {
		at = best[at]
	}
	ring := map[Token]bool{}
	var order []Token
	for !ring[at] {
		ring[at] = true
		order = append(order, at)
		at = best[at]
	}
	// An ordered ring passes its start once: each next token lies further clockwise, up to the first one.
	for i := 1; i < len(order); i++ {
		if i+1 < len(order) && !Between(order[i].ID, order[i+1].ID, order[0].ID) {
			return fmt.Sprintf("OrderedRing: %v follows %v and passes %v", order[i+1], order[i], order[0])
		}
	}
	for _, t := range members {
		at := t
		for range members {
			if ring[at] {
				break
			}
			at = best[at]
		}
		if !ring[at] {
			return fmt.Sprintf("AtMostOneRing, ConnectedAppendages: %v does not reach the ring %v", t, order)
		}
	}
	return ""
}

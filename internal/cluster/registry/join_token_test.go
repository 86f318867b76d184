package registry

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/jointoken"
)

var testToken = jointoken.Token{7}

// apply returns the application of node number n with a token.
func apply(n int, token jointoken.Token) Command {
	j := joiner(n, 1)
	return Command{Admit: &Admit{Joiner: j, Token: token.Verifier().Key, Application: token.Apply(testCluster, j.ID)}}
}

func addToken(token jointoken.Token, ttl time.Duration, uses int) Command {
	return Command{AddJoinToken: &AddJoinToken{Verifier: token.Verifier(), TTL: ttl, Uses: uses}}
}

// A token for two nodes admits two, however often one of them applies again because an answer was lost.
func TestJoinTokenIsUsedUp(t *testing.T) {
	r := newTestRegistry(t, 1)
	must(t, r, addToken(testToken, 0, 2))
	for range 3 {
		must(t, r, apply(2, testToken))
	}
	if got, ok := r.JoinToken(testToken.Verifier().Key); !ok || got.Left != 1 {
		t.Errorf("after one node: %+v, %v; want one left", got, ok)
	}
	must(t, r, apply(3, testToken))
	refused(t, r, apply(4, testToken), ErrJoinToken, "is used up")
	must(t, r, apply(3, testToken))
	if len(r.JoinTokens()) != 0 {
		t.Error("a used-up token is kept")
	}
}

// A token ends by the time of the system tablet, and when an operator revokes it. A refused node may be admitted with
// another token.
func TestJoinTokenEnds(t *testing.T) {
	r := newTestRegistry(t, 1)
	must(t, r, addToken(testToken, time.Minute, 0)) // at 1000 ms
	must(t, r, addToken(testToken, time.Hour, 1))   // a repetition changes nothing
	if err := r.Clone().Apply(apply(2, testToken), 60_999).Err(); err != nil {
		t.Errorf("before its end: %v", err)
	}
	if err := r.Clone().Apply(apply(2, testToken), 61_000).Err(); !errors.Is(err, ErrJoinToken) {
		t.Errorf("at its end: %v", err)
	}
	revoke := Command{RemoveJoinToken: &RemoveJoinToken{Key: testToken.Verifier().Key}}
	must(t, r, revoke)
	refused(t, r, apply(2, testToken), ErrJoinToken, "revoked")
	revision := r.Revision()
	must(t, r, revoke)
	if r.Revision() != revision {
		t.Error("revoking a token again changed the registry")
	}
	must(t, r, addToken(jointoken.Token{8}, 0, 0))
	must(t, r, apply(2, jointoken.Token{8}))
}

// Nobody joins with the cluster's part of a token, or with the application of another node.
func TestApplicationsAreSigned(t *testing.T) {
	r := newTestRegistry(t, 1)
	must(t, r, addToken(testToken, 0, 0))
	for name, change := range map[string]func(*Admit){
		"no signature":            func(a *Admit) { a.Application = nil },
		"the cluster key":         func(a *Admit) { a.Application = testToken.Verifier().ClusterKey },
		"another node's":          func(a *Admit) { a.Application = apply(3, testToken).Admit.Application },
		"signed by another token": func(a *Admit) { a.Application = apply(2, jointoken.Token{8}).Admit.Application },
	} {
		c := apply(2, testToken)
		change(c.Admit)
		t.Run(name, func(t *testing.T) { refused(t, r, c, ErrJoinToken, "is not signed") })
	}
}

// The tokens survive a restart and a recovery: automation hands out one token for good.
func TestJoinTokensAreKept(t *testing.T) {
	r := &Registry{}
	first := testToken.Verifier()
	must(t, r, Command{Init: &Init{Cluster: testCluster, Settings: firstSettings(), First: joiner(1, 1), JoinToken: &first}})
	must(t, r, addToken(jointoken.Token{8}, time.Hour, 3))
	read, err := Decode(r.Encode())
	if err != nil || !read.Equal(r) || len(read.JoinTokens()) != 2 {
		t.Fatalf("after a restart: %+v, %v", read, err)
	}
	other := testCluster
	other[0]++
	recovered, err := read.Recover(other, read.Slots(), read.Members(), 2000)
	if err != nil || !slices.EqualFunc(recovered.JoinTokens(), r.JoinTokens(), JoinToken.equal) {
		t.Fatalf("after a recovery: %+v, %v", recovered, err)
	}
	for i := range MaxJoinTokens - 2 {
		must(t, r, addToken(jointoken.Token{9, byte(i)}, 0, 0))
	}
	refused(t, r, addToken(jointoken.Token{10}, 0, 0), ErrTooMany, "revoke one first")
	refused(t, r, addToken(jointoken.Token{10}, -1, 0), ErrInvalid, "join token")
}

package registry

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/jointoken"
)

// MaxJoinTokens bounds the number of join tokens.
const MaxJoinTokens = 64

// JoinToken lets new nodes join the cluster. It is the cluster's part of a token, which is not enough to join.
type JoinToken struct {
	jointoken.Verifier
	// Expires is the end of the token, in milliseconds of the system tablet's time; 0 means never.
	Expires int64 `json:"expires,omitempty"`
	// Left is the number of nodes that the token still admits; 0 means any number.
	Left int `json:"left,omitempty"`
}

// Expired reports whether the token has ended at a system tablet's time.
func (t *JoinToken) Expired(at int64) bool { return t.Expires != 0 && t.Expires <= at }

// AddJoinToken adds a join token. Adding it again has no effect.
type AddJoinToken struct {
	Verifier jointoken.Verifier `json:"verifier"`
	// TTL is the time until the token expires; 0 means never.
	TTL time.Duration `json:"ttl,omitempty"`
	// Uses is the number of nodes that the token admits; 0 means any number.
	Uses int `json:"uses,omitempty"`
}

// RemoveJoinToken removes a join token, because an operator has revoked it or it has expired. Removing it again has no
// effect.
type RemoveJoinToken struct {
	Key ed25519.PublicKey `json:"key"`
}

// JoinTokens returns the join tokens, the oldest first. The caller must not modify the slice.
func (r *Registry) JoinTokens() []JoinToken { return r.tokens }

// JoinToken returns the join token with a public key.
func (r *Registry) JoinToken(key ed25519.PublicKey) (JoinToken, bool) {
	i := r.findJoinToken(key)
	if i < 0 {
		return JoinToken{}, false
	}
	return r.tokens[i], true
}

func (r *Registry) findJoinToken(key ed25519.PublicKey) int {
	return slices.IndexFunc(r.tokens, func(t JoinToken) bool { return bytes.Equal(t.Key, key) })
}

func (r *Registry) addJoinToken(c *AddJoinToken, at int64) *Error {
	switch {
	case !c.Verifier.Valid() || c.TTL < 0 || c.Uses < 0:
		return refuse(ErrInvalid, "join token: want a public key, a cluster key, and a duration and a number from 0")
	case r.findJoinToken(c.Verifier.Key) >= 0:
		return nil
	case len(r.tokens) == MaxJoinTokens:
		return refuse(ErrTooMany, "there are %d join tokens already, the most there can be: revoke one first", MaxJoinTokens)
	}
	t := JoinToken{Verifier: c.Verifier, Left: c.Uses}
	if c.TTL > 0 {
		t.Expires = at + max(c.TTL.Milliseconds(), 1)
	}
	r.tokens = append(r.tokens, t)
	r.revision++
	return nil
}

func (r *Registry) removeJoinToken(c *RemoveJoinToken) *Error {
	if i := r.findJoinToken(c.Key); i >= 0 {
		r.tokens = slices.Delete(r.tokens, i, i+1)
		r.revision++
	}
	return nil
}

// useJoinToken checks the application of a new node and counts it. A token that is used up is removed.
func (r *Registry) useJoinToken(c *Admit, at int64) *Error {
	i := r.findJoinToken(c.Token)
	switch id := jointoken.ID(c.Token); {
	case i < 0 || r.tokens[i].Expired(at):
		return refuse(ErrJoinToken, "node %s: join token %s has expired, is used up or was revoked: `quord token new` at a member makes another", c.Joiner.ID, id)
	case !r.tokens[i].Applied(r.cluster, c.Joiner.ID, c.Application):
		return refuse(ErrJoinToken, "node %s: its application is not signed with join token %s", c.Joiner.ID, id)
	case r.tokens[i].Left == 1:
		r.tokens = slices.Delete(r.tokens, i, i+1)
	case r.tokens[i].Left > 1:
		r.tokens[i].Left--
	}
	return nil
}

func checkJoinTokens(tokens []JoinToken) error {
	if len(tokens) > MaxJoinTokens {
		return errors.New("too many join tokens")
	}
	for i := range tokens {
		t := &tokens[i]
		if !t.Valid() || t.Expires < 0 || t.Left < 0 || slices.ContainsFunc(tokens[:i], func(o JoinToken) bool { return bytes.Equal(o.Key, t.Key) }) {
			return errors.New("an invalid join token")
		}
	}
	return nil
}

package auth

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

// Sum is the SHA-256 of a password.
type Sum = [sha256.Size]byte

// The slow hash has the form "pbkdf2-sha256:ITERATIONS:SALT:KEY", the last two in hexadecimal digits. It is made from the SHA-256
// of the password.
const (
	hashName       = "pbkdf2-sha256"
	hashIterations = 100_000
	saltSize       = 16
)

// Hash returns the slow hash of a password for the registry; "" stays "".
func Hash(plain string) string {
	if plain == "" {
		return ""
	}
	return HashLike(sha256.Sum256([]byte(plain)), "")
}

// HashLike returns a slow hash with the salt of another one, or with a new salt if like is no slow hash. It is an acl.Hasher.
func HashLike(sum Sum, like string) string {
	iterations, salt, ok := parseHash(like)
	if !ok {
		iterations, salt = hashIterations, make([]byte, saltSize)
		_, _ = rand.Read(salt) // never fails
	}
	key, err := pbkdf2.Key(sha256.New, string(sum[:]), salt, iterations, sha256.Size)
	if err != nil {
		panic("auth: " + err.Error()) // impossible with these sizes
	}
	return fmt.Sprintf("%s:%d:%x:%x", hashName, iterations, salt, key)
}

func parseHash(hash string) (iterations int, salt []byte, ok bool) {
	parts := strings.Split(hash, ":")
	if len(parts) != 4 || parts[0] != hashName {
		return 0, nil, false
	}
	iterations, err := strconv.Atoi(parts[1])
	salt, err2 := hex.DecodeString(parts[2])
	return iterations, salt, err == nil && err2 == nil && len(salt) == saltSize && iterations >= 1 && iterations <= 100*hashIterations
}

// Passwords are the right passwords of a user. The registry holds only their slow hashes, which share a salt. Passwords remembers
// each right password that a client has sent, so that later logins are quick.
type Passwords struct {
	hashes []string
	right  []atomic.Pointer[Sum] // nil as long as only the hash is known
}

// NewPasswords returns the passwords with these slow hashes. A hash of an unknown form matches nothing.
func NewPasswords(hashes []string) *Passwords {
	return &Passwords{hashes: hashes, right: make([]atomic.Pointer[Sum], len(hashes))}
}

// Known reports whether a password is among the remembered ones, and whether all are remembered.
func (p *Passwords) Known(sum Sum) (right, complete bool) {
	complete = true
	for i := range p.right {
		known := p.right[i].Load()
		complete = complete && known != nil
		right = right || known != nil && Equal(sum, *known)
	}
	return right, complete
}

// Equal compares two sums. Its duration reveals nothing about them.
func Equal(a, b Sum) bool { return subtle.ConstantTimeCompare(a[:], b[:]) == 1 }

// compare computes one slow hash, even if there are no passwords.
func (p *Passwords) compare(sum Sum) bool {
	like := ""
	if len(p.hashes) > 0 {
		like = p.hashes[0]
	}
	hash := []byte(HashLike(sum, like))
	i := slices.IndexFunc(p.hashes, func(h string) bool { return subtle.ConstantTimeCompare([]byte(h), hash) == 1 })
	if i >= 0 {
		p.right[i].Store(&sum)
	}
	return i >= 0
}

// Checker computes one slow hash at a time, so that guessing takes at most one processor. Addresses take turns: each waits in one of
// several queues, and only the first client of a queue competes with the others.
type Checker struct {
	seed    maphash.Seed
	queues  [64]chan struct{}
	working chan struct{}
}

// NewChecker returns a Checker.
func NewChecker() *Checker {
	c := &Checker{seed: maphash.MakeSeed(), working: make(chan struct{}, 1)}
	for i := range c.queues {
		c.queues[i] = make(chan struct{}, 1)
	}
	return c
}

// Check reports whether a password is right. A wrong one always takes the time of a slow hash. It returns false if ctx ends or gone
// is closed while the client waits for its turn.
func (c *Checker) Check(ctx context.Context, p *Passwords, sum Sum, from netip.Prefix, gone <-chan struct{}) bool {
	for _, turn := range []chan struct{}{c.queues[maphash.Comparable(c.seed, from)%uint64(len(c.queues))], c.working} {
		if right, _ := p.Known(sum); right { // perhaps from the client that was first in the queue
			return true
		}
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-gone:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return p.compare(sum)
}

package auth

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// Password decides about the passwords in AUTH. It is that of --password, or the one that CONFIG SET requirepass has
// given to all nodes. Of the latter, the registry holds only a slow salted hash.
type Password struct {
	// open is set if clients need no password.
	open bool
	// right is the SHA-256 of the right password; nil as long as only the hash is known.
	right atomic.Pointer[[sha256.Size]byte]
	hash  string

	checking sync.Mutex // one slow comparison at a time
}

// Plain returns the password of --password.
func Plain(plain string) *Password {
	p := &Password{open: plain == ""}
	sum := sha256.Sum256([]byte(plain))
	p.right.Store(&sum)
	return p
}

// Hashed returns the password of which Hash has returned hash.
func Hashed(hash string) *Password { return &Password{hash: hash} }

// Open reports whether clients need no password.
func (p *Password) Open() bool { return p.open }

// Hash returns the argument of Hashed, or "" for a plain password.
func (p *Password) Hash() string { return p.hash }

// The hash has the form "pbkdf2-sha256:ITERATIONS:SALT:KEY", the last two in hexadecimal digits. It is made from the SHA-256
// of the password.
const (
	hashName       = "pbkdf2-sha256"
	hashIterations = 100_000
	saltSize       = 16
)

// Hash returns the hash of a password for the registry; "" stays "".
func Hash(plain string) string {
	if plain == "" {
		return ""
	}
	var salt [saltSize]byte
	_, _ = rand.Read(salt[:]) // never fails
	sum := sha256.Sum256([]byte(plain))
	return formatHash(sum, hashIterations, salt[:])
}

func formatHash(sum [sha256.Size]byte, iterations int, salt []byte) string {
	key, err := pbkdf2.Key(sha256.New, string(sum[:]), salt, iterations, sha256.Size)
	if err != nil {
		return "" // impossible with these sizes
	}
	return fmt.Sprintf("%s:%d:%x:%x", hashName, iterations, salt, key)
}

// matches reports whether a hash was made from this sum. A hash of an unknown form matches nothing.
func matches(hash string, sum [sha256.Size]byte) bool {
	parts := strings.Split(hash, ":")
	if len(parts) != 4 || parts[0] != hashName {
		return false
	}
	iterations, err := strconv.Atoi(parts[1])
	salt, err2 := hex.DecodeString(parts[2])
	if err != nil || err2 != nil || iterations < 1 || iterations > 100*hashIterations {
		return false
	}
	return subtle.ConstantTimeCompare([]byte(formatHash(sum, iterations, salt)), []byte(hash)) == 1
}

// Check reports whether a client may log in. Its duration reveals nothing about the right password.
func (p *Password) Check(user, plain []byte) bool {
	sum := sha256.Sum256(plain)
	return string(user) == "default" && (p.open || p.compare(sum))
}

func (p *Password) compare(sum [sha256.Size]byte) bool {
	right := p.right.Load()
	if right == nil {
		p.checking.Lock()
		defer p.checking.Unlock()
		if right = p.right.Load(); right == nil {
			if !matches(p.hash, sum) {
				return false
			}
			p.right.Store(&sum)
			return true
		}
	}
	return subtle.ConstantTimeCompare(sum[:], right[:]) == 1
}

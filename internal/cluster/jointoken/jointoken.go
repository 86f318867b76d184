package jointoken

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
)

// Size is the number of random bytes in a token.
const Size = 16

// Token is a join token. The zero value is none.
type Token [Size]byte

const prefix = "quord1-"

// ErrSyntax is returned by Parse if the text is no token.
var ErrSyntax = errors.New("want quord1- and 32 hexadecimal digits")

// ErrZero is returned by Parse for the text of the zero value.
var ErrZero = errors.New("want random digits, not only zeros: `openssl rand -hex 16` makes the 32 after quord1-")

// Parse returns the token with this text. It ignores white space at both ends.
func Parse(text string) (t Token, err error) {
	digits, ok := strings.CutPrefix(strings.TrimSpace(text), prefix)
	if !ok || len(digits) != hex.EncodedLen(Size) {
		return t, ErrSyntax
	}
	if _, err := hex.Decode(t[:], []byte(digits)); err != nil {
		return Token{}, ErrSyntax
	}
	if t.IsZero() {
		return t, ErrZero
	}
	return t, nil
}

// Text returns the secret text of the token.
func (t Token) Text() string { return prefix + hex.EncodeToString(t[:]) }

// String returns the name of the token, which is no secret.
func (t Token) String() string {
	if t.IsZero() {
		return "none"
	}
	return t.Verifier().ID()
}

// MarshalText returns the output of String, so that a log in JSON does not contain the token either.
func (t Token) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// IsZero reports whether there is no token.
func (t Token) IsZero() bool { return t == Token{} }

// derive returns a key that is derived from the token for one purpose.
func (t Token) derive(purpose string) []byte {
	h := hmac.New(sha256.New, t[:])
	h.Write([]byte(purpose))
	return h.Sum(nil)
}

func (t Token) private() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(t.derive("join")) }

// Verifier is the cluster's part of a token: it checks the proofs of joining nodes, and answers them.
type Verifier struct {
	// Key is the public key of the token, which identifies it.
	Key ed25519.PublicKey `json:"key"`
	// ClusterKey is the key of the cluster's answers.
	ClusterKey []byte `json:"cluster_key"`
}

// Verifier returns the cluster's part of the token.
func (t Token) Verifier() Verifier {
	return Verifier{Key: t.private().Public().(ed25519.PublicKey), ClusterKey: t.derive("cluster")}
}

// ParseVerifier returns the verifier with this text.
func ParseVerifier(text string) (v Verifier, err error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != ed25519.PublicKeySize+sha256.Size {
		return v, errors.New("want the verifier of a join token, 128 hexadecimal digits")
	}
	return Verifier{Key: b[:ed25519.PublicKeySize], ClusterKey: b[ed25519.PublicKeySize:]}, nil
}

// Text returns the text of the verifier, for ParseVerifier.
func (v Verifier) Text() string { return hex.EncodeToString(slices.Concat(v.Key, v.ClusterKey)) }

// Valid reports whether the keys have their proper lengths.
func (v Verifier) Valid() bool {
	return len(v.Key) == ed25519.PublicKeySize && len(v.ClusterKey) == sha256.Size
}

// ID returns the name of the token for people: the first 8 digits of its public key.
func (v Verifier) ID() string { return ID(v.Key) }

// ID returns the name for people of the token with this public key.
func ID(key ed25519.PublicKey) string { return hex.EncodeToString(key[:min(4, len(key))]) }

// The purposes of signatures, so that none can be used for another one.
const (
	forConnection = "quord joins: connection\x00"
	forAdmission  = "quord joins: admission\x00"
)

// IntroductionSize is the length of an introduction.
const IntroductionSize = ed25519.PublicKeySize + ed25519.SignatureSize

// Introduce returns the proof that a node may connect.
func (t Token) Introduce(binding []byte, node ident.NodeID) []byte {
	key := t.private()
	signature := ed25519.Sign(key, message(forConnection, binding, node[:]))
	return append(bytes.Clone(key.Public().(ed25519.PublicKey)), signature...)
}

// KeyOf returns the public key of the token in an introduction, or nil if it is none.
func KeyOf(introduction []byte) ed25519.PublicKey {
	if len(introduction) != IntroductionSize {
		return nil
	}
	return introduction[:ed25519.PublicKeySize]
}

// Introduced reports whether an introduction proves that a node has this token, on the connection with this binding.
func (v Verifier) Introduced(binding []byte, node ident.NodeID, introduction []byte) bool {
	return bytes.Equal(KeyOf(introduction), v.Key) &&
		ed25519.Verify(v.Key, message(forConnection, binding, node[:]), introduction[ed25519.PublicKeySize:])
}

// Answer returns the proof that the cluster knows the token.
func (v Verifier) Answer(binding []byte) []byte {
	h := hmac.New(sha256.New, v.ClusterKey)
	h.Write(binding)
	return h.Sum(nil)
}

// Answered reports whether an answer proves that the other side knows this token.
func (v Verifier) Answered(binding, answer []byte) bool { return hmac.Equal(v.Answer(binding), answer) }

// Apply returns a node's signed application for its admission to a cluster.
func (t Token) Apply(cluster ident.ClusterID, node ident.NodeID) []byte {
	return ed25519.Sign(t.private(), message(forAdmission, cluster[:], node[:]))
}

// Applied reports whether an application of this node is signed with this token.
func (v Verifier) Applied(cluster ident.ClusterID, node ident.NodeID, application []byte) bool {
	return ed25519.Verify(v.Key, message(forAdmission, cluster[:], node[:]), application)
}

func message(purpose string, parts ...[]byte) []byte {
	return slices.Concat(append([][]byte{[]byte(purpose)}, parts...)...)
}

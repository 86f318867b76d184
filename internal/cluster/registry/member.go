package registry

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/unicode15"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Bounds of a registry. The encoding of a registry at all these bounds is shorter than MaxEncoded.
const (
	MaxMembers = 4096    // format 1 has fewer
	MaxRemoved = 4096    // removed members that are remembered; the oldest is forgotten first, see doc.go
	MaxTokens  = 1 << 18 // of all members
	MaxAddress = 255     // bytes
	MaxZone    = 64      // bytes
)

// State is the state of a member. Encodings use the names, not the numbers.
type State uint8

// The states of a member. doc.go lists the transitions.
const (
	Joining State = iota + 1
	Up
	Leaving
	Down
	Removed
)

var stateNames = [...]string{Joining: "joining", Up: "up", Leaving: "leaving", Down: "down", Removed: "removed"}

// String returns the name of the state.
func (s State) String() string {
	if s < Joining || s > Removed {
		return fmt.Sprintf("State(%d)", uint8(s))
	}
	return stateNames[s]
}

// MarshalText returns the name of the state.
func (s State) MarshalText() ([]byte, error) {
	if s < Joining || s > Removed {
		return nil, fmt.Errorf("state %d: want %d to %d", uint8(s), Joining, Removed)
	}
	return []byte(stateNames[s]), nil
}

// UnmarshalText parses the name of a state.
func (s *State) UnmarshalText(b []byte) error {
	i := slices.Index(stateNames[:], string(b))
	if i < int(Joining) {
		return unicode15.Errorf("state %q: want one of %s", b, strings.Join(stateNames[Joining:], ", "))
	}
	*s = State(i)
	return nil
}

// transitions lists the states that a member may change to, except Removed.
var transitions = [...][]State{Joining: {Up, Leaving, Down}, Up: {Leaving, Down}, Leaving: {Up, Down}, Down: {Up, Joining, Leaving}, Removed: nil}

// Addresses are the addresses of a member, as host:port. RESP and Peer are required. Cluster and HTTP are "" if that
// listener is disabled.
type Addresses struct {
	RESP    string `json:"resp"`
	Cluster string `json:"cluster,omitempty"`
	Peer    string `json:"peer"`
	HTTP    string `json:"http,omitempty"`
}

func (a Addresses) validate() error {
	for _, f := range []struct {
		name, value string
		must        bool
	}{{"resp", a.RESP, true}, {"cluster", a.Cluster, false}, {"peer", a.Peer, true}, {"http", a.HTTP, false}} {
		if f.value == "" && !f.must {
			continue
		}
		host, port, ok := cutPort(f.value)
		if !ok || host == "" || port == "" || len(f.value) > MaxAddress || !printable(f.value) {
			return unicode15.Errorf("%s address %.300q: want host:port of at most %d bytes", f.name, f.value, MaxAddress)
		}
	}
	return nil
}

// cutPort splits an address at its last colon.
func cutPort(addr string) (host, port string, ok bool) {
	i := strings.LastIndexByte(addr, ':')
	if i < 0 {
		return "", "", false
	}
	return addr[:i], addr[i+1:], true
}

// Joiner describes a node that asks for admission. A node that starts again sends the parts that may change.
type Joiner struct {
	ID        ident.NodeID      `json:"id"`
	Key       ed25519.PublicKey `json:"key"`
	Addresses Addresses         `json:"addresses"`
	Zone      string            `json:"zone,omitempty"`
	Weight    float64           `json:"weight"`
	// Tokens are the indices of the node's tokens (placement.Choose).
	Tokens []uint32 `json:"tokens"`
	// Boot counts the starts of the process, from 1; the node keeps it on its disk.
	Boot uint64 `json:"boot"`
	// Format is the newest format that the node knows. It also knows all earlier ones.
	Format uint32 `json:"format"`
	// CommandMemory is the memory of one command that the node survives, in MiB. It is 0 if the node survives the most that a command may
	// have, and in a format without format.CommandMemory.
	CommandMemory uint32 `json:"command_mib,omitempty"`
}

// validate returns an error if a field has an invalid value.
func (j *Joiner) validate() error {
	if len(j.Key) != ed25519.PublicKeySize {
		return fmt.Errorf("public key of %d bytes: want %d", len(j.Key), ed25519.PublicKeySize)
	}
	if id := ident.NodeOf(j.Key); id != j.ID {
		return fmt.Errorf("node id %s: its key is that of %s", j.ID, id)
	}
	if err := j.Addresses.validate(); err != nil {
		return err
	}
	if len(j.Zone) > MaxZone || !printable(j.Zone) {
		return unicode15.Errorf("zone %.100q: want at most %d bytes of printable text", j.Zone, MaxZone)
	}
	if !(j.Weight > 0) || math.IsInf(j.Weight, 0) {
		return fmt.Errorf("weight %v: want a number above 0", j.Weight)
	}
	if err := placement.ValidIndices(j.Tokens); err != nil {
		return err
	}
	if j.Boot < 1 {
		return fmt.Errorf("boot %d: want 1 or more", j.Boot)
	}
	if j.Format < 1 {
		return fmt.Errorf("format %d: want 1 or more", j.Format)
	}
	return nil
}

// Member is a node of the cluster. Its slices are shared between copies and never change.
type Member struct {
	Joiner
	State State `json:"state"`
	// Since is the time of the last change of State, in milliseconds of the system tablet's time.
	Since int64 `json:"since"`
	// Admitted is the revision at which the node became a member.
	Admitted uint64 `json:"admitted"`
	// ReplacedKey is the key of the node that this one has replaced on the ring; empty if it has its own tokens.
	ReplacedKey ed25519.PublicKey `json:"replaced_key,omitempty"`
}

// ringKey returns the key from which the member's tokens are computed.
func (m *Member) ringKey() ed25519.PublicKey {
	if len(m.ReplacedKey) > 0 {
		return m.ReplacedKey
	}
	return m.Key
}

// RingTokens computes the member's tokens.
func (m *Member) RingTokens() []ring.Token {
	tokens := placement.Tokens(m.ringKey(), m.Tokens)
	for i := range tokens {
		tokens[i].Node = m.ID
	}
	return tokens
}

// RemovedMember is the record of a removed member, which is needed to refuse it.
type RemovedMember struct {
	ID    ident.NodeID `json:"id"`
	Since int64        `json:"since"`
}

func (m *Member) equal(o *Member) bool {
	return m.ID == o.ID && bytes.Equal(m.Key, o.Key) && m.Addresses == o.Addresses && m.Zone == o.Zone &&
		m.Weight == o.Weight && slices.Equal(m.Tokens, o.Tokens) && m.Boot == o.Boot && m.Format == o.Format &&
		m.CommandMemory == o.CommandMemory && m.State == o.State && m.Since == o.Since && m.Admitted == o.Admitted && bytes.Equal(m.ReplacedKey, o.ReplacedKey)
}

// printable reports whether s can be shown on a terminal and written as JSON without a change. JSON replaces invalid
// text by the replacement character, so printable rejects that character as well.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r == utf8.RuneError || !unicode15.IsPrint(r) })
}

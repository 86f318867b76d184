package request

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Level says which replicas may answer reads, and how recent their state is. The zero Level is that of the leader.
type Level struct {
	Kind Kind
	// Replicas is the number of replicas whose answers a Quorum read compares; 0 means a majority.
	Replicas uint8
	// Age is the longest time since the state of a Stale read was that of the leader.
	Age time.Duration
}

// Kind is the kind of a Level.
type Kind uint8

const (
	// Leader reads are linearizable: the leader answers, and sees every acknowledged write.
	Leader Kind = iota
	// Quorum reads ask several replicas, and need no leader. If these are a majority, the reads are linearizable.
	Quorum
	// Session reads may be answered by this node's replica. It is never older than any reply that this node has given, to
	// any client.
	Session
	// Stale reads may be answered by this node's replica if it has all writes that were acknowledged up to a moment not longer
	// than Age ago.
	Stale
)

// LevelSyntax describes the argument of ParseLevel.
const LevelSyntax = "leader, quorum, quorum=N (replicas), session or stale=DURATION (such as 5s)"

const (
	minAge = time.Millisecond
	maxAge = 24 * time.Hour
)

// ParseLevel returns the level with this name, in any case.
func ParseLevel(text string) (Level, error) {
	name, value, hasValue := strings.Cut(strings.ToLower(text), "=")
	switch {
	case name == "leader" && !hasValue:
		return Level{}, nil
	case name == "session" && !hasValue:
		return Level{Kind: Session}, nil
	case name == "quorum" && !hasValue:
		return Level{Kind: Quorum}, nil
	case name == "quorum":
		n, err := strconv.ParseUint(value, 10, 8)
		if err != nil || n == 0 {
			return Level{}, fmt.Errorf("the level %.40q has no number of replicas: want 1 to 255", text)
		}
		return Level{Kind: Quorum, Replicas: uint8(n)}, nil
	case name == "stale":
		age, err := time.ParseDuration(value)
		if err != nil || age < minAge || age > maxAge {
			return Level{}, fmt.Errorf("the level %.40q has no valid duration: want %s to %s, such as stale=5s", text, minAge, maxAge)
		}
		return Level{Kind: Stale, Age: age}, nil
	}
	return Level{}, fmt.Errorf("the level %.40q does not exist: want %s", text, LevelSyntax)
}

// String returns the name of the level, which ParseLevel understands.
func (l Level) String() string {
	switch {
	case l.Kind == Quorum && l.Replicas > 0:
		return l.Kind.String() + "=" + strconv.Itoa(int(l.Replicas))
	case l.Kind == Stale:
		return l.Kind.String() + "=" + l.Age.String()
	}
	return l.Kind.String()
}

// String returns the name of the kind.
func (k Kind) String() string {
	if names := [...]string{"leader", "quorum", "session", "stale"}; int(k) < len(names) {
		return names[k]
	}
	return "undefined"
}

// MarshalText implements encoding.TextMarshaler.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Level) UnmarshalText(text []byte) (err error) {
	*l, err = ParseLevel(string(text))
	return err
}

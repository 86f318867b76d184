package config

import (
	"errors"
	"slices"
)

// Start is the way in which a node starts.
type Start int

const (
	// Resume continues as an existing node, because the data directory is not empty. --init has no effect, and --join
	// only adds addresses at which the node looks for its cluster.
	Resume Start = iota
	// Create creates a new cluster.
	Create
	// Join joins the cluster of the addresses in --join, and waits until one of them responds. Together with --init,
	// these nodes create a cluster if all of them are up and none belongs to one.
	Join
)

// String returns the name of s for log messages.
func (s Start) String() string {
	switch s {
	case Resume:
		return "resume"
	case Create:
		return "create"
	case Join:
		return "join"
	}
	return "unknown"
}

// ErrUndecided is returned if the data directory is empty and no setting decides between a new cluster and joining one.
var ErrUndecided = errors.New("the data directory is empty and neither --init nor --join was given: " +
	"--init makes a new cluster here, --join HOST:PORT (a member's peer address) joins one, " +
	"both together let the nodes of a list make one; " +
	"only a node whose addresses are all loopback makes a cluster unasked")

// wantToken explains how to get a join token.
const wantToken = "want a file with a join token (or QUORD_TOKEN), because peer-addr is not a loopback address or the node has a password: `quord token new` " +
	"at a member prints one, and --init has written one to " + TokenName + " in the data directory of the first node; nodes that " +
	"make a cluster together with --init and --join need the same one, quord1- and 32 random hexadecimal digits"

// Start returns how a node with these settings starts. empty is true if its data directory contains no node.
func (s Serve) Start(empty bool) (Start, error) {
	switch {
	case !empty:
		return Resume, nil
	case s.TokenFile != "" && s.Token.IsZero():
		return 0, &Error{Key: "token-file", Value: s.TokenFile, Want: "no such file: " + wantToken}
	case s.Init && s.alone():
		return Create, nil
	case len(s.Join) > 0:
		if s.alone() {
			return 0, &Error{
				Key: "join", Value: joinList(s.Join),
				Want: "the peer address of at least one other node: this is only the node itself (--init makes a new cluster)",
			}
		}
		if s.AsksForToken() && s.Token.IsZero() {
			return 0, &Error{Key: "token-file", Value: s.TokenFile, Want: wantToken}
		}
		return Join, nil
	case s.Loopback():
		return Create, nil
	}
	return 0, ErrUndecided
}

// alone reports whether Join contains no other node.
func (s Serve) alone() bool {
	own := []string{s.PeerAddr, s.Advertised(s.PeerAddr)}
	return !slices.ContainsFunc(s.Join, func(a string) bool { return !slices.Contains(own, a) })
}

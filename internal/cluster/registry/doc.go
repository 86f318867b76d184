// Package registry is the state machine of the system group: the members of the cluster, its settings and its users.
//
// It owns the admission of members with their keys and tokens, the state of each member, and the settings. It refuses
// commands that would break them, with an Error: its Kind is for programs, its text says what is wrong and what is
// allowed. It is not on the path of data: the replicas of a tablet are recorded in the tablet's own descriptor. Every
// node keeps a copy of the registry with its revision.
//
// Invariants:
//   - Apply is a function of the registry, the command and the tablet's time; every replica computes the same bytes.
//   - A refused command, and one that changes nothing, leaves the registry and its revision as they were.
//   - A member's identifier is derived from its key (ident.NodeOf). Its key never changes, and its boot never decreases.
//   - No two members hold the same token. A member's tokens are hashes of a key and of indices. They change only by
//     SetWeight, and by Replace, by which a new node takes the tokens of one that is down. So a node cannot choose its
//     position on the ring.
//   - Diversions do not overlap, and name only members.
//   - A removed node stays removed. The registry refuses the last MaxRemoved removed identities. A node that was removed
//     earlier detects it by itself (package membership): it was once listed as a member, and is no longer.
//   - Every member knows the format in use, which never decreases.
//   - A join token (package jointoken) admits no more nodes than it allows, and none after its end by the system tablet's
//     time. A node that is a member already does not use it up again.
//   - From format 2 on it may hold the key of a certificate authority, so its encoding is a secret of the nodes.
//
// States of a member, and the transitions:
//
//	joining -> up | leaving | down | removed    admitted, not yet part of the ring
//	up      -> leaving | down | removed         removed only by Remove with Force: a node that is up should leave
//	leaving -> up | down | removed              hands over its replicas; up if it cancels; removed by SetState when done
//	down    -> up | joining | leaving | removed unreachable; keeps its replicas until Settings.ReplaceAfter has passed
//	removed -> nothing
//
// # Format
//
// A registry and a command are each one JSON object, in UTF-8, without trailing bytes. Member identifiers are
// hexadecimal, keys base64, durations nanoseconds, times milliseconds of the system tablet's time. Unknown fields,
// encodings longer than MaxEncoded (commands: MaxCommand, except for users and layouts), and registries with a newer Settings.Format are refused. The
// encoding is canonical: members ascend by identifier, removed ones by the time of their removal, and equal registries
// have equal bytes. The changes between two registries are a JSON object, too (changes.go).
//
// The package is pure. A Registry belongs to one goroutine; Clone makes a copy for another one.
package registry

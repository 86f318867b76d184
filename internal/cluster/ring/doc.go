// Package ring implements Chord as a value, with the corrections that Zave proved necessary. It finds the token that
// owns an identifier and that token's successors, and it maintains the ring while nodes join, leave and fail.
//
// Sources: Stoica et al., Chord (SIGCOMM 2001; IEEE/ACM ToN 11(1), 2003); Zave, "Using lightweight modeling to
// understand Chord" (CCR 42(2), 2012) and "Reasoning about identifier spaces: how to make Chord correct" (IEEE TSE
// 43(12), 2017). "Departs from the paper" marks each difference and gives its reason.
//
// # Scope
//
// A Ring is one node's part of the ring: its tokens, the routing table that they share, and its lookups in flight. Each
// token is a Chord node of the papers, with a predecessor, a successor list and fingers. Events drive the Ring (Step,
// Tick, Lookup, Join, Leave, hints about connections) and Take returns the effects: messages to send, finished lookups,
// events for the log. The Ring has no goroutine, clock, socket or random source of its own: the same seed and events
// give the same effects. It writes nothing to disk and stores no data.
//
// The ring never decides the fate of a write, because routing may be wrong for a while. After a partition it merges
// rings only through the nodes that the caller names (SetMergeContacts), so the rings of two clusters never merge.
//
// # Concurrency
//
// A Ring is not safe for concurrent use; one goroutine drives it. Successor lists, routing tables and the slices in
// messages, results and snapshots are immutable, so any goroutine may read them. The slices of Effects themselves are
// reused: they are valid until the next Take.
//
// # Steps
//
//   - Join looks up the member p with p < token < p's successor, queries p, and copies p's successors.
//   - Stabilize queries the first successor. If it answers, the token takes over its list, shifted by one. If the
//     successor's predecessor lies in between, the token queries that one too and adopts it if it answers. A dead
//     successor is dropped and the next one queried. At the end the token notifies its first successor. If it has
//     heard of a still closer token, its next step begins with that one instead.
//   - Rectify, on Notify: a closer notifier becomes the predecessor. Otherwise the token pings its predecessor and
//     replaces it if it is dead.
//   - A token adopts no pointer to a token that has not answered. Between its own query and the result it answers
//     other queries with Busy, and pings at once. A token that receives Busy abandons its step and retries after a
//     random pause, so tokens cannot deadlock. A Notify that arrives during a step waits until the step ends.
//   - An answer speaks for one token only: Gone means that the node is alive but the token is not a member.
//
// To merge rings after a partition, Stabilize has one more source of candidates: the place that nodes of the other ring
// would give to a token (see merge.go). The merge is bounded in time and in messages:
//
//   - Each node asks each of its n acquaintances within n times MergeEvery, at random intervals of 3/4 to 5/4
//     MergeEvery. Two rings are therefore detected within that time, and within a few MergeEvery if both sides are
//     large.
//   - A node with T tokens then places all of them in the other ring within T/8 stabilization intervals. Once the
//     nodes of one ring have placed their tokens, all successors are correct as soon as the news has travelled
//     along the ring.
//   - A node sends at most 8 * (HopLimit+1) queries in an interval for this, and one lookup per MergeEvery while
//     there is only one ring.
//
// The tokens of one node exchange the same messages, which are delivered internally before a call returns.
//
// # Invariant and assumptions
//
// Zave's invariant: every member has a live successor in its list, and at least r+1 members are principals. A principal
// is a member that no two neighbouring entries of any list skip. The invariant implies one ordered ring that every
// member reaches. It holds as long as messages arrive, timeouts tell dead nodes from live ones, and no failure leaves a
// member without a live successor or fewer than r+1 principals.
//
// A failed machine takes all its tokens with it. The assumption therefore means here that every token keeps a live
// successor on another machine, and that r+1 principals remain on the other machines. For this reason successor lists
// reach DistinctNodes other machines, and a ring starts with r+1 tokens. When an assumption breaks, as in a partition,
// the tokens that notice raise an alarm (Event.Alarm). A token without a live successor turns to any other node that
// its own node knows. A list out of order is ignored. A list that stays on one machine is reported.
//
// # Ownership
//
// A token owns an arc (floor, token] that its successor has ceded to it (see arc). Given the assumptions above and
// enough time to detect failures (Config.Settle), no two tokens own the same identifier, even while arcs move between
// joining and leaving tokens. An identifier may have no owner for a while; a lookup then waits, up to its deadline.
//
// # Formats
//
// One message, all integers big-endian:
//
//	offset  bytes  field
//	0       1      kind (see Kind)
//	1       1      verdict in the upper 4 bits (see Verdict; 0 unless the kind is Route or Found); in the lower
//	               4 bits: 1 Claim, 2 Joining, 4 Ceded, 8 must be 0
//	2       1-10   Seq, unsigned varint
//	then, of the following, those that the kind carries, in this order:
//	        8      Epoch
//	        32     To
//	        32     From
//	        32     Target
//	        32     Floor
//	        16     Origin
//	        48     Pred: identifier (32), node (16); all zero: none
//	        2      Hops, Limit
//	        1+48n  List: n (at most 128), then n tokens: identifier (32), node (16), not zero
//
//	kind        carries
//	1 Query     Epoch To From
//	2 State     Epoch To From Floor Pred List
//	3 Busy      To From
//	4 Gone      To From
//	5 Ping      To From
//	6 Pong      To From
//	7 Notify    Epoch To From
//	8 Leave     Epoch To From Floor List
//	9 Find      To Target
//	10 Route    From Target Pred List
//	11 Forward  To Target Origin Hops/Limit
//	12 Found    From Target Hops/Limit List
//	13 Nudge    To From
//
// DecodeMessage refuses a message that is truncated, has trailing bytes, or has an unknown kind, verdict or flag; it
// returns ErrMessage. The message does not name its sender: the connection authenticates it.
package ring

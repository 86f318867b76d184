// Package router sends the requests of a node's clients to the leaders of their tablets, and repeats them until they
// have an outcome. It also forwards the requests of nodes that cannot reach a leader.
//
// A Router belongs to one set of tablets. It is a value: its methods take events, messages go to an outbox, and
// requests for this node's own replicas go through the interface Tablets. It has no clock and no goroutine, and only
// one goroutine may use it.
//
// A request under way is in one of these states. In each of them but ended, it ends at its deadline at the latest.
//
//	state      meaning                                       ends with
//	choosing   an attempt begins, within one call            the choice of a node: local, remote, or none: waiting
//	local      this node's replica has the request           the replica's outcome
//	remote     another node has the request                  a response, a lost connection, or attemptTimeout
//	waiting    a pause before the next attempt               the pause, or the news of another leader: choosing
//	ended      the client has the outcome
//
// The outcome of an attempt (request.Outcome) decides the next state: ended, or waiting, or choosing if the node that
// refused has named the leader. If an attempt may have been executed and no later one succeeds, the client's outcome is
// request.Unknown.
//
// All attempts to write have the same number, so that the write is executed once. A node numbers its writes to each
// tablet. Each request carries the lowest number without an outcome, and the tablet forgets the results of all lower
// ones.
//
// The router knows the leader of a tablet from this node's replica, from responses, from descriptors, or from the ring.
// This is only a hint, and a wrong one costs time: the leader itself decides whether it leads.
//
// A request whose tablet was split, or has a newer layout, ends with request.Moved, and its client sends new ones for the
// tablets of the keys.
//
// The files: router has the events and the interfaces; request has the states and outcomes of a request; target chooses
// the node for an attempt; route has the knowledge of leaders and replicas; forward has the requests of other nodes;
// backlog holds the writes that have not begun; merge joins those of several clients, and reads does so for reads;
// parting separates the writes that wait for locks or go to the coordinator;
// aside lets others pass the writes that wait for evictions; progress has those that wait for a busy coordinator;
// sequence numbers the writes; first tells which may have a dry run; timeouts has the queue of deadlines; leaderless lets requests give up early.
package router

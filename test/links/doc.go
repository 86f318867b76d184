// Package links is a network with controllable faults for tests. All connections between nodes run through it, and each
// direction between two nodes can be cut, delayed, narrowed, made lossy or reset.
//
// A node listens for its peers at an address of its own and advertises another one, at which a Network listens. The
// Network identifies the dialling node by the process that owns the socket. So the nodes run unmodified, and the machine's
// network configuration stays the same: no privileges are needed.
//
// A cut direction behaves like a network that loses every packet. No data arrives, no close and no reset, and neither
// side gets an error. When the direction is restored, the data sent meanwhile arrives, as if TCP had sent it again. A
// connection dialled while either direction is cut is accepted, as a kernel would accept it, and gets no answer until
// both directions are restored. Loss has the effect that it has on TCP: chunks arrive late and delay all later ones.
// The undelivered data in one direction is bounded; at the bound the sender blocks.
//
// The package interprets and alters no bytes.
//
// Concurrency: all methods may be called from any goroutine. Each connection has four goroutines, a reader and a writer
// for each direction; Close ends them all and waits for them.
package links

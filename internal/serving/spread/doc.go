// Package spread executes MGET, EXISTS and TOUCH on several tablets with one request for each node.
//
// The reads that reach the worker together form a round. The keys of one tablet are a share of it, and one message has the shares of all
// tablets that a node leads. So the work for each tablet is done once for a round, and not once for each command.
//
// # Atomicity
//
// The node keeps a floor for each tablet, as package pipeline does for its looks: the applied index in the leader's latest answer. A round
// takes the floors when it begins, and a leader returns a key only if it has not changed since its floor. So all keys had these values
// when the round began. A transaction that was committed then and is not finished holds locks, and a leader returns no locked key.
//
// If a key has changed, the read joins a second round, which has newer floors. After that, and after any other obstacle, the read is
// refused, and its plan divides it by tablets. So this package never waits for a lock, follows a split or searches for a leader.
//
// # Messages
//
// Numbers are uvarints, and byte strings have their length before them.
//
//	wire.KeysRequest   the command (1 byte: MGET, EXISTS, TOUCH), 1 for a second round (1 byte), database (1 byte), layout; then for each
//	                   share: its number in the round, tablet, floor as a byte string, number of keys, the keys
//	wire.KeysReply     for each share: its number, then the reply of statemachine.SettledRead as a byte string, empty for a refusal
//
// A share that has to wait for a majority or for the disk gets a reply of its own, so that it delays no other.
//
// Concurrency: Only the worker uses the service. The package is pure.
package spread

// Package txn defines what the coordinator of transactions and the tablets tell each other. Package coordinator describes the
// protocol, and package statemachine applies its entries.
//
// Each message is the only argument of an internal command, so the router carries it like any request:
//
//	_fetch      a read     Fetch; the reply is an Answer, or the Result of its Share
//	_prepare    a write    Prepare; the reply is the log index at which the keys were locked, or 0 if the batch is refused
//	_commit     a write    statemachine.Commit, in tablet 0; the reply is 1, or 0 if the batch is refused
//	_finish     a write    Finish; the reply is the version of the changed keys, or 0 if the entry has changed none
//	_decision   a read     Question, to tablet 0; the reply is a Decision
//	_repeat     a write    empty; the replies are those that a Commit has stored for the request
//
// # Formats
//
// The fields of a message follow each other in the order of their declaration. Numbers and booleans are uvarints. Byte strings and lists
// begin with their length. A record is encoded by package record, without a stored key.
//
// The package is pure.
package txn

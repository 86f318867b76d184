// Package report gathers from all nodes what each one keeps about its own clients: the slow log, the connections, and the changes that
// administrators have made. It leaves out what the asking user may not read, and names the nodes that have not answered.
//
// The nodes exchange questions and answers as JSON (questions.go). Fields are only added, so nodes of different versions understand
// each other. A node of a release without this package answers with an error in RESP, and is named as missing.
//
// Cost: a node sends nothing until a user asks or makes a change. Ordinary commands do not pass this package, and a
// connection only when it closes.
//
// Concurrency: any goroutine may use Reports. At most one goroutine tells the other nodes of changes. Changes.mu, Loads.mu and Totals.mu
// are leaves.
package report

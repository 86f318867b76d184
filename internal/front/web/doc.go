// Package web is the console: the pages that show a cluster in a browser, and the JSON that they read. It only reads.
//
// The pages lie in pages/, and are part of the binary. They are ES modules without a build step; pages/lib holds uPlot and
// two modules of d3. The routes under /console/ serve only these pages, so their JSON may change with any release:
//
//	session    the visitor's user; login and logout change it
//	stream     server-sent events: the status, the nodes, the tablets and the last hour (see feeds)
//	lookup     the way of a key through the ring
//	keys       a page of the keys with a prefix
//	value      the beginning of a value
//	notable    the hot keys, and the largest collection
//	keyspaces  the keyspaces and their promises
//	slowlog    the slow log of this node
//
// A visitor has the rights of a user. Data is read by commands on a connection within the process, so the checks of all
// clients apply. The stream asks for the commands that report the same: QUORD.STATUS, QUORD.RING and INFO. A visitor without
// a password is served only under the node's own host names, because a foreign page can make its name point to this node
// (DNS rebinding).
//
// Cost: all streams share each answer of the node, and a large cluster is asked less often. Without an open page, the console
// takes one sample of the counters and the status every five seconds.
//
// Concurrency: any goroutine may use a Console. The host runs Record on a goroutine of its own.
package web

// Package web is the console: the pages that show a cluster in a browser, and the JSON that they read. It only reads.
//
// The pages lie in pages/, and are part of the binary. They are ES modules without a build step; pages/lib holds uPlot and
// two modules of d3. The routes under /console/ serve only these pages, so their JSON may change with any release:
//
//	session    the visitor's user, or why its login has ended; login and logout change it
//	stream     server-sent events: the status, the nodes, the tablets, the events and the last hour (see feeds)
//	lookup     the way of a key through the ring
//	routes     the fingers and successors of a node
//	keys       a page of the keys with a prefix, or that match a pattern
//	value      a page of a collection, one level of a JSON document, or a part of a string or of a long element
//	notable    the hot keys, the largest collection, and the indexes
//	keyspaces  the keyspaces with their promises and limits, and the families
//	figures    each node's disk, memory, processor and connections, and the calls of each command
//	slowlog    the slow logs of all nodes
//	clients    the connections of all nodes
//	usage      the keys and bytes by prefix
//
// A visitor has the rights of a user. Data is read by commands on a connection within the process, so the checks of all
// clients apply. The stream and the reports ask for the right to a command that tells the same, such as INFO or CLIENT LIST.
// A visitor without a password is served only under the node's own host names, because a foreign page can make its name point
// to this node (DNS rebinding).
//
// The charts show the whole cluster. Each node records the counters of its own clients (history). While a page is open, its node
// asks all others for theirs, and adds them up (charts).
//
// Cost: all streams share each answer of the node, and a large cluster is asked less often. Without an open page, the console
// reads the counters and the status every five seconds, and sends nothing.
//
// Concurrency: any goroutine may use a Console. The host runs Record and Watch, each on a goroutine of its own.
package web

// Package deployment finds the servers that hold the keys behind an address, and makes them look like one server.
//
// The address may be that of
//   - a single server, or of any node of Quord;
//   - a replica, which is refused while the link to its master is down;
//   - a Sentinel, which stands for its master;
//   - a node of a Redis Cluster, which stands for all masters;
//   - a node of Quord at its address for cluster-aware clients. SCAN covers only the tablets that the node leads there,
//     so its other address is used.
//
// Deployment.Ask sends each command to the master of its key. Deployment.Scan lists all keys, or returns an error: it
// compares the servers before and after, because neither a restart nor a slot that moves makes SCAN fail.
//
// A command is sent again only if the server has answered that it has not executed it.
//
// Concurrency: only one goroutine may use a Deployment and its servers.
package deployment

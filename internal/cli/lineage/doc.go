// Package lineage decides how a node that runs in the place of redis-server treats the files of Redis. Users copy these files, put
// them back, and let Redis go on with them, so each start and each save first asks a Record.
//
// A Record knows the files that the node has imported or written. With the Mark, it also knows whether the node has taken writes since.
// The caller describes the directory as a View, and carries out the decisions.
//
// # Invariants
//
//   - A node that may have taken writes never loads a file by itself.
//   - Only its content identifies a file. Its inode, times and owner do not count.
//   - The node does not start beside other data that Redis would load, unless it has started beside that data before.
//   - A save overwrites only the node's own files, and renames all others.
//   - An automatic save replaces no file that another program has written since the start.
//
// # Formats
//
// A Record is stored as JSON, and a Mark as its text. The package is pure. One goroutine uses a Record at a time.
package lineage

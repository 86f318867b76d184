// Package lineage decides how a node that runs in the place of redis-server treats the files of Redis. Users copy these files, put
// them back, and let Redis go on with them, so each start and each save first asks a Record.
//
// A Record knows the files that the node has imported or written. With the Mark, it also knows whether the node has taken writes since.
// The caller describes the directory as a View, and carries out the decisions.
//
// # Invariants
//
//   - A node that may have taken writes never loads a file by itself.
//   - Only the content of a file shows that Redis has written it, and when. Times and inodes only tell that a file was put back.
//   - A node from before release 0.7.0 counts as written, and is refused only for the reasons of its release.
//   - A save overwrites only the untouched files of the previous save, and renames all others.
//   - An automatic save replaces no file that has changed.
//
// # Formats
//
// A Record is stored as JSON, and a Mark as its text. The package is pure. One goroutine uses a Record at a time.
package lineage

// Package archive keeps the feed of a cluster's changes in files beside its backups, and makes every later moment from them.
//
// Follow writes the files, and takes a backup now and then. An Archive reads them: it lists changes, and makes a Plan for a moment, which is a
// backup and the files after it. Plan.Build replays these in package scratch, where no key expires, and returns an ordinary backup.
// Archive.Standby keeps all keys there, and copies those that change to a server.
//
// # Files
//
// A folder has the archive of one cluster, and a folder in it has a thousand numbers:
//
//	changes-5f3a9c1e/000001/000001234-1799157779120-9b1c07aa.changes
//
// A name has the number of the file, the time up to which it completes the feed (milliseconds since 1970), and the run of Follow that has
// written it. It ends with .more.changes if its last transaction goes on in the next file. Runs never share a name, so a late write of a killed
// run destroys nothing: it begins a branch, and readers take the branch whose cursor has come furthest.
//
// The first line of a file is never encrypted, and names no keys:
//
//	{"sha256": the checksum of the next field's bytes, "changes": a header}
//
// The header has the checksums of the rest and of the previous file, so the files form a chain. A new chain begins after a gap in the feed, at
// the cut of a backup. The rest is compressed and encrypted like a chunk of a backup. It holds entries; numbers are uvarints, and a text has its
// length before it:
//
//	1 (1 byte)  tablet  index  time  1 if it goes on, else 0 (1 byte)  number of commands      a transaction (package history)
//	            for each command: database (1 byte), number of words, each word (text)
//	2 (1 byte)  time  items of package parts (text)                                            all keyspaces and users
//
// The header's field "causes" is sealed like the rest. For each command with a history.Cause, it has the number of commands without one
// since the previous such command of the file, and the cause (1 byte).
//
// An index lets a search skip files. A run writes one with the last file of each folder, or for 8 MiB of entries. Its name has the first and
// the last number of its files, and their run:
//
//	index-5f3a9c1e/000001000-000001999-9b1c07aa.index
//
// It has a header without cursors, and is sealed like a file. An entry stands for the equal commands of one file, without their values:
//
//	number of the file  database (1 byte)  name of the command (text)  number of keys  each key (text)
//
// Every later version reads these files. A change that an earlier version would misread needs a new format in the header.
//
// # Concurrency
//
// One goroutine uses an Archive or a Plan. The goroutines of a call have ended when it returns.
package archive

// Package history defines what a reader of the cluster's changes sees: cursors, transactions, and the reply of QUORD.CHANGES.
//
// While history is on, each tablet keeps its recent changes as Redis commands. The feed merges them into one sequence of transactions.
// The commands depend on neither the time nor chance, and a key or field that has expired is deleted by a command of its own. So a
// server whose clock stands at 1970 gets the same keys from them, however late.
//
// # Formats
//
// Programs and archives keep cursors, so every later version reads them. The text is the URL-safe base64, without padding, of:
//
//	1 (1 byte)  the id of the history (8 bytes, big endian)  the number of tablets
//	for each tablet, in ascending order: its number, its log index
//	only inside a transaction: its tablet, its log index, its time, the number of its pieces that were delivered
//	the checksum of all that (4 bytes, big endian)
//
// The other numbers are uvarints. The reply of QUORD.CHANGES is the same in RESP2 and RESP3:
//
//	[cursor, until, [transaction ...]]
//	transaction: [position, time, more, [command ...]]
//	command:     [database, name, argument ...]
//
// With WITHCAUSES, a transaction has a fifth element. It lists the commands with a Cause by their places, from 0:
//
//	[[place, cause] or [place, cause, value] ...]
//
// A tablet stores a command as its database (1 byte), the number of its words, and each word with its length. The DEL of one key may add
// 16 times its Cause to the first byte. If 128 is added too, the value and its length follow the words.
//
// The package is pure.
package history

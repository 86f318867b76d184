// Package mover brings keys to other slots while clients use them. The leader of the system group runs it.
//
// # The protocol
//
//	the registry has         a key whose slot differs
//	version v                is in its old place, and its tablet serves it
//	version v+1, a move      is in one of two places. Tablets refuse it, and sessions send its commands to the coordinator
//	version v+2              is in its new place, and its tablet serves it
//
// During the move, the coordinator fetches, validates and locks both places like two keys. It uses a key where it finds it, and creates it
// only in the new place. An expired record counts as absent. The Mover walks through each tablet with _unmoved, and has the coordinator
// _move the keys that are listed. It goes on behind a part of a tablet only when an answer shows no key in an old place there. When all
// tablets are behind it, it ends the move. Before a move, a survey finds what would be in its way.
//
// A move is never withdrawn. It turns: the next version exchanges old and new places. The Mover turns it if a key cannot move. If one cannot
// move back either, the coordinator goes on serving the keys, and the registry names the problem.
//
// # After a recovery
//
// A recovered tablet may be from before the end of any number of moves. It gets the newest layout, which strands the keys that had yet to
// leave it (slot.Layout.Strands). So each recovery records a registry.Rescue. The Mover then walks through the recovered tablets, beside
// any move, and has the coordinator _rescue the stranded records: each becomes its key, unless that is as new. Until then the key is absent,
// or older.
//
// A recovery may leave copies of a key in any of the places that it has had. Each record tells when a client has written it (record.Moment),
// and keeps that on its way, so the newest copy wins in whatever order they meet. A deletion leaves no record, and an expired record counts as
// deleted, because its tablet may sweep it at any time. So neither keeps an older copy from coming back.
//
// # Invariants
//
//   - A live key is in at most one place, because one batch changes both. If a recovery leaves it in both, the newer record wins.
//   - A batch commits only in tablets with its version of the layout, and no layout changes under a lock. So the coordinator and a tablet
//     never serve the same key.
//   - A tablet answers _unmoved only with the version of the move, and then never gains a record in an old place. So a part that was found
//     empty stays so, also in both halves of a split. The walk follows the stored databases, which SWAPDB does not change.
//   - The Mover stores nothing but its progress for operators. The next leader begins at the first key, and so does this one after the
//     recovery of a tablet.
//
// EXEC (package watch) and SCAN (command.Rounds) find out by themselves that keys have moved.
//
// Concurrency: One goroutine uses a Mover. The package is pure.
package mover

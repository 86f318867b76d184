// Package recovery lets a cluster go on after the permanent loss of a majority: from the data directories of the
// survivors, which are stopped.
//
// It owns the choice: for each tablet the log with the highest last term, then the highest last index, wins, as in an
// election. Every entry of that log counts as committed, because an acknowledged write may stand behind the last one
// that was applied. The winner becomes the only replica of its tablet; other survivors drop theirs and receive a
// snapshot later, so two different logs never live under one descriptor.
//
// Some survivors may not have applied the latest splits. The logs that win are therefore applied to their ends before the
// final plan is made, and the tablets of the new cluster follow from the copies that are left then (slots.go).
//
// The new cluster has a new identifier, so that a lost node which comes back is refused, and its registry names the
// survivors alone.
//
// Invariants:
//   - A plan made again after an interrupted recovery loses nothing that the first one kept: a replica that was restarted has
//     an entry of a higher term at the end of its log, so it wins again.
//   - Replica ids, epochs and terms of a plan are higher than all that any survivor has seen.
//
// It refuses directories of different clusters, two copies of one node, and an interrupted recovery that is continued
// without one of its directories.
//
// ReadDirectory reads a directory, Make plans, and BeginRecovery and Recover carry the plan out. The caller opens the stores.
package recovery

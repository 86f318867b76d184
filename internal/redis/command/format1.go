package command

import "github.com/quorddb/quord/internal/base/format"

// This file holds the behaviour of format 1 that later formats have changed. It must stay exactly as it is. The commands that
// format 1 lacks have a Format in the command table.

// lacksScanOptions reports whether NOVALUES and NOSCORES are syntax errors.
func lacksScanOptions(v View) bool { return v.Format() == format.One }

// lacksExtremeIDs reports whether + is an invalid ID for XREAD and XREADGROUP, and - and + for XGROUP SETID.
func lacksExtremeIDs(v View) bool { return v.Format() == format.One }

// assumesEqualScores reports whether a range of members is looked for among those with the lowest score only.
func assumesEqualScores(v View) bool { return v.Format() == format.One }

// hidesMaxValue reports whether the error for a string that would be too long does not name the limit.
func hidesMaxValue(v View) bool { return v.Format() == format.One }

// quotesRuntime reports whether the error for a defect of the interpreter has its cause, which may be a text of Go's runtime.
func quotesRuntime(v View) bool { return v.Format() == format.One }

// popsOneByOne reports whether SPOP searches each member after it has removed the one before, however many they are.
func popsOneByOne(v View) bool { return v.Format() == format.One }

// coversAsFormat1 reports whether a search of places reads the cells of geo.Area.CoverFormat1.
func coversAsFormat1(v View) bool { return v.Format() == format.One }

// storesZeros reports whether a write behind the end of a string stores all the zeros before it.
func storesZeros(f format.Number) bool { return f == format.One }

// answersCrossSlot reports whether SORT with a key of another tablet, and a script with a command on all keys, reply with an error.
// Later formats refuse them, and the coordinator executes them.
func answersCrossSlot(v View) bool { return v.Format() == format.One }

// hasFixedScriptLimit reports whether a script has script.DefaultLimits, pays nothing for the keys of its commands, and counts towards
// the limit of a transaction like another command.
func hasFixedScriptLimit(v View) bool { return v.Format() == format.One }

// keepsLastIDOfFailedClaim reports whether the option LASTID has an effect although XCLAIM is undone because of the size of its reply.
func keepsLastIDOfFailedClaim(v View) bool { return v.Format() == format.One }

// hidesFlushes reports whether a script's FLUSHALL, FLUSHDB and SWAPDB have no FlushedEffect.
func hidesFlushes(v View) bool { return v.Format() == format.One }

// overflowsRanges reports whether a range of indexes is very long instead of empty if its ends are more than 2⁶³ apart.
func overflowsRanges(v View) bool { return v.Format() == format.One }

// boundsSamplesFirst reports whether HRANDFIELD and its relatives refuse a large negative count before they look at the key.
func boundsSamplesFirst(v View) bool { return v.Format() == format.One }

// storesCells reports whether a search of places stores their scores without a fraction.
func storesCells(v View) bool { return v.Format() == format.One }

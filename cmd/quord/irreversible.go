package main

// A step is a use of a verb that cannot be undone.
type step struct {
	verb string // its words after quord
	when string // its arguments, and the condition, for the manual
	loss string
}

// irreversible lists all steps. Their verbs get --yes, and a test writes doc/irreversible.md from the list.
var irreversible []*step

func newStep(verb, when, loss string) *step {
	irreversible = append(irreversible, &step{verb, when, loss})
	return irreversible[len(irreversible)-1]
}

const removedNode = "the node can never come back, and its directory becomes useless"

var (
	leaveStep   = newStep("leave", "always", removedNode)
	removeStep  = newStep("remove", "always", removedNode)
	replaceStep = newStep("replace", "always", removedNode)
	splitStep   = newStep("split", "always", "tablets are never merged. Each one makes writes a little slower, and transactions across tablets cost several times as much")
	formatStep  = newStep("set", "`format`, above the present one, or a `raise-after` that has already passed", "the nodes cannot return to an older version")
	historyStep = newStep("set", "`history`, off or shorter than now", "kept changes are deleted, so readers of the feed and archives may get a gap")
	timeStep    = newStep("set", "`time now`", "keys that have expired by the new time are deleted")
	evictStep   = newStep("keyspace set", "with a limit that evicts, unless the keys are known to fit", "keys are deleted until the keyspace fits")
	exposeStep  = newStep("keyspace delete", "if it has a limit, within a keyspace that evicts", "its keys may be evicted")
	ledgerStep  = newStep("ledger add", "always", "the prefix refuses all ordinary writes for ever, and its keys can never be deleted")
	deleteStep  = newStep("del", "`--match`, if keys match", "only a backup brings deleted keys back")
	importStep  = newStep("import", "`--replace`, if the cluster has keys", "keys with the same names are overwritten, also those that programs have written since an earlier import")
	restoreStep = newStep("restore", "`--replace`, if the cluster has keys", "keys with the same names are overwritten, also newer ones")
	surplusStep = newStep("restore", "`--delete-surplus`, if the cluster has keys", "keys with the same names are overwritten, and those that the source lacks are deleted")
	discardStep = newStep("standby follow", "`--discard-writes`, if the cluster has keys", "the cluster gets the keys of the source, and loses all writes that the source lacks")
	promoteStep = newStep("standby promote", "always", "the cluster gets no further changes of its source, and can follow again only by losing its own writes")
	pruneStep   = newStep("backup", "`--keep`, if the place has that many backups", "older backups of this cluster are deleted, and their moments can no longer be restored")
	strayStep   = newStep("backup", "into a new directory whose name has no slash", "the status counts this backup as the latest one, even if the name is a mistake")
	hintsStep   = newStep("hints drop", "if there are rejected hints", "these acknowledged writes are lost; `quord hints export` saves them")
	usersStep   = newStep("users load", "`--replace`, if the file lacks users", "these users are deleted with their passwords; `quord users dump` saves them")
)

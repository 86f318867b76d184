// Package coordinator executes commands, transactions and scripts whose keys are in several tablets. They are strictly serializable.
//
// The coordinator is the leader of tablet 0. It executes requests in order, like Redis, and commits a whole batch of them with one two-phase
// commit. So fifty jobs on a hot queue share three commits. A central batch takes these steps:
//
//	fetch      The leaders of the tablets return records and pages of elements, and reserve their keys (package participant).
//	evaluate   A pass evaluates all commands over a statemachine.Draft. Data that is not there yet counts as absent: a guess. Then all
//	           guessed data is fetched at once, and the pass is repeated from the first wrong guess. So the round trips grow with the depth
//	           of a script, and not with the batch.
//	prepare    An entry in each tablet that was used validates what was read, locks these keys, and stores the changes.
//	commit     An entry in tablet 0 decides, and stores the replies for retries. Then the clients are answered, and the next batch begins.
//	publish    If the batch has messages for subscribers, it first waits for their delivery, with its keys locked (package notices).
//	finish     An entry in each of the tablets applies the changes, and unlocks the keys.
//
// Most commands need no data of another tablet (txn.Divisible). They form divided batches, in which one step replaces the first three:
//
//	share      The leader of each tablet gets the commands on its keys. It evaluates them, proposes the Prepare, and returns their replies,
//	           events and history. The coordinator joins these in the order of the commands. With history, one tablet gets the whole
//	           record, so the feed sees no difference: the carrier.
//
// The record lies in the last part of the carrier's changes. A short part travels with the Commit and the Finish (txn.Finish.Tail), and a long
// one in further Prepares.
//
// If a leader refuses its share, the batch is aborted. The request that has caused this, or all of them, then go into a central batch.
//
// A batch that fails is repeated under a new id, and reads again. After a failed validation it reserves whole tablets, so that only a fault
// can fail it again. If a tablet is silent, the batch is repeated without the commands that need it. These end with request.Busy, and
// their nodes send them again.
//
// The coordinator also serves the keys that are moving to another slot (package mover).
//
// # Invariants
//
//   - A reply counts only if all guesses up to its command were right.
//   - No reply, error or message leaves before the commit, even if nothing has changed. Otherwise a late copy of an empty pop could
//     take a job.
//   - Once the commit is proposed, only its entry or the end of the term ends the batch.
//   - A request that ends with request.Busy or request.NotLeader is in no batch that may be committed.
//   - Each byte of a committed batch's changes is in a Prepare or in the Commit. Tablet 0 keeps a tail until the carrier has prepared another
//     batch, and tells it with the decision. So each Finish that commits has it, whichever node proposes it.
//   - A tail changes nothing before the Finish. Until then the carrier has locks, for which cuts, splits and the feed wait.
//   - Only tablets with format.RecordsWithCommits get a tail.
//   - No batch takes a request after its deadline, if that is known.
//   - Fetched data needs no lease and no reservation to be safe. Prepare validates all of it.
//
// The files: coordinator has the events and the queue; waiting the order and the limits of a long queue;
// selection the requests of the next batch; division and shares a divided batch;
// batch the steps up to the evaluation, and commit the rest; evaluation the passes;
// fetched the data of a batch, pages that of one collection, and watched that of watched keys; lookahead the keys that a script will need;
// cache the pages that outlive a batch; calls the requests to tablets
// and their silence; holds the turns of searches and moves; reply the way back to the client; stats the counts for operators.
//
// Concurrency: One goroutine uses a Coordinator. While another one evaluates a batch, only that one uses its data. The package is pure.
package coordinator

// Package hot finds the keys that a node's clients use most, and keeps copies of their values on nodes without a replica.
//
// # The sketch
//
// Each session has a Sampler, which picks one command in SampleEvery at random. The key of a sample votes in one of a fixed number
// of ballots: for the ballot's leader if it is that key, otherwise against it. A key that leads its ballot takes the place of a
// colder key in a small table, which counts its further samples. A key is hot while it has hotSamples in the last one or two periods.
//
// A key may also be hot for its bytes or its work, with few commands. A CostSampler picks commands by these, and a second table counts
// the samples. That is only for reports.
//
// # Copies
//
// A read at the level stale of a hot key makes the node fetch the key's value from the leader, with the internal command _value.
// No read waits for a fetch. Later reads are evaluated over the copy, by the same code as in a replica. The leader answers all reads
// that the copy cannot.
//
// Invariants:
//   - A copy has every write that was acknowledged before its fetch was sent. Its age counts from that moment, on the monotonic clock.
//     So the leader need not know of copies, and a flush, SWAPDB, a split or a new leader needs no message.
//   - A copy ends before the key or one of its fields expires. The time left also counts from the sending of the fetch.
//   - A key has at most one fetch under way, and one for every readsPerFetch reads.
//   - The copies take at most Config.MaxBytes.
//
// The session checks the rights of its user first, and a client with CLIENT TRACKING or watched keys reads at the level leader.
//
// Sources: Boyer and Moore, MJRTY (1981), for the ballots; Metwally et al., Space-Saving (ICDT 2005), for the table; Dabek et al.,
// Wide-area cooperative storage with CFS (SOSP 2001), for copies of popular values outside of their replicas.
//
// Concurrency: Any goroutine may use Keys, and only a sample of a CostSampler takes a lock. A race may lose a sample.
// The package is pure.
package hot

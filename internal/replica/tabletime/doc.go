// Package tabletime computes the time of a tablet. This time expires keys, and the leader writes it into log entries.
//
// The tablet time is the time in the last applied entry, plus the time that has elapsed since on the leader's
// monotonic clock. It never depends on a single wall clock, unless the tablet has a single replica. The replicas send
// samples of their wall clocks, and the leader adjusts the tablet time towards the greatest value that a majority of
// all replicas has reached. With a sample from every replica, this is their lower median. The tablet time is slewed,
// at most a tenth faster or slower. It steps forward if that value is more than a second ahead.
//
// A step forward expires keys for good, so a step of more than StepLimit must be confirmed. A majority of the clocks
// must agree on the new time, and one of these conditions must hold:
//   - One of these clocks is synchronised according to its kernel, and no synchronised clock disagrees.
//   - A majority of the clocks has run for SteadyFor without a jump, and either more synchronised clocks agree than
//     disagree, or none disagrees.
//
// Each node tracks how long its own clock has been steady (JumpDetector) and sends this with its samples. The
// confirmation depends on the samples alone, so it does not start again with a new leader, a restart of one node or a
// quiescent tablet.
//
// After a start, the time continues from the last entry, so it lags by as long as the cluster was off. Until the clocks have
// confirmed a time, a majority of them that agree may therefore move it by DowntimeLimit. If they are further ahead, the tablet
// waits for the confirmation. Neither holds if a synchronised or steady clock disagrees, or if the leader's clock was one and has jumped.
//
// Invariants:
//   - Now never decreases, whatever the wall clocks, the samples and even the monotonic clock show. Only Set, which
//     executes an operator's command, can move the time back.
//   - Once the time was confirmed, clocks that are wrong for less than SteadyFor and not synchronised move it forward by at most
//     StepLimit, even if all clocks are wrong.
//   - A minority of wrong clocks cannot cause a step. While a majority of the samples is fresh and a majority of the
//     clocks is right, the time follows the right clocks within the limits of slewing.
//   - Without fresh samples from a majority, the time follows the monotonic clock.
//
// A tablet with one replica follows its own clock, which is a majority of one. If that clock is set back, the tablet
// time runs a tenth slower until the clock has caught up.
//
// Times are in milliseconds since the Unix epoch, from 0 to Max. The package does no I/O: the caller passes the
// monotonic clock as a time.Duration. Only one goroutine may use a Clock.
package tabletime

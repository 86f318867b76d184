// Package yield lets work in the background give way to requests.
//
// Go lets a goroutine compute for 10 ms, and Linux a thread for several, even if a request waits for the processor. A lower priority
// would not do: the thread may hold a lock, and the garbage collector waits for it.
package yield

import "runtime"

// Processor lets the goroutines and threads run that wait for the caller's processor. It returns at once if there are none.
func Processor() {
	runtime.Gosched()
	toThreads()
}

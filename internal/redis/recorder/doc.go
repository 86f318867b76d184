// Package recorder turns the effects of writes into the commands of the history (package history).
//
// A view tells its Recorder of each record that it stores or deletes, and has it evaluate each write, also those inside transactions and
// scripts. A write that has changed something is then recorded in the form that forms.go chooses for it:
//
//	as sent        it depends only on the value of its one key: HSET, LPUSH, JSON.SET
//	rewritten      it depends on the time, on chance or on another key: SPOP becomes SREM, LMOVE a push and a pop
//	the new value  each changed key is stored anew. A string is one SET, so this is also the form of SET, INCR and DEL
//
// # Invariants
//
//   - The commands bring a server without a clock from the stored keys before the write to those after it. Expired keys and fields count
//     as stored. A write that replaces an expired key is preceded by its DEL.
//   - The DEL of a key that has expired or was evicted has that cause, once. Causes and their values change no command, and cause no Lost.
//   - A key that a restore has not finished counts as absent, as long as it is hidden from clients.
//   - The commands follow from the log alone. Recording changes no reply, and counts towards no limit of the write.
//   - A Recorder that cannot tell a change, or would exceed MaxBytes or the memory of a command, says so with Lost.
//
// The package is pure. One goroutine uses a Recorder.
package recorder

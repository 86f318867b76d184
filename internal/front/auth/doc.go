// Package auth checks the passwords of clients (Passwords, Checker), and slows down the addresses that guess them (Throttle).
//
// It knows nothing of connections or commands: the caller waits for the delay, and tells the client the result. Any
// goroutine may use its types, and their locks are leaves.
package auth

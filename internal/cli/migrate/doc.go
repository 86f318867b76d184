// Package migrate moves the keys of a running Redis server to another server.
//
// A Server is one side of a copy. Migration.Run copies the keys that differ, and begins again after a temporary error.
// Migration.Follow also copies the keys that change afterwards, which it learns from keyspace notifications. Package keycopy
// reads, compares and writes the keys. A Progress counts them.
//
// Concurrency: one goroutine uses a Migration. Follow starts another one that receives the notifications, and waits for its end.
package migrate

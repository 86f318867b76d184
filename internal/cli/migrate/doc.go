// Package migrate moves keys, libraries of functions and the definitions of search indexes between Redis servers and files.
//
// Export and RDB.Export write those of a deployment to a file, as of one moment if it gives a cut. Import stores those of a file in a
// Target. Target.Claim keeps an import from overwriting the keys of programs.
// A Migration copies them
// from a running deployment: Run copies the keys that differ, and begins again after a temporary error. Follow also
// copies the keys that change afterwards, which it learns from the keyspace notifications of each master. At its end it compares
// only what these do not announce. Package keycopy
// reads, compares and writes the keys. A Mirror does the like for a private server. A Progress counts the keys.
//
// If these functions return nil and Progress.Missing does, too, everything is copied, but for Progress.OmittedIndexes.
//
// Concurrency: one goroutine uses a Migration. Follow starts one for each master that receives its notifications, and
// waits for their end.
package migrate

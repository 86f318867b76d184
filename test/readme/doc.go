// Package readme runs the commands of README.md and of some guides, so that a reader gets the output that the page shows. Every fenced
// block marked "console" is a shell session, in the order of the page.
//
//	$ redis-cli -p 7001 set greeting hello
//	OK
//
// A line that begins with "$ " is run by bash with the built quord in the PATH. The lines up to the next command are
// its expected output. Only the shape of the output is compared (Shape), because its figures differ each time: numbers,
// identifiers, times, runs of blanks and the bars of tables match any others. A line with only "..." matches any number
// of lines. Blocks marked "console skip" are not run, and the test reports them. Blocks marked "console background" run
// until the end of the test. The ports of the page are replaced by free ones, so that the test can run beside a cluster
// on the page's ports.
//
// If an output advises a command ("run `quord remove c3b6fd34`") and the page runs it later, the test does as a reader
// would: it takes the command from the real output, with the real identifier. The same holds for a position that
// `quord changes` shows and `--at` takes.
package readme

// Command mutants is mutation testing: it breaks Quord on purpose, one place at a time, and requires that a test notices.
//
// Each mutation is a file in testdata:
//
//	skip the log's fsync                                  the name
//	An acknowledged write is on no disk when ...          the effect on users
//	test: internal/replica/tablet TestPromisesAreOnDisk   the directed test that catches it
//	fails: its log on disk ends at                        words of that test's failure, as its source has them
//	world: --nodes 3 --minutes 1 --faults power           arguments of `quordsim world`, for -worlds; none if no world runs the code
//	--- internal/replica/tablet/ready.go                  for each edit: the file,
//	write, t.Sync = true, true                            the original text, which the file holds exactly once,
//	+++
//	write = true                                          and its replacement
//
// A mutation is caught only if its test fails with those words. A panic, a timeout, a failed build or another failure
// proves nothing about the test, and is an error. The product's source stays unchanged: the go command builds each
// mutant from an overlay (go build -overlay).
//
//	go -C test test ./mutants       checks that each mutation still applies, and that its test and the words exist
//	make mutants                    runs each test without and with its mutation; exit 1 unless all are caught
//	make mutants ARGS='-run lease'  runs only the mutations with a matching file name
//	make mutants ARGS='-worlds'     measures the simulator: counts the fresh seeds that it needs to find each mutation
package main

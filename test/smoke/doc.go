// Package smoke holds the end-to-end test of `make test`: three real nodes, whose leader is killed under load. It needs only Go.
// It waits for progress and demands no speed, so it also passes on a busy machine. The other end-to-end tests are in test/e2e.
package smoke

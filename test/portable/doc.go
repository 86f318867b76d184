// Package portable checks that the evaluation of commands calculates the same bits on every processor, without running it
// there. `make arm64` and `make amd64v3` run it there.
package portable

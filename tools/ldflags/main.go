// Command ldflags prints the flags with which the linker gives a binary the version of this clone. If git does not answer, as in
// an unpacked archive, it says why and prints none, so that the build goes on.
//
// Go can stamp a version itself, but not in a git worktree, and it fails in a clone that belongs to another user.
package main

import (
	"fmt"
	"os"

	"github.com/quorddb/quord/tools/revision"
)

func main() {
	r, err := revision.Current()
	if err != nil {
		fmt.Fprintf(os.Stderr, "the binary gets the version \"devel\": %v\n", err)
		return
	}
	fmt.Printf("-X main.release=%s -X main.commit=%s\n", r.Version, r.Commit)
}

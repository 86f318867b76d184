package keycopy

import (
	"context"
	"testing"
)

// A source that cannot list its libraries still has them. To take it for one without would delete them at the target.
func TestARefusedListIsNoEmptyOne(t *testing.T) {
	for reply, fails := range map[string]bool{
		"ERR unknown command 'FUNCTION'": false,
		"ERR the command has no effect, because it would need more than 51 MiB of memory": true,
		"NOPERM this user has no permissions to run the 'function|list' command":          true,
	} {
		all, err := ReadLibraries(t.Context(), func(context.Context, [][]any) ([]any, error) { return []any{ReplyError(reply)}, nil })
		if len(all) > 0 || (err != nil) != fails {
			t.Errorf("%s: %v, %v", reply, all, err)
		}
	}
}

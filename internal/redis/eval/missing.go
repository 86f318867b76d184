package eval

import "github.com/quorddb/quord/internal/redis/script"

// Missing is the part that a tablet lacks to execute a command: the text of a script, or else a key. An empty Key
// may stand for all keys.
type Missing struct {
	Script script.Digest
	Key    []byte
}

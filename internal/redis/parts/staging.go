package parts

import (
	"sync"

	"github.com/quorddb/quord/internal/base/slot"
)

// A staging name ends with stagingMark and slotLetters letters. maxStagingName is the length of the longest key of a cluster.
// The mark begins with a control character, so that it completes no prefix: "audit" must not become a key of the ledger "audit:".
const (
	stagingMark    = "\x7fquord-staging-"
	slotLetters    = 4
	maxStagingName = 64 << 10
)

// StagingName returns the name under which a copy builds a key of several parts. RENAME then replaces the key at once.
//
// The name begins with that of the key, so it belongs to the same keyspace. It has the same slot, so RENAME moves no data, and works in a
// Redis Cluster. It is the same in each call, so a repeated copy overwrites what an interrupted one has left.
func StagingName(key string) string {
	name := key[:min(len(key), maxStagingName-len(stagingMark)-slotLetters)] + stagingMark
	// The CRC of a slot is linear, so the letters change it in the same way after any name.
	change := slot.Of([]byte(key)) ^ slot.Of(append([]byte(name), make([]byte, slotLetters)...))
	return name + string(lettersOfSlots()[change][:])
}

// lettersOfSlots returns letters with each slot.
var lettersOfSlots = sync.OnceValue(func() *[slot.Count][slotLetters]byte {
	const alphabet = "abcdefghijklmnopqrstuvwxyz"
	all := new([slot.Count][slotLetters]byte)
	for n, missing := 0, slot.Count; missing > 0; n++ {
		var letters [slotLetters]byte
		for i, rest := 0, n; i < slotLetters; i, rest = i+1, rest/len(alphabet) {
			letters[i] = alphabet[rest%len(alphabet)]
		}
		if known := &all[slot.Of(letters[:])]; known[0] == 0 {
			*known, missing = letters, missing-1
		}
	}
	return all
})

package keycopy

import (
	"bytes"
	"math"

	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// sameDocument reports whether two payloads of DUMP hold the same JSON document. Each server encodes it in its own way.
func sameDocument(a, b string) bool {
	text := textOfDocument(a)
	return text != nil && bytes.Equal(text, textOfDocument(b))
}

// textOfDocument returns the canonical text in a payload, or nil.
func textOfDocument(payload string) []byte {
	v, err := rdb.Parse([]byte(payload), maxPayload)
	if err != nil || v.Kind != rdb.JSON {
		return nil
	}
	text, _ := jsondump.Read(v.Module(), &jsontext.Meter{Left: math.MaxInt64})
	return text
}

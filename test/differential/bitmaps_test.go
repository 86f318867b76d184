package differential

import (
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// A bitmap beyond --max-value answers as in a Redis with its default limit.
func TestLongBitmapsAgreeWithRedis8(t *testing.T) {
	w, random := twins{t, newTestRedis8(t), &memview.View{}}, rand.New(rand.NewPCG(*seed, 0))
	must(t, w.redis, "CONFIG SET proto-max-bulk-len 512mb")
	bit := func() int { return (24500+random.IntN(4))<<14 + random.IntN(140) - 70 } // near the ends of pieces
	for range 300 {
		w.same("SETBIT k %d %d", bit(), random.IntN(2))
		w.same("BITFIELD k SET i64 %d %d INCRBY u5 %d 9", bit(), -random.IntN(2), bit())
		w.same("GETBIT k %d", bit())
		w.same("BITCOUNT k %d %d BIT", bit(), bit())
		w.same("BITPOS k %d %d %d BIT", random.IntN(2), bit(), bit())
		w.same("BITPOS k %d %d", random.IntN(2), bit()/8)
		w.same("GETRANGE k %d %d", bit()/8, bit()/8)
		w.same("STRLEN k")
	}
	for _, key := range []string{"k", "none"} {
		w.same("BITOP XOR to %s", key)
		w.same("BITCOUNT to")
		w.same("BITPOS to 1")
		w.same("BITFIELD_RO %s GET u8 4294967295", key)
		w.same("SETBIT %s 4294967296 1", key)
	}
}

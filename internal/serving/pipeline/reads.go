package pipeline

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A transaction that only reads is divided into one transaction for each tablet and database, and confirmed like MGET (look.go). That is
// right if each reply follows from the stored values of the command's own keys.

// dividesReads reports whether cmd is such a transaction, and each of its commands uses one tablet.
func (p *Plan) dividesReads(cmd *request.Command) bool {
	if cmd.Spec.Flags&eval.Nested == 0 || cmd.Spec.IsWrite() || cmd.UsesOtherKeys() {
		return false
	}
	t, err := cmd.Transaction()
	if err != nil || len(t.Watched) > 0 {
		return false
	}
	for _, c := range t.Commands {
		if c.Spec == nil || c.Spec.Flags&eval.UsesTime != 0 {
			return false
		}
		if first, last, _ := c.Spec.KeyRange(c.Args); first > last {
			return false
		}
		if _, one := TabletOf(p.slots, c); !one {
			return false
		}
	}
	return true
}

// divideReads is divide for a transaction.
func (p *Plan) divideReads(k *call, cmd request.Command, numbers []int32) []part {
	type where struct {
		tablet   uint32
		database uint8
	}
	type piece struct {
		where
		content eval.Transaction
		keys    [][]byte
	}
	t, _ := cmd.Transaction()
	var pieces []piece
	var parts []part
	index := map[where]int{}
	for j, c := range t.Commands {
		tablet, _ := TabletOf(p.slots, c)
		w := where{tablet, c.Database}
		i, seen := index[w]
		if !seen {
			i = len(pieces)
			index[w], pieces, parts = i, append(pieces, piece{where: w}), append(parts, part{})
		}
		to := &pieces[i]
		to.content.Commands = append(to.content.Commands, c)
		c.EachKey(func(_ uint8, key []byte) bool { to.keys = append(to.keys, key); return true })
		number := int32(j)
		if numbers != nil {
			number = numbers[j]
		}
		parts[i].keys = append(parts[i].keys, number)
	}
	for i, piece := range pieces {
		cmd.Args, cmd.Database = piece.content.Encode(false), piece.database
		cmd.Decode()
		parts[i].place = p.placePart(k, piece.tablet, &cmd, piece.keys, sizeOf(cmd))
	}
	return parts
}

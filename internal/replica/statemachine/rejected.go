package statemachine

import (
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A tablet keeps at most maxRejected rejected hints, and takes no further one beyond maxRejectedBytes. It only counts the others. If the
// merge waited for an operator instead, all later hints of the stream would wait too.
const (
	maxRejected      = 1 << 19
	maxRejectedBytes = 512 << 20
	// smallTabletShare divides both bounds in the formats whose tablets are so many times smaller.
	smallTabletShare = 8
	// rejectedPage is the size in bytes from which a reply takes no further rejection.
	rejectedPage = 1 << 20
)

func rejectionKey(first uint16, serial uint64) []byte {
	return binary.BigEndian.AppendUint64(hintPrefix(first, storedRejection), serial)
}

// reject keeps a hint that cannot be applied.
func (v *writeView) reject(s hint.Stream, h *hint.Hint, reason string) {
	state, share := v.m.hints, uint64(1)
	if !v.Format().Has(format.LargeTablets) {
		share = smallTabletShare
	}
	if state.Kept >= maxRejected/share || state.rejectedBytes >= maxRejectedBytes/share {
		state.Lost++
		return
	}
	state.serial++
	j := hint.Rejection{Serial: state.serial, Time: v.m.Time, Reason: reason, Stream: s, Hint: *h}
	k := rejectionKey(v.data.first, j.Serial)
	value := kv.Seal(k, j.Append(nil))
	v.m.Tx.Set(k, value)
	v.written += len(value)
	state.Kept, state.rejectedBytes = state.Kept+1, state.rejectedBytes+uint64(len(value))
}

// AboutHints implements command.HintKeeper. Data.Apply evaluates a merge itself, unless it comes together with other commands.
func (v *writeView) AboutHints(args [][]byte, out []byte) []byte {
	last, err := strconv.ParseUint(string(args[1]), 10, 63)
	if string(args[0]) != hint.DropName || err != nil || v.m.hints == nil {
		return resp.AppendError(out, "ERR a message about hints needs a request of its own")
	}
	return resp.AppendInt(out, int64(v.dropRejected(last)))
}

// dropRejected removes the rejections up to a serial, and returns their number. After the last one, it also forgets the lost ones.
func (v *writeView) dropRejected(last uint64) (n uint64) {
	state, tx := v.m.hints, v.m.Tx
	lower, upper := rejectionKey(v.data.first, 0), rejectionKey(v.data.first, last+1)
	if last >= state.serial { // without reading them, because they may be damaged
		n, state.Rejected, state.rejectedBytes = state.Kept, Rejected{}, 0
	} else {
		var size uint64
		err := tx.Scan(lower, upper, func(_, value []byte) bool {
			n, size = n+1, size+uint64(len(value))
			return true
		})
		if err != nil {
			tx.fail(err)
			return 0
		}
		state.Kept, state.rejectedBytes = state.Kept-min(n, state.Kept), state.rejectedBytes-min(size, state.rejectedBytes)
	}
	if n > 0 {
		tx.DeleteRange(lower, upper)
	}
	return n
}

// AboutHints implements command.HintKeeper.
func (v *readView) AboutHints(args [][]byte, out []byte) []byte {
	if string(args[0]) == hint.PreviewCommand.Name {
		return v.preview(args[1], out)
	}
	after, err := strconv.ParseUint(string(args[1]), 10, 63)
	if err != nil {
		return resp.AppendError(out, "ERR "+hint.ErrDamaged.Error())
	}
	var page []byte
	var bad error
	err = v.r.State.Scan(rejectionKey(v.data.first, after+1), hintPrefix(v.data.first, storedRejection+1), func(key, sealed []byte) bool {
		var value []byte
		value, bad = kv.Unseal(key, sealed)
		page = append(page, value...)
		return bad == nil && len(page) < rejectedPage
	})
	if err = errors.Join(err, bad); err != nil {
		v.fail(err)
	}
	return resp.AppendBulk(out, page)
}

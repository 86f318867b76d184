package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/zeebo/xxh3"
)

// A tool whose node stalls repeats its writes at another one, and the first node may send them when it resumes. So each write of the tool
// names an attempt, which is a fencing token: a tablet keeps the latest attempt of each job, and refuses the writes of all others.
//
// The value of storedAttempts lists them, the latest one last: a hash of the job's name (8 bytes), the attempt (4 bytes, big endian).
const (
	jobSize     = 8
	attemptSize = jobSize + 4
	// maxJobs bounds the list. A job that has dropped out of it has to begin another attempt.
	maxJobs = 256
)

// attempts returns the list, which the caller must not modify. On the only replica, a damaged one counts as empty.
func (v *writeView) attempts() []byte {
	key := hintPrefix(v.data.first, storedAttempts)
	intact := v.m.Tx.err == nil
	list := v.m.Tx.Get(key)
	v.work += readWork + len(list)
	if list != nil {
		var err error
		if list, err = kv.Unseal(key, list); err != nil {
			v.m.Tx.fail(err)
		}
	}
	if intact && v.m.OnlyReplica && errors.Is(v.m.Tx.err, kv.ErrCorrupt) {
		v.m.Tx.err = nil
		v.m.CorruptCount++
	}
	return list
}

// BeginAttempt implements command.AttemptKeeper.
func (v *writeView) BeginAttempt(job []byte, attempt uint32) {
	own := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, xxh3.Hash(job)), attempt)
	var list []byte
	for other := range slices.Chunk(v.attempts(), attemptSize) {
		if !bytes.HasPrefix(other, own[:jobSize]) {
			list = append(list, other...)
		}
	}
	list = append(list[max(len(list)-(maxJobs-1)*attemptSize, 0):], own...)
	key := hintPrefix(v.data.first, storedAttempts)
	v.m.Tx.Set(key, kv.Seal(key, list))
	v.written += len(list)
	v.attempt = latestAttempt{}
}

// latestAttempt is an attempt that an earlier command of the entry has found in the list, with the work for that.
type latestAttempt struct {
	number          uint32
	work, rollbacks int // see lookup
}

// superseded reports whether an attempt is not the latest one of any job.
func (v *writeView) superseded(attempt uint32) bool {
	if a := &v.attempt; a.number == attempt && a.rollbacks == v.m.Tx.rollbacks {
		v.work += a.work
		return false
	}
	before := v.work
	for list := v.attempts(); len(list) >= attemptSize; list = list[attemptSize:] {
		if binary.BigEndian.Uint32(list[jobSize:]) == attempt {
			v.attempt = latestAttempt{attempt, v.work - before, v.m.Tx.rollbacks}
			return false
		}
	}
	return true
}

package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Commit is the entry in tablet 0 that decides a batch of transactions. It counts only in the term of the batch, and only if the
// tablet has the result of none of its requests.
//
// For each participant, tablet 0 keeps the id of its latest committed batch. That is enough: a tablet prepares a batch only after it has
// finished the one before. The carrier's Tail is kept with the id, and is needed just as long.
type Commit struct {
	Batch txn.ID
	// Tablets have prepared the batch.
	Tablets []uint32
	// Results enter the deduplication table.
	Results []CommitResult
	// Scripts are stored, as by EVAL.
	Scripts []Script
	// Tail is the txn.Finish.Tail of the tablet Carrier. Both are encoded only if it is not empty.
	Carrier uint32
	Tail    []byte
}

// CommitResult holds the replies to one request, or none if they are too long for an entry (see LongResult).
type CommitResult struct {
	ID      RequestID
	Replies [][]byte
}

// Script is the text of a script. Keep is that of command.View.StoreScript.
type Script struct {
	Text []byte
	Keep bool
}

// Append appends the encoded message, in the manner of package txn. A request's node takes 16 bytes.
func (c *Commit) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(c.Batch.Append(dst), uint64(len(c.Tablets)))
	for _, t := range c.Tablets {
		dst = binary.AppendUvarint(dst, uint64(t))
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Results)))
	for i := range c.Results {
		id := &c.Results[i].ID
		dst = binary.AppendUvarint(binary.AppendUvarint(append(dst, id.Node[:]...), id.Boot), id.Number)
		dst = AppendReplies(binary.AppendUvarint(dst, id.Low), c.Results[i].Replies)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Scripts)))
	for _, s := range c.Scripts {
		dst = append(codec.AppendBlob(dst, s.Text), byte(one(s.Keep)))
	}
	if len(c.Tail) > 0 {
		dst = codec.AppendBlob(binary.AppendUvarint(dst, uint64(c.Carrier)), c.Tail)
	}
	return dst
}

// decodeCommit decodes the output of Append, which it aliases.
func decodeCommit(b []byte) (Commit, error) {
	r := codec.NewReader(b)
	c := Commit{Batch: txn.DecodeID(&r)}
	for n := r.Count(1); n > 0 && !r.Failed(); n-- {
		c.Tablets = append(c.Tablets, r.Uvarint32())
	}
	for n := r.Count(1); n > 0 && !r.Failed(); n-- {
		var result CommitResult
		r.Fill(result.ID.Node[:])
		result.ID.Boot, result.ID.Number, result.ID.Low = r.Uvarint(), r.Uvarint(), r.Uvarint()
		for m := r.Count(1); m > 0 && !r.Failed(); m-- {
			result.Replies = append(result.Replies, r.Blob())
		}
		c.Results = append(c.Results, result)
	}
	for n := r.Count(1); n > 0 && !r.Failed(); n-- {
		c.Scripts = append(c.Scripts, Script{r.Blob(), r.Byte() != 0})
	}
	if len(r.Rest()) > 0 {
		c.Carrier, c.Tail = r.Uvarint32(), txn.DecodeTail(&r)
	}
	if !r.Done() {
		return Commit{}, txn.ErrDamaged
	}
	return c, nil
}

// commit applies a Commit. It returns 1 if the batch is committed, by this entry or an earlier one.
func (a *Applier) commit(d *Data, message []byte) (uint64, error) {
	c, err := decodeCommit(message)
	if err != nil || d.first != 0 || !a.knowsTail(c.Tail) {
		return 0, txn.ErrDamaged
	}
	// The coordinator's own row tells that the entry is a repetition, also if the batch has no participants.
	own := batchKey(0, storedDecision, coordinatorRow)
	id := c.Batch.Append(nil)
	if bytes.Equal(a.tx.Get(own), kv.Seal(own, id)) {
		return 1, nil
	}
	if c.Batch.Term != a.Term {
		return 0, nil // a later leader may have answered that the batch is aborted
	}
	for i := range c.Results {
		a.recall(c.Results[i].ID)
		if a.state.dedup.knows(c.Results[i].ID) {
			return 0, nil
		}
	}
	for _, t := range append(c.Tablets, coordinatorRow) {
		k, row := batchKey(0, storedDecision, t), id
		if t == c.Carrier {
			row = slices.Concat(id, c.Tail)
		}
		a.tx.Set(k, kv.Seal(k, row))
	}
	for i := range c.Results {
		a.storeResult(c.Results[i].ID, encodeReplies(c.Results[i].Replies))
	}
	v := d.newWriteView(&a.context)
	defer v.release()
	for _, s := range c.Scripts {
		v.StoreScript(script.DigestOf(s.Text), s.Text, s.Keep)
	}
	return 1, nil
}

// knowsTail reports whether the tablet's format has the txn.Finish.Tail of a step. Earlier formats take it for damage.
func (a *Applier) knowsTail(tail []byte) bool {
	return len(tail) == 0 || a.context.Format.Has(format.RecordsWithCommits)
}

// coordinatorRow is the number under which tablet 0 keeps the id of the latest committed batch. No tablet has it.
const coordinatorRow = 1<<32 - 1

// storeResult adds the result of a request to the deduplication table, unless its node has given it up.
func (a *Applier) storeResult(id RequestID, encoded []byte) {
	status, _, dropped := a.state.dedup.admit(id, a.context.Index)
	if status == newWrite {
		dropped = append(dropped, a.keepResult(id, encoded)...)
	}
	for _, id := range dropped {
		a.tx.Delete(resultKey(a.tablet, id))
	}
}

// Decision implements command.Decider. The reply is that of txn.AppendCommitted, or txn.Aborted; the coordinator replaces the latter while
// the batch is under way.
func (v *readView) Decision(question, out []byte) []byte {
	q, err := txn.DecodeQuestion(question)
	if err != nil || v.data.first != 0 {
		return resp.AppendError(out, "ERR "+txn.ErrDamaged.Error())
	}
	k := batchKey(0, storedDecision, q.Tablet)
	row, err := v.r.State.Get(k)
	if err == nil {
		row, err = kv.Unseal(k, row)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		v.fail(err)
	}
	if tail, found := bytes.CutPrefix(row, q.Batch.Append(nil)); found { // no encoded id is the prefix of another one
		return txn.AppendCommitted(out, tail)
	}
	return resp.AppendInt(out, txn.Aborted)
}

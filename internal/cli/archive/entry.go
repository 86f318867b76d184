package archive

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/record"
)

// The kinds of entries. The numbers are in files.
const (
	transactionEntry = 1
	policiesEntry    = 2
)

// policies are the keyspaces and users of a cluster at a time, as items of package parts.
type policies struct {
	time  int64
	items []byte
}

func (p *policies) append(dst []byte) []byte {
	return codec.AppendBlob(binary.AppendUvarint(append(dst, policiesEntry), uint64(p.time)), p.items)
}

func appendTransaction(dst []byte, t *history.Transaction) []byte {
	more := byte(0)
	if t.More {
		more = 1
	}
	dst = binary.AppendUvarint(append(dst, transactionEntry), uint64(t.Position.Tablet))
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, t.Position.Index), uint64(t.Time))
	dst = binary.AppendUvarint(append(dst, more), uint64(len(t.Commands)))
	for _, c := range t.Commands {
		dst = binary.AppendUvarint(append(dst, c.Database), uint64(len(c.Args)))
		for _, word := range c.Args {
			dst = codec.AppendBlob(dst, word)
		}
	}
	return dst
}

// content holds the entries of a file. They alias its bytes.
type content struct {
	transactions []history.Transaction
	policies     []policies
}

func decodeEntries(b []byte) (c content, err error) {
	r := codec.NewReader(b)
	for len(r.Rest()) > 0 && !r.Failed() {
		switch r.Byte() {
		case transactionEntry:
			c.transactions = append(c.transactions, decodeTransaction(&r))
		case policiesEntry:
			c.policies = append(c.policies, policies{int64(r.Uvarint()), r.Blob()})
		default:
			r.Fail()
		}
	}
	if r.Failed() {
		return content{}, fmt.Errorf("%w: an entry is malformed", errDamaged)
	}
	return c, nil
}

func decodeTransaction(r *codec.Reader) history.Transaction {
	t := history.Transaction{Position: history.Position{Tablet: r.Uvarint32(), Index: r.Uvarint()}, Time: int64(r.Uvarint()), More: r.Byte() != 0}
	t.Commands = make([]history.Command, r.Count(3))
	for i := range t.Commands {
		c := &t.Commands[i]
		c.Database = r.Byte()
		c.Args = make([][]byte, r.Count(1))
		if c.Database >= record.Databases || len(c.Args) == 0 {
			r.Fail()
		}
		for j := range c.Args {
			word := r.Blob()
			c.Args[j] = word[:len(word):len(word)] // a command may append to it
		}
	}
	return t
}

package shard

import (
	"bytes"
	"hash/maphash"
)

// texts is a list of byte strings without a pointer for each. It is only appended to, so a copy of it never changes.
type texts struct {
	data []byte
	ends []int
}

func (t *texts) len() int { return len(t.ends) }

// add appends a copy of a text, and returns its number.
func (t *texts) add(text []byte) uint32 {
	t.data = append(t.data, text...)
	t.ends = append(t.ends, len(t.data))
	return uint32(len(t.ends) - 1)
}

// at returns the text with a number. It must not be modified.
func (t *texts) at(number uint32) []byte {
	start := 0
	if number > 0 {
		start = t.ends[number-1]
	}
	return t.data[start:t.ends[number]]
}

func (t *texts) bytes() int64 { return bytesOf(t.data) + bytesOf(t.ends) }

// table is a hash table that finds the last number of a text among texts. Each cell holds a number plus 1, or 0. The length is a power
// of two, and at most half of the cells are in use.
type table []uint32

// tableSeed keeps clients from choosing texts that collide. No result depends on it.
var tableSeed = maphash.MakeSeed()

// cell returns the cell that has a text, or else the one that it would get. The table must not be empty.
func (t table) cell(in *texts, text []byte) *uint32 {
	for i := maphash.Bytes(tableSeed, text); ; i++ {
		if cell := &t[i&uint64(len(t)-1)]; *cell == 0 || bytes.Equal(in.at(*cell-1), text) {
			return cell
		}
	}
}

func (t table) find(in *texts, text []byte) (number uint32, found bool) {
	if len(t) == 0 {
		return 0, false
	}
	cell := *t.cell(in, text)
	return cell - 1, cell != 0
}

// withRoom returns a table for the texts that has room for one more: t itself, or a new one.
func (t table) withRoom(in *texts) table {
	if 2*in.len() < len(t) {
		return t
	}
	larger := make(table, max(2*len(t), 8))
	for number := range uint32(in.len()) {
		*larger.cell(in, in.at(number)) = number + 1
	}
	return larger
}

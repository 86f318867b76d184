package recorder

import (
	"bytes"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// newValues records what each changed key holds now.
func (c *call) newValues() {
	for i := range c.changes {
		k := &c.changes[i]
		if i+1 < len(c.changes) && c.changes[i+1].database == k.database && bytes.Equal(c.changes[i+1].key, k.key) {
			continue
		}
		switch r := &k.record; {
		case k.deleted || r.Unfinished != 0:
			c.emit(k.database, "DEL", k.key)
		case r.Kind == record.String && !longstring.HasPieces(r):
			c.setString(k.database, k.key, r.Value, r.ExpireAt)
		default:
			c.inspect(k.database, func(v eval.View) { c.wholeValue(v, k.key) })
		}
	}
}

func (c *call) setString(database uint8, key, value []byte, expireAt int64) {
	if expireAt == 0 {
		c.emit(database, "SET", key, value)
		return
	}
	var space [20]byte
	c.emit(database, "SET", key, value, []byte("PXAT"), strconv.AppendInt(space[:0], expireAt, 10))
}

// wholeValue records the value of a key with the commands of its type, each of which has one part of a backup. Other types have no such
// commands, and are restored from their payload.
func (c *call) wholeValue(v eval.View, key []byte) {
	database := v.Selected()
	r, found := v.Get(key)
	if c.isBitmap(key, &r) {
		c.bitmap(v, key, &r)
		return
	}
	if r.Kind != record.String || !found {
		c.emit(database, "DEL", key)
	}
	if k := sketch.Named(r.Kind.String()); k != nil && sizeOf(&r) > maxRestoredFilter && v.Format().Has(format.CountedMemory) {
		c.largeFilter(v, k, key, &r)
		return
	}
	c.lost = c.lost || sizeOf(&r) > int64(c.most-len(c.commands))
	if !found || c.lost {
		return
	}
	v.Memory().Need(len(c.commands) + int(sizeOf(&r)))
	t := command.TypeOf(r.Kind)
	add := partCommands[t.Part]
	if add == nil {
		c.emit(database, "RESTORE", key, number(r.ExpireAt), t.Dump(withRoom{v, c.most - len(c.commands)}, key, &r, nil), word("ABSTTL"))
		return
	}
	var b parts.Builder
	var at [4]uint64
	for n, last := uint64(0), false; !last && !c.lost; n++ {
		b.Begin(t.Part, n, r.ExpireAt)
		last = t.NextPart(v, key, &r, &b, &at)
		p, err := parts.Parse(b.End(last))
		if err != nil { // the stored value is damaged
			c.lost = true
			return
		}
		add(c, database, key, &p)
	}
	if r.ExpireAt != 0 && r.Kind != record.String {
		c.emit(database, "PEXPIREAT", key, number(r.ExpireAt))
	}
}

// withRoom is a view in which a payload is complete if it fits into the record.
type withRoom struct {
	eval.View
	room int
}

// Memory implements eval.View.
func (v withRoom) Memory() eval.Memory {
	m := v.View.Memory()
	m.Reply = v.room
	return m
}

// maxRestoredFilter is the size of the largest sketch that is recorded as a payload, which has all its zeros.
const maxRestoredFilter = 1 << 20

// largeFilter records the stored bytes of a sketch.
func (c *call) largeFilter(v eval.View, k *sketch.Kind, key []byte, r *record.Record) {
	for cursor, data := range sparse.Chunks(v, k, key, r) {
		c.emit(v.Selected(), k.LoadChunk(), key, number(cursor), data)
		if c.lost {
			return
		}
	}
	if r.ExpireAt != 0 {
		c.emit(v.Selected(), "PEXPIREAT", key, number(r.ExpireAt))
	}
}

// sizeOf returns the length of a string, or the size of the elements that a collection keeps outside its record.
func sizeOf(r *record.Record) int64 {
	if r.Kind == record.String {
		return int64(longstring.Len(r))
	}
	return collection.ElementBytes(r)
}

// partCommands has the functions that record a part of a value.
var partCommands = map[parts.Type]func(c *call, database uint8, key []byte, p *parts.Part){
	parts.String: func(c *call, database uint8, key []byte, p *parts.Part) {
		if p.Number == 0 {
			c.setString(database, key, p.Texts[0], p.ExpireAt)
		} else {
			c.emit(database, "APPEND", key, p.Texts[0])
		}
	},
	parts.List: func(c *call, database uint8, key []byte, p *parts.Part) {
		c.emitList(database, "RPUSH", [][]byte{key}, p.Texts)
	},
	parts.Set: func(c *call, database uint8, key []byte, p *parts.Part) {
		c.emitList(database, "SADD", [][]byte{key}, p.Texts)
	},
	parts.SortedSet: func(c *call, database uint8, key []byte, p *parts.Part) {
		words := make([][]byte, 0, 2*len(p.Members))
		for _, m := range p.Members {
			words = append(words, strconv.AppendFloat(nil, m.Score, 'g', -1, 64), m.Member)
		}
		c.emitList(database, "ZADD", [][]byte{key}, words)
	},
	parts.Hash: func(c *call, database uint8, key []byte, p *parts.Part) { c.setFields(database, key, p.Fields) },
}

// flush returns the form of FLUSHALL or FLUSHDB. No command flushes one tablet of several, so that is recorded as the DEL of each key.
func flush(name string) form {
	return form{
		withoutRecords: true,
		before: func(c *call) {
			if c.view.HoldsAll() || !command.ValidFlush(c.args) {
				return
			}
			read := 0
			for database := range uint8(record.Databases) {
				if name == "FLUSHALL" || database == c.database {
					c.inspect(database, func(v eval.View) { c.deleteAll(v, &read) })
				}
			}
		},
		after: func(c *call) {
			if c.view.HoldsAll() {
				c.add(name)
			}
		},
	}
}

// deleteAll records the deletion of all keys of a database in the tablet, and adds the size of their records to read.
func (c *call) deleteAll(v eval.View, read *int) {
	v.Scan(0, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool {
		*read += parts.Overhead + len(key) + len(r.Value)
		c.lost = c.lost || *read > MaxBytes
		if r.Unfinished == 0 {
			c.emit(v.Selected(), "DEL", key)
		}
		return !c.lost
	})
}

// everywhere returns the form of a command that changes all tablets at once. Only a node that does not know of the format yet sends
// it to a single one.
func everywhere(name string) form {
	return form{withoutRecords: true, after: func(c *call) {
		c.lost = c.lost || !c.view.HoldsAll()
		c.add(name, c.args[1:]...)
	}}
}

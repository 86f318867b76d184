package recorder

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// What these writes do to a field depends on whether it has expired. So the record says what the hash has under their fields afterwards.

// oneField records a write that sets the field in its second argument.
func (c *call) oneField() {
	present, _ := c.storedFields(c.args[2:3], 1, true)
	c.setFields(c.database, c.args[1], present)
}

// fieldsSet records HSETEX.
func (c *call) fieldsSet() {
	present, absent := c.storedFields(c.listedFields(), 2, true)
	c.setFields(c.database, c.args[1], present)
	c.FieldsExpired(c.database, c.args[1], absent)
}

// fieldExpiries records a write that changes the expiries of fields, or deletes them.
func (c *call) fieldExpiries() {
	present, absent := c.storedFields(c.listedFields(), 1, false)
	c.setExpiries(c.database, c.args[1], present, true)
	c.FieldsExpired(c.database, c.args[1], absent)
}

// listedFields returns the arguments after FIELDS and their number.
func (c *call) listedFields() [][]byte {
	words := c.args[2:]
	return words[slices.IndexFunc(words, func(w []byte) bool { return eval.EqualFold(w, "fields") })+2:]
}

// storedFields looks up fields in the hash of the write. step is the distance between their names.
func (c *call) storedFields(names [][]byte, step int, withValues bool) (present []collection.Field, absent [][]byte) {
	c.inspect(c.database, func(v eval.View) {
		h, _ := collection.OpenHash(v, c.args[1])
		size := len(c.commands)
		for i := 0; i < len(names) && !c.lost; i += step {
			value, expiry, found := h.Get(names[i])
			if !found {
				absent = append(absent, names[i])
				continue
			}
			field := collection.Field{Name: names[i], ExpireAt: expiry}
			if withValues { // a write may name one field many times
				size += len(value)
				v.Memory().Need(size)
				field.Value, c.lost = bytes.Clone(value), size > c.most
			}
			present = append(present, field)
		}
	})
	return present, absent
}

// setFields records fields with their expiries.
func (c *call) setFields(database uint8, key []byte, fields []collection.Field) {
	if len(fields) == 0 {
		return
	}
	words := make([][]byte, 0, 2*len(fields))
	for _, f := range fields {
		words = append(words, f.Name, f.Value)
	}
	c.emitList(database, "HSET", [][]byte{key}, words)
	c.setExpiries(database, key, fields, false)
}

// earliestExpiry is the earliest expiry that keeps a field in a server whose clock stands at its first millisecond.
const earliestExpiry = 2

// setExpiries records the expiries of fields, with one command for each run of equal ones. persists is set if a field without one may
// have had one.
func (c *call) setExpiries(database uint8, key []byte, fields []collection.Field, persists bool) {
	for len(fields) > 0 {
		var names [][]byte
		at := fields[0].ExpireAt
		for ; len(fields) > 0 && fields[0].ExpireAt == at; fields = fields[1:] {
			names = append(names, fields[0].Name)
		}
		switch n := number(int64(len(names))); {
		case at != 0:
			c.emitList(database, "HPEXPIREAT", [][]byte{key, number(max(at, earliestExpiry)), word("FIELDS"), n}, names)
		case persists:
			c.emitList(database, "HPERSIST", [][]byte{key, word("FIELDS"), n}, names)
		}
	}
}

package command

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/str"
)

func evalRename(v eval.View, args [][]byte, out []byte) []byte {
	if problem := rename(v, args[1], args[2]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendOK(out)
}

func evalRenameNX(v eval.View, args [][]byte, out []byte) []byte {
	_, found := v.Get(args[2])
	if _, there := v.Get(args[1]); there && found {
		return resp.AppendInt(out, 0)
	}
	if problem := rename(v, args[1], args[2]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendInt(out, 1)
}

// rename moves the value and the expiry of a key to another key. problem is the error text, or empty.
func rename(v eval.View, from, to []byte) (problem string) {
	if _, found := v.Get(from); !found {
		return eval.ErrNoKey
	}
	if !bytes.Equal(from, to) {
		r, _ := v.Take(from)
		longstring.Put(v, to, r)
		keepExpired(v, &r, from, v.Selected(), to)
		v.Notify(eval.GenericEvent, "rename_from", from)
		v.Notify(eval.GenericEvent, "rename_to", to)
	}
	return ""
}

// Clocks is a View in which each key has the time of its own tablet.
type Clocks interface {
	// KeepExpired makes those fields of a hash expired that have expired by the time of another key. The other fields keep that time
	// until the transaction ends.
	KeepExpired(key []byte, by int64)
}

// keepExpired is called when a key of a database has got the record of a key of the selected one. Its tablet may have another time.
func keepExpired(v eval.View, r *record.Record, from []byte, database uint8, to []byte) {
	if c, ok := v.(Clocks); ok && r.PartsExpireAt != 0 && v.Format().Has(format.SettledExpiries) {
		by := v.FieldTime(from)
		defer v.Select(v.Selected())
		v.Select(database)
		c.KeepExpired(to, by)
	}
}

// copyOptions parses the options of COPY. to is the database of the copy, by default that of the key. problem is the error text,
// or empty.
func copyOptions(words [][]byte, from uint8) (to uint8, replace bool, problem string) {
	to = from
	for ; len(words) > 0; words = words[1:] {
		switch {
		case eval.EqualFold(words[0], "replace"):
			replace = true
		case eval.EqualFold(words[0], "db") && len(words) > 1:
			words = words[1:]
			to, problem = ParseDatabase(words[0])
			if problem != "" {
				return 0, false, problem
			}
		default:
			return 0, false, eval.ErrSyntax
		}
	}
	return to, replace, ""
}

// copyDestination is the Destination of COPY.
func copyDestination(args [][]byte) (database uint8, key []byte, ok bool) {
	if len(args) < 5 { // without DB
		return 0, nil, false
	}
	const none = record.Databases
	to, _, problem := copyOptions(args[3:], none)
	return to, args[2], problem == "" && to != none
}

func evalCopy(v eval.View, args [][]byte, out []byte) []byte {
	from := v.Selected()
	to, replace, problem := copyOptions(args[3:], from)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if from == to && bytes.Equal(args[1], args[2]) {
		return resp.AppendError(out, errSameKey)
	}
	r, found := v.Get(args[1])
	v.Select(to)
	_, taken := v.Get(args[2])
	v.Select(from)
	if !found || taken && !replace {
		return resp.AppendInt(out, 0)
	}
	if problem := checkCopy(v, &r, args[2]); problem != "" {
		return resp.AppendError(out, problem)
	}
	copyRecord(v, r, to, args[2])
	keepExpired(v, &r, args[1], to, args[2])
	v.Select(to)
	v.Notify(eval.GenericEvent, "copy_to", args[2])
	v.Select(from)
	return resp.AppendInt(out, 1)
}

// checkCopy returns the error text if a record is a bitmap that is too large for a copy to a key, or "".
func checkCopy(v eval.View, r *record.Record, key []byte) (problem string) {
	if !longstring.HasPieces(r) {
		return ""
	}
	return str.CheckCopy(v, longstring.Len(r), func() int { return longstring.Weight(key, r) })
}

// copyRecord stores a copy of a record of the selected database, with its elements, under a key of the database to.
func copyRecord(v eval.View, r record.Record, to uint8, key []byte) {
	defer v.Select(v.Selected())
	if r.Elements.Number == 0 {
		v.Select(to)
		longstring.Put(v, key, r)
		return
	}
	elements := v.Elements(r.Elements)
	v.Select(to)
	r.Elements = v.NewElements(key)
	if own := typeOf[r.Kind].Copy; own != nil {
		own(&r, elements, v.Elements(r.Elements))
	} else {
		collection.Copy(&r, elements, v.Elements(r.Elements))
	}
	v.Put(key, r)
}

package command

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// evalMove moves a key to another database, unless that has the key already.
func evalMove(v eval.View, args [][]byte, out []byte) []byte {
	to, problem := ParseDatabase(args[2])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	from := v.Selected()
	if from == to {
		return resp.AppendError(out, errSameKey)
	}
	r, found := v.Get(args[1])
	v.Select(to)
	defer v.Select(from)
	_, exists := v.Get(args[1])
	if !found || exists {
		return resp.AppendInt(out, 0)
	}
	if problem := checkCopy(v, &r, args[1]); problem != "" {
		return resp.AppendError(out, problem)
	}
	v.Select(from)
	copyRecord(v, r, to, args[1])
	keepExpired(v, &r, args[1], to, args[1])
	v.Delete(args[1])
	v.Notify(eval.GenericEvent, "move_from", args[1])
	v.Select(to)
	v.Notify(eval.GenericEvent, "move_to", args[1])
	return resp.AppendInt(out, 1)
}

// moveDestination is the Destination of MOVE.
func moveDestination(args [][]byte) (database uint8, key []byte, ok bool) {
	if len(args) != 3 {
		return 0, nil, false
	}
	database, problem := ParseDatabase(args[2])
	return database, args[1], problem == ""
}

// namedDatabases is the Databases of SELECT and SWAPDB. If a number is invalid, the command uses none.
func namedDatabases(args [][]byte) (list []acl.Database) {
	for _, word := range args[1:] {
		n, problem := ParseDatabase(word)
		if problem != "" {
			return nil
		}
		list = append(list, acl.Database{Number: n, Name: word})
	}
	return list
}

// ParseDatabase parses the number of a database. problem is the error text, or empty.
func ParseDatabase(b []byte) (db uint8, problem string) {
	n, ok := resp.ParseInt(b)
	if !ok {
		return 0, eval.ErrNotInteger
	}
	if n < 0 || n >= record.Databases {
		return 0, errDatabase
	}
	return uint8(n), ""
}

// evalLen returns an array with two numbers for each database: the tablet's keys, and those of them with an expiry.
func evalLen(v eval.View, _ [][]byte, out []byte) []byte {
	out = resp.AppendArray(out, 2*record.Databases)
	eachDatabase(v, func() { out = resp.AppendInt(resp.AppendInt(out, v.Len()), v.Expiring()) })
	return out
}

// evalClear removes the keys of the selected database.
func evalClear(v eval.View, _ [][]byte, out []byte) []byte {
	v.Clear()
	if v.Selected() == 0 {
		dropIndexes(v)
	}
	return resp.AppendOK(out)
}

// evalClearAll removes the keys of all databases.
func evalClearAll(v eval.View, _ [][]byte, out []byte) []byte {
	eachDatabase(v, func() {
		if v.Len() > 0 {
			v.Clear()
		} else {
			v.Stamp(record.DatabaseReplaced, nil, nil)
		}
	})
	dropIndexes(v)
	return resp.AppendOK(out)
}

// eachDatabase calls fn with each database selected.
func eachDatabase(v eval.View, fn func()) {
	defer v.Select(v.Selected())
	for db := range uint8(record.Databases) {
		v.Select(db)
		fn()
	}
}

// swap exchanges two databases.
func swap(v eval.View, a, b uint8, out []byte) []byte {
	for _, db := range []uint8{a, b} {
		if a != b && v.KeepsTogether(db) {
			return resp.AppendError(out, fmt.Sprintf("ERR the keys of database %d are kept together in one slot, so it cannot be exchanged with another one", db))
		}
	}
	v.Swap(a, b)
	return resp.AppendOK(out)
}

// evalSwap exchanges two databases.
func evalSwap(v eval.View, args [][]byte, out []byte) []byte {
	a, problem := ParseDatabase(args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	b, problem := ParseDatabase(args[2])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return swap(v, a, b, out)
}

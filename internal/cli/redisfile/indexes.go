package redisfile

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Indexes has the search indexes at the end of the files.
type Indexes struct {
	// Defined holds the indexes and aliases that an append-only file defines by commands.
	Defined *catalog.Catalog
	// Omitted has the reasons why the others are left out, by their names. It holds at most maxOmitted.
	Omitted map[string]error
}

const maxOmitted = 1 << 16

var (
	errEncoded  = errors.New("the file has it only in the encoding of the search module")
	errSynonyms = errors.New("it has synonyms, which Quord lacks")
	errDeleted  = errors.New("it deletes the documents of an index whose definition cannot be read: import an RDB file, or run BGREWRITEAOF first")
)

func newIndexes() Indexes { return Indexes{catalog.Empty, map[string]error{}} }

// omit leaves out the index with a name or an alias.
func (x *Indexes) omit(name string, reason error) {
	if d := x.Defined.Resolve(name); d != nil {
		name = d.Name
		x.try("ft.dropindex", name)
	}
	if x.Omitted[name] == nil && len(x.Omitted) < maxOmitted {
		x.Omitted[name] = reason
	}
}

func (x *Indexes) change(command string, words ...string) error {
	next, err := x.Defined.Change(command, words)
	if err == nil {
		x.Defined = next
	}
	return err
}

// try is change for a command that fails only if its index is omitted, or has no effect.
func (x *Indexes) try(command string, words ...string) { _ = x.change(command, words...) }

// searchVerb returns the name of a command of a search module without its prefix, or "". RediSearch writes forms that do not fail at a
// replica, such as _FT._CREATEIFNX.
func searchVerb(verb string) string {
	verb, found := strings.CutPrefix(strings.TrimPrefix(verb, "_"), "ft.")
	if !found {
		return ""
	}
	return strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(verb, "_"), "ifnx"), "ifx")
}

// followIndexes applies a command of an append-only file to the indexes. done tells that it has no other effect.
func (r *replay) followIndexes(ctx context.Context, database int, verb string, args [][]byte) (done bool, err error) {
	x, own := &r.dump.Indexes, searchVerb(verb)
	if verb == "flushall" || verb == "flushdb" && database == 0 {
		*x = newIndexes()
	}
	if own == "" || len(args) < 2 {
		return false, nil
	}
	words := make([]string, len(args)-1)
	for i := range words {
		words[i] = string(args[1+i])
	}
	if database != 0 { // only Valkey has indexes there, and their names may repeat
		words[0] = fmt.Sprintf("%s (database %d)", words[0], database)
	}
	switch name := words[0]; own {
	case "create", "alter":
		x.define(database, own, words)
	case "drop", "dropindex":
		if deletesDocuments(own, words[1:]) {
			err = r.deleteDocuments(ctx, name)
		}
		x.try("ft.dropindex", name)
		delete(x.Omitted, name)
	case "aliasadd", "aliasupdate", "aliasdel":
		if x.try("ft.aliasdel", name); own != "aliasdel" && database == 0 {
			x.try("ft.aliasadd", words...)
		}
	case "synadd", "synupdate":
		x.omit(name, errSynonyms)
	case "internal_update": // of a cluster of Valkey
		x.omit(name, errEncoded)
	case "restore", "dictadd", "dictdel", "config":
		r.dump.Modules["FT."+strings.ToUpper(own)] = true
	default: // it has a key, such as FT.SUGADD
		return false, nil
	}
	return true, err
}

// define applies FT.CREATE or FT.ALTER. It has succeeded in its server, so the index is omitted if it fails here.
func (x *Indexes) define(database int, verb string, words []string) {
	switch name := words[0]; {
	case x.Omitted[name] != nil, verb == "create" && x.Defined.Find(name) != nil: // a replica may get it from several shards
	case database != 0:
		x.omit(name, errors.New("only database 0 has indexes"))
	default:
		if err := x.change("ft."+verb, words...); err != nil {
			x.omit(name, fmt.Errorf("its definition is refused: %w", err))
		}
	}
}

// deletesDocuments reports whether FT.DROP or FT.DROPINDEX with some options does that. Only early versions of RediSearch 2 write such a
// command. Later ones write a DEL for each document.
func deletesDocuments(verb string, options []string) bool {
	if verb == "drop" {
		return len(options) == 0
	}
	return len(options) == 1 && strings.EqualFold(options[0], "dd")
}

// deleteDocuments deletes the documents of an index. As in Redis, the keys that it could not take stay.
func (r *replay) deleteDocuments(ctx context.Context, name string) error {
	d := r.dump.Indexes.Defined.Resolve(name)
	switch {
	case d == nil && len(r.dump.Indexes.Omitted) > 0: // the name may be an alias of one
		return errDeleted
	case d == nil:
		return nil
	}
	index, err := d.Index()
	if err != nil {
		return err
	}
	return keycopy.Scan(ctx, r.in(0), "", func(keys []string) error {
		documents, err := r.server.Documents(index, keys)
		if err != nil || len(documents) == 0 {
			return err
		}
		_, refusal, err := r.do(ctx, 0, keycopy.Command(append([]string{"DEL"}, documents...))...)
		return errors.Join(refusal, err)
	})
}

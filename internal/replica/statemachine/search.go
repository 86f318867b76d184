package statemachine

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The indexes of a replica are no part of its state, and no entry reads them. Package indexing derives them from the state.

// SearchFunc appends the answer to the arguments of _search.
type SearchFunc func(v eval.Placed, args [][]byte, out []byte) []byte

// Search implements command.Searcher.
func (v *readView) Search(args [][]byte, out []byte) []byte {
	if v.r.Search == nil {
		return resp.AppendError(out, "ERR only the leader of a tablet answers a search")
	}
	return v.r.Search(v, args, out)
}

// LookIn implements eval.Placed.
func (v *readView) LookIn(slot uint16) { v.stranded = slot + 1 }

// IsLibraryKey reports whether a stored key belongs to the libraries of functions or the definitions of indexes.
func IsLibraryKey(stored []byte) bool { return stored[0] == prefixLibrary }

// Inspector reads the keys of a tablet outside of any command. It is immutable.
type Inspector struct {
	data      *Data
	databases DatabaseOrder
}

// Inspector returns the Inspector for the present state of a tablet with keys.
func (a *Applier) Inspector() Inspector {
	data, _ := a.machine.(*Data)
	return Inspector{data, a.state.Databases}
}

// Database returns the number of database 0 in stored keys.
func (i Inspector) Database() record.Database { return i.databases.Stored(0) }

// Inspect calls fn with a view of database 0 in which nothing has expired, and which bounds neither work nor memory. store must show the
// state for which the Inspector was made. If the store fails, fn ends early, and Inspect returns the error.
func (i Inspector) Inspect(store kv.Reader, fn func(v eval.Placed)) (err error) {
	v := &readView{r: &ReadContext{State: store, Databases: i.databases}}
	v.data = i.data
	v.Select(0)
	defer func() {
		if err = v.err; err != nil {
			_ = recover() // of the panic in fail
		}
	}()
	fn(v)
	return nil
}

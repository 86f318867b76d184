package lineage

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// Record is a node's knowledge of the files of Redis. The zero value is that of a node from before release 0.7.0.
type Record struct {
	// Whole is set if the record has existed since before the node's first start. Only then does the Mark prove anything.
	Whole bool `json:"whole"`
	// Strict is false until release 0.8.0 or a later one has started the node. Earlier releases have not recorded Accepted.
	Strict bool `json:"strict"`
	// Key is the node's key.
	Key File `json:"key"`
	// Imported is the data that the first start has loaded, and Began the Unix time of that start.
	Imported Data  `json:"imported"`
	Began    int64 `json:"began"`
	// Run is the number of the latest Run. Earlier has those before it in ascending order, up to maxEarlier of the latest.
	Run     uint64   `json:"run"`
	Earlier []uint64 `json:"earlier"`
	// Known has the files that the node has imported or written, or has been told to do without.
	Known map[string]File `json:"known"`
	// Accepted has the digests of the foreign files that Redis would have loaded at a start that succeeded.
	Accepted []string `json:"accepted"`
	// KeepOwn makes the next save rename the node's own files too.
	KeepOwn bool `json:"keep_own"`
}

// New returns the record of a node that is about to import the data in v, if there is any. now is the Unix time.
func New(v View, now int64) Record {
	return Record{Whole: true, Strict: true, Imported: v.Data, Began: now, Known: maps.Clone(v.Files)}
}

// Start takes note of the files at a start. It returns the mark that holds, given the stored one.
func (r *Record) Start(v View, stored Mark) Mark {
	if r.Key.Digest != "" && r.Key.Digest != v.Key.Digest { // the files of another node were copied over this one
		*r = Record{}
	}
	r.Key = v.Key
	if r.Known == nil {
		r.Known = maps.Clone(v.Files)
		maps.DeleteFunc(r.Known, func(_ string, f File) bool { return !f.Listed })
	}
	if !r.Whole || stored != Unwritten && stored != Saved {
		return Written
	}
	return stored
}

// Started takes note that the node runs beside the files in v. They stop no later start.
func (r *Record) Started(v View) {
	var accepted []string
	for _, name := range r.Foreign(v) {
		if f := v.Files[name]; slices.Contains(v.Loaded, name) || v.Left && f.Loadable || slices.Contains(r.Accepted, f.Digest) {
			accepted = append(accepted, f.Digest)
		}
	}
	r.Strict, r.Accepted = true, accepted
}

// Wrote takes note of the files that a save has just written.
func (r *Record) Wrote(v View, names []string) {
	maps.DeleteFunc(r.Known, func(name string, _ File) bool { return v.Files[name].Digest == "" || slices.Contains(names, name) })
	for _, name := range names {
		if f := v.Files[name]; f.Own {
			r.Known[name] = f
		}
	}
	r.Accepted, r.KeepOwn = nil, false
}

// Foreign returns the sorted names of the files with another content than the node's latest save or import.
func (r *Record) Foreign(v View) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Files)), func(name string) bool {
		f := v.Files[name]
		moved := r.Known[path.Base(name)].Digest == f.Digest // Redis 7 moves the append-only file of Redis 6 into its directory
		return f.Own || moved || strings.HasPrefix(r.Known[name].Digest, f.Digest)
	})
}

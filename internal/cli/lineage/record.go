package lineage

import (
	"maps"
	"slices"
	"time"
)

// Record is a node's knowledge of the files of Redis. The zero value is that of a node from before release 0.7.0.
type Record struct {
	// Whole is set if the record has existed since before the node's first start. Only then does the Mark prove anything.
	Whole bool `json:"whole"`
	// Key is the node's key at the latest Notice.
	Key File `json:"key"`
	// Imported is the data that the first start has loaded, and Began the Unix time of that start.
	Imported Data  `json:"imported"`
	Began    int64 `json:"began"`
	// Run is the number of the latest Run. Earlier has those before it in ascending order, up to maxEarlier of the latest.
	Run     uint64   `json:"run"`
	Earlier []uint64 `json:"earlier"`
	// Known has the files that the node has imported or written, or has been told to do without.
	Known map[string]Known `json:"known"`
}

// Known is a file in a Record.
type Known struct {
	File
	Standing Standing `json:"standing"`
	// Doubtful is set if the file may have been put back without a trace. That stops nothing, but a save keeps the file.
	Doubtful bool `json:"doubtful"`
}

// Standing tells how a file relates to the node. The numbers are stored.
type Standing int

// The standings, by rising distance.
const (
	// InPlace is a known and untouched file.
	InPlace Standing = iota
	// Touched is a known file of which only the time of the status has changed. `cp -p` does that, but so does a backup by a hard link.
	Touched
	// PutBack is a known file that somebody has written again.
	PutBack
	// Foreign is a file with an unknown content.
	Foreign
)

// New returns the record of a node that is about to import the data in v, if there is any. now is the Unix time.
func New(v View, now int64) Record {
	r := Record{Whole: true, Imported: v.Data, Began: now}
	r.Accept(v)
	return r
}

// Accept makes all files known and InPlace.
func (r *Record) Accept(v View) {
	r.Key, r.Known = v.Key, map[string]Known{}
	for name, f := range v.Files {
		r.Known[name] = Known{File: f}
	}
}

// Start takes note of the files at a start. It returns the mark that holds, given the stored one.
func (r *Record) Start(v View, stored Mark) Mark {
	if r.Key.Digest != "" && r.Key.Digest != v.Key.Digest { // the files of another node were copied over this one
		*r = Record{}
	}
	if !r.Whole || stored != Unwritten && stored != Saved {
		r.notice(v, Touched, PutBack, stored != Saved)
		return Written
	}
	r.notice(v, InPlace, InPlace, false) // the node has the data of its files, so there is nothing to put back
	return stored
}

// Notice takes note of the files while the node runs. It ignores the changes that a backup by a hard link causes.
func (r *Record) Notice(v View) { r.notice(v, InPlace, PutBack, true) }

// notice gives known files the standing touched or rewritten, unless the same has happened to the whole volume. Only if unsaved
// is set does a change of all owners make them doubtful, because some platforms make one at every start.
func (r *Record) notice(v View, touched, rewritten Standing, unsaved bool) {
	if r.Known == nil {
		r.Known = map[string]Known{}
	}
	volume := r.Key
	if volume.Digest == "" {
		volume = v.Key
	}
	copied := volume.Inode != v.Key.Inode || volume.Modified != v.Key.Modified
	handled := copied || volume.Changed != v.Key.Changed // also by `chown -R`, which hides a `cp -p`
	for name, f := range v.Files {
		k := r.Known[name]
		rounded := handled && time.Duration(f.Modified-k.Modified).Abs() < time.Second // as by tar
		switch {
		case k.Digest != f.Digest && (f.Saved || f.Listed && !r.Whole):
			k.Standing, k.Doubtful = InPlace, f.Saved
		case k.Digest != f.Digest:
			continue
		case k.Modified != f.Modified && !rounded && volume.Modified == v.Key.Modified, k.Inode != f.Inode && !copied:
			k.Standing = max(k.Standing, rewritten)
		case k.Changed != f.Changed && !handled:
			k.Standing = max(k.Standing, touched)
		case k.Changed != f.Changed && !copied && unsaved:
			k.Doubtful = true
		}
		k.File = f
		r.Known[name] = k
	}
	r.Key = v.Key
}

// Wrote takes note of the files that a save has just written.
func (r *Record) Wrote(v View, names []string) {
	maps.DeleteFunc(r.Known, func(name string, _ Known) bool {
		_, present := v.Files[name]
		return !present
	})
	r.Notice(v)
	for _, name := range names {
		if f := v.Files[name]; f.Saved {
			r.Known[name] = Known{File: f}
		}
	}
}

// Doubtful returns the sorted names of the files that may have been put back. The record must have taken note of v.
func (r *Record) Doubtful(v View) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Files)), func(name string) bool { return !r.Known[name].Doubtful })
}

// Beyond returns the sorted names of the files with at least some standing. The record must have taken note of v.
func (r *Record) Beyond(v View, least Standing) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Files)), func(name string) bool {
		k := r.Known[name]
		return k.Digest == v.Files[name].Digest && k.Standing < least
	})
}

// Refused returns the names of the files beside which a node without keys must not start, if they have data. That is how a restore looks.
func (r *Record) Refused(v View) []string {
	return slices.DeleteFunc(r.Beyond(v, Touched), func(name string) bool { return !r.Whole && (v.Files[name].Saved || v.Files[name].Listed) })
}

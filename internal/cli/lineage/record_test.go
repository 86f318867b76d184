package lineage

import (
	"encoding/json"
	"testing"
)

func viewOf(key, dump File) View {
	key.Digest = "key"
	return View{Key: key, Files: map[string]File{"dump": dump}, Loaded: []string{"dump"}}
}

// A dump that comes back has the same content as the one that it replaces. It must not look like a volume that was copied, nor the reverse.
func TestWhatWasPutBack(t *testing.T) {
	for name, c := range map[string]struct {
		key, dump        File
		atStart, running Standing
		doubtful         bool
	}{
		"nothing":                 {},
		"cp":                      {dump: File{Modified: 1, Changed: 1}, atStart: PutBack, running: PutBack},
		"rsync -a":                {dump: File{Inode: 1, Changed: 1}, atStart: PutBack, running: PutBack},
		"cp -p, or a hard link":   {dump: File{Changed: 1}, atStart: Touched},
		"chown -R":                {key: File{Changed: 1}, dump: File{Changed: 1}, doubtful: true},
		"mv, and chown -R":        {key: File{Changed: 1}, dump: File{Inode: 1, Changed: 1}, atStart: PutBack, running: PutBack},
		"a second move by tar":    {key: File{Inode: 1, Changed: 1}, dump: File{Inode: 1, Modified: -999e6, Changed: 1}},
		"cp, and chown -R":        {key: File{Changed: 1}, dump: File{Modified: 1e9, Changed: 1}, atStart: PutBack, running: PutBack},
		"cp -a of the volume":     {key: File{Inode: 1, Changed: 1}, dump: File{Inode: 1, Changed: 1}},
		"cp -r of the volume":     {key: File{Inode: 1, Modified: 1, Changed: 1}, dump: File{Inode: 1, Modified: 1, Changed: 1}},
		"another dump, same time": {dump: File{Digest: "other", Listed: true}, atStart: Foreign, running: Foreign},
	} {
		if c.dump.Digest == "" {
			c.dump.Digest, c.dump.Saved = "dump", true
		}
		before, after := viewOf(File{}, File{Digest: "dump"}), viewOf(c.key, c.dump)
		started, running := New(before, 0), New(before, 0)
		started.Start(after, Written)
		running.Notice(after)
		started.Start(after, Written) // the next start remembers
		if kept := len(started.Plan(after, []string{"dump"}).Keep) > 0; kept != (c.doubtful || c.atStart > InPlace) {
			t.Errorf("%s: a save keeps the file: %t", name, kept)
		}
		for least := Touched; least <= Foreign; least++ {
			if len(started.Beyond(after, least)) > 0 != (c.atStart >= least) || len(running.Beyond(after, least)) > 0 != (c.running >= least) {
				t.Errorf("%s: a start has %+v, and a running node %+v", name, started.Known, running.Known)
			}
		}
	}
}

// Only newer data of Redis replaces a node or stops it.
func TestVerdicts(t *testing.T) {
	const then, began = 100, 200
	for name, c := range map[string]struct {
		data               Data
		continues          bool
		unwritten, written Verdict
	}{
		"a newer dump":                {Data{Time: then + 1, ByRedis: true}, false, Import, Refuse},
		"an older dump":               {Data{Time: then - 1, ByRedis: true}, false, Serve, Serve},
		"a dump of the same second":   {Data{Time: then, ByRedis: true}, false, Serve, Serve},
		"an empty dump":               {Data{Time: began, ByRedis: true, Empty: true}, false, Serve, Serve},
		"a dump of Quord":             {Data{Time: began}, false, Serve, Serve},
		"more commands":               {Data{AppendOnly: true}, true, Import, Refuse},
		"fewer commands":              {Data{Time: then, Size: 5, ByRedis: true, AppendOnly: true}, false, Serve, Serve},
		"other commands":              {Data{Time: then, Size: 20, ByRedis: true, AppendOnly: true}, false, Refuse, Refuse},
		"commands without their base": {Data{ByRedis: true, AppendOnly: true}, false, Refuse, Refuse},
	} {
		first := viewOf(File{}, File{Digest: "first"})
		first.Data = Data{Digest: "first", Size: 10, Time: then}
		v := viewOf(File{}, File{Digest: "later"})
		v.Data, v.Continues = c.data, c.continues
		for stored, want := range map[Mark]Verdict{Unwritten: c.unwritten, Saved: c.written, Written: c.written, Unwritten[:5]: c.written} {
			r, old, other := New(first, began), Record{}, New(first, began)
			other.Key.Digest = "of another node"
			if got := r.Decide(v, r.Start(v, stored)); got != want {
				t.Errorf("%s, with the mark %q: got %d, want %d", name, stored, got, want)
			}
			if old.Decide(v, old.Start(v, stored)) != Serve || other.Decide(v, other.Start(v, stored)) != Serve {
				t.Errorf("%s: a node without its record does not start", name)
			}
		}
	}
}

// The time of an append-only file is that of its base. A dump from after that may still lack its later commands. A later base has
// them, also if Redis has written it before a trial on a copy began.
func TestADumpAfterAnAppendOnlyImport(t *testing.T) {
	const began = 200
	for _, c := range []struct {
		imported, later int64
		appendOnly      bool
		want            Verdict
	}{
		{100, began - 1, false, Serve},
		{100, began, false, Import},
		{100, 99, true, Serve},
		{100, 101, true, Import},
		{0, began - 1, true, Refuse},
		{0, began, true, Import},
	} {
		first := viewOf(File{}, File{Digest: "first"})
		first.Data = Data{Digest: "first", Size: 10, Time: c.imported, AppendOnly: true}
		stored, err := json.Marshal(New(first, began))
		if err != nil {
			t.Fatal(err)
		}
		var r Record
		if err := json.Unmarshal(stored, &r); err != nil {
			t.Fatal(err)
		}
		v := viewOf(File{}, File{Digest: "later"})
		v.Data = Data{Time: c.later, AppendOnly: c.appendOnly, ByRedis: true}
		if got := r.Decide(v, r.Start(v, Unwritten)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// Kubernetes may change all owners at every start. After a stop that has saved, that must not leave one more dump each time.
func TestNewOwnersAfterAStopKeepNothing(t *testing.T) {
	before := viewOf(File{}, File{Digest: "dump", Saved: true})
	after := viewOf(File{Changed: 1}, File{Digest: "dump", Changed: 1, Saved: true})
	for _, whole := range []bool{false, true} {
		r := New(before, 0)
		r.Whole = whole
		r.Start(after, Saved)
		if kept := r.Plan(after, []string{"dump"}).Keep; len(kept) > 0 {
			t.Errorf("whole: %t, and a save keeps %v", whole, kept)
		}
	}
}

// Redis has appended to the node's save. That is newer than the import, also if both have the same second, or the clock was set back.
func TestCommandsAfterASave(t *testing.T) {
	const then = 100
	for _, saved := range []int64{then - 1, then, then + 1} {
		first := viewOf(File{}, File{Digest: "first"})
		first.Data = Data{Digest: "first", Size: 10, Time: then, AppendOnly: true}
		v := View{
			Key: first.Key, Files: map[string]File{"base": {Digest: "base", Saved: true}, "commands": {Digest: "commands"}},
			Loaded: []string{"base", "commands"}, Data: Data{Size: 5, Time: saved, AppendOnly: true, ByRedis: true},
		}
		for stored, want := range map[Mark]Verdict{Unwritten: Import, Saved: Refuse, Written: Refuse} {
			r := New(first, then)
			if got := r.Decide(v, r.Start(v, stored)); got != want {
				t.Errorf("a save at %d, with the mark %q: got %d, want %d", saved, stored, got, want)
			}
		}
	}
}

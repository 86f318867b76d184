package lineage

import (
	"encoding/json"
	"testing"
)

func viewOf(dump File) View {
	return View{Key: File{Digest: "key"}, Files: map[string]File{"dump": dump}, Loaded: []string{"dump"}}
}

// Other data replaces only a node without writes, and only if it is newer data of Redis. A node of an earlier release may have started
// beside any other files, and must start again.
func TestVerdicts(t *testing.T) {
	const then, began = 100, 200
	for name, c := range map[string]struct {
		data               Data
		continues, isNew   bool
		unwritten, written Verdict
	}{
		"a newer dump":                {Data{Time: then + 1, ByRedis: true}, false, true, Import, Refuse},
		"an older dump":               {Data{Time: then - 1, ByRedis: true}, false, false, Refuse, Refuse},
		"a dump of the same second":   {Data{Time: then, ByRedis: true}, false, false, Refuse, Refuse},
		"an empty dump":               {Data{Time: began, ByRedis: true, Empty: true}, false, false, Serve, Serve},
		"another dump of Quord":       {Data{Time: began}, false, false, Refuse, Refuse},
		"more commands":               {Data{AppendOnly: true}, true, true, Import, Refuse},
		"fewer commands":              {Data{Time: then, Size: 5, ByRedis: true, AppendOnly: true}, false, false, Refuse, Refuse},
		"other commands":              {Data{Time: then, Size: 20, ByRedis: true, AppendOnly: true}, false, true, Refuse, Refuse},
		"commands without their base": {Data{ByRedis: true, AppendOnly: true}, false, true, Refuse, Refuse},
	} {
		first := viewOf(File{Digest: "first"})
		first.Data = Data{Digest: "first", Size: 10, Time: then}
		v := viewOf(File{Digest: "later"})
		v.Data, v.Continues = c.data, c.continues
		for stored, want := range map[Mark]Verdict{Unwritten: c.unwritten, Saved: c.written, Written: c.written, Unwritten[:5]: c.written} {
			r, lenient, old, other := New(first, began), New(first, began), Record{}, New(first, began)
			lenient.Strict, other.Key.Digest = false, "of another node"
			if got := r.Decide(v, r.Start(v, stored)); got != want {
				t.Errorf("%s, with the mark %q: got %d, want %d", name, stored, got, want)
			}
			if got := lenient.Decide(v, lenient.Start(v, stored)); got != map[bool]Verdict{false: Serve, true: want}[c.isNew] {
				t.Errorf("%s, with the mark %q and a record of release 0.7.0: got %d", name, stored, got)
			}
			if old.Decide(v, old.Start(v, stored)) != Serve || other.Decide(v, other.Start(v, stored)) != Serve {
				t.Errorf("%s: a node without its record does not start", name)
			}
		}
	}
}

// After an upgrade, the node goes on beside the files that it has found, and beside no others.
func TestTheFilesOfAnEarlierReleaseStayAccepted(t *testing.T) {
	var r Record
	found, other := viewOf(File{Digest: "found"}), viewOf(File{Digest: "other"})
	for range 2 {
		if r.Decide(found, r.Start(found, Written)) != Serve {
			t.Fatal("the node does not start")
		}
		r.Started(found)
	}
	if r.Decide(other, r.Start(other, Written)) != Refuse {
		t.Error("the node starts beside another file")
	}
	r.Wrote(viewOf(File{Digest: "saved", Own: true}), []string{"dump"})
	if r.Decide(found, r.Start(found, Saved)) != Refuse {
		t.Error("the node starts beside a file that was put back after a save")
	}
	if found.Left = true; new(Record).Decide(found, Written) != Refuse {
		t.Error("the node starts although Redis has taken over")
	}
}

// A file that has got another owner may be unreadable. Unless its size differs, that proves no other data.
func TestAnUnreadableFile(t *testing.T) {
	for digest, want := range map[string]Verdict{"12-": Serve, "1-": Refuse} {
		r, v := New(viewOf(File{Digest: "12-abc"}), 0), viewOf(File{Digest: digest})
		if got := r.Decide(v, r.Start(v, Written)); got != want {
			t.Errorf("%s: got %d, want %d", digest, got, want)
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
		{100, began - 1, false, Refuse},
		{100, began, false, Import},
		{100, 99, true, Refuse},
		{100, 101, true, Import},
		{0, began - 1, true, Refuse},
		{0, began, true, Import},
	} {
		first := viewOf(File{Digest: "first"})
		first.Data = Data{Digest: "first", Size: 10, Time: c.imported, AppendOnly: true}
		stored, err := json.Marshal(New(first, began))
		if err != nil {
			t.Fatal(err)
		}
		var r Record
		if err := json.Unmarshal(stored, &r); err != nil {
			t.Fatal(err)
		}
		v := viewOf(File{Digest: "later"})
		v.Data = Data{Time: c.later, AppendOnly: c.appendOnly, ByRedis: true}
		if got := r.Decide(v, r.Start(v, Unwritten)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// Redis has appended to the node's save. That is newer than the import, also if both have the same second, or the clock was set back.
func TestCommandsAfterASave(t *testing.T) {
	const then = 100
	for _, saved := range []int64{then - 1, then, then + 1} {
		first := viewOf(File{Digest: "first"})
		first.Data = Data{Digest: "first", Size: 10, Time: then, AppendOnly: true}
		v := View{
			Key: first.Key, Files: map[string]File{"base": {Digest: "base", Own: true}, "commands": {Digest: "commands"}},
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

package lineage

import "slices"

// Verdict is the decision of a start about the data that Redis would load.
type Verdict int

// The verdicts.
const (
	// Serve starts the node with its own data.
	Serve Verdict = iota
	// Import replaces the node, because its data is an earlier state of the files.
	Import
	// Refuse leaves the choice to the user, because each side may have writes that the other lacks.
	Refuse
)

// Conflict returns the name of a file with other data that the node must not start beside, or "". That is one which Redis would load.
// After the way back to Redis, it may also be one without keys, or one for the other setting of appendonly.
func (r *Record) Conflict(v View) (conflict string) {
	for _, name := range r.Foreign(v) {
		switch f := v.Files[name]; {
		case slices.Contains(r.Accepted, f.Digest):
		case slices.Contains(v.Loaded, name) && !v.Data.Empty:
			return name
		case v.Left && f.Loadable:
			conflict = name
		}
	}
	return conflict
}

// Decide returns the verdict for a start. mark is the result of Start for v.
func (r *Record) Decide(v View, mark Mark) Verdict {
	switch conflict := r.Conflict(v); {
	case conflict == "":
		return Serve
	case v.Data.Empty, !slices.Contains(v.Loaded, conflict), mark == Unwritten && r.Imported.Size == 0:
		return Refuse
	case mark == Unwritten && r.age(v) == newer:
		return Import
	case !r.Strict && !v.Left && r.age(v) == notNewer: // an earlier release may have started beside these files
		return Serve
	}
	return Refuse
}

type age int

const (
	notNewer age = iota
	newer
	unknown
)

// age compares the data in v with the imported one. Times in files are whole seconds.
func (r *Record) age(v View) age {
	now, then := v.Data, r.Imported
	switch {
	case !r.Whole, !now.ByRedis && !v.Continues, now.Digest == then.Digest:
		return notNewer
	case v.Continues, v.Files[v.Loaded[0]].Own: // Redis has appended to the imported data, or to the latest save
		return newer
	case now.Time == 0:
		return unknown
	case now.Time == then.Time && now.AppendOnly && now.Size < then.Size: // most likely the same base, with fewer commands
		return notNewer
	case now.Time == then.Time && now.AppendOnly:
		return unknown
	case then.Time != 0 && now.Time > then.Time && (!then.AppendOnly || now.AppendOnly): // a dump may lack the commands after a base
		return newer
	case now.Time >= max(then.Time, r.Began):
		return newer
	case then.Time == 0 && then.AppendOnly && now.AppendOnly: // it may be the first rewrite
		return unknown
	}
	return notNewer
}

// Save is the plan of a save for the files that Redis would load, with or without appendonly.
type Save struct {
	// Keep has the names of the files that are renamed instead of overwritten.
	Keep []string
	// Changed has the names of the files that make the node skip an automatic save.
	Changed []string
}

// Plan returns the plan for a save that replaces some of the files in v. atStart has the files beside which the node has started.
func (r *Record) Plan(v, atStart View, replaced []string) (s Save) {
	foreign := r.Foreign(v)
	for _, name := range replaced {
		if !v.Files[name].Own || r.KeepOwn {
			s.Keep = append(s.Keep, name)
		}
		if slices.Contains(foreign, name) && v.Files[name].Digest != atStart.Files[name].Digest {
			s.Changed = append(s.Changed, name)
		}
	}
	return s
}

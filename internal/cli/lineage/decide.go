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

// Decide returns the verdict for a start. mark is the result of Start for v.
func (r *Record) Decide(v View, mark Mark) Verdict {
	foreign := r.Beyond(v, Foreign)
	changed := slices.ContainsFunc(v.Loaded, func(name string) bool { return slices.Contains(foreign, name) })
	if !r.Whole || !changed || v.Data.Empty || !v.Data.ByRedis && !v.Continues {
		return Serve
	}
	switch age := r.age(v); {
	case age == notNewer:
		return Serve
	case mark == Unwritten && r.Imported.Size == 0: // Refused covers this
		return Serve
	case mark == Unwritten && age == newer:
		return Import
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
	case now.Digest == then.Digest:
		return notNewer
	case v.Continues, v.Files[v.Loaded[0]].Saved: // Redis has appended to the imported data, or to the latest save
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

// Plan returns the plan for a save that replaces some files. The record must have taken note of v.
func (r *Record) Plan(v View, replaced []string) (s Save) {
	touched, changed := r.Beyond(v, Touched), r.Beyond(v, PutBack)
	for _, name := range replaced {
		if !v.Files[name].Saved || r.Known[name].Doubtful || slices.Contains(touched, name) {
			s.Keep = append(s.Keep, name)
		}
		if slices.Contains(changed, name) {
			s.Changed = append(s.Changed, name)
		}
	}
	return s
}

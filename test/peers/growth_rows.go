package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Each row of the group growth has a cluster of its own, so the rows can be measured one at a time. A run with -only takes the others from
// the earlier runs with the same conditions.

// keptRows is the content of the file with the rows so far.
type keptRows struct {
	Conditions string
	Rows       map[string][2]keptFigures // for onFew and onMany
}

type keptFigures struct {
	PerSecond, Requests float64
	Tablets             int
	Failed              int64
}

// keepRows stores the rows of r, and adds the stored ones that it lacks.
func keepRows(o options, r *results) error {
	path := filepath.Join(o.out, "growth.json")
	var kept keptRows
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the earlier rows in %s: %w", path, err)
	}
	if conditions := growthConditions(o); kept.Conditions != conditions || kept.Rows == nil {
		kept = keptRows{conditions, map[string][2]keptFigures{}}
	}
	for _, row := range growthRows {
		figures, earlier := kept.Rows[row.name]
		for i, l := range []load{onFew, onMany} {
			if m, ok := r.median(row.name, l); ok {
				figures[i] = keptFigures{m.perSecond, m.grown.requests, m.grown.tablets, m.grown.failed}
				kept.Rows[row.name] = figures
			} else if f := figures[i]; earlier {
				r.add(row.name, l, measurement{perSecond: f.PerSecond, grown: grown{f.Tablets, f.Requests, f.Failed}})
			}
		}
	}
	if b, err = json.Marshal(kept); err != nil {
		return err
	}
	return os.WriteFile(path, b, 0o644)
}

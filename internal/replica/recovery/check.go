package recovery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cluster/registry"
)

// check returns the newest registry of the survivors, or says why they cannot go on together.
func check(dirs []Directory) (*registry.Registry, error) {
	if len(dirs) == 0 {
		return nil, errors.New("no data directory: want at least one")
	}
	var newest *registry.Registry
	for i := range dirs {
		d := &dirs[i]
		if j := slices.IndexFunc(dirs[:i], func(o Directory) bool { return o.Node == d.Node }); j >= 0 {
			return nil, fmt.Errorf("%s and %s are copies of the same node %s: give one of them", dirs[j].Name, d.Name, d.Node.Short())
		}
		if d.Registry == nil {
			continue
		}
		if newest == nil || isNewer(d.Registry, newest) {
			newest = d.Registry
		}
	}
	if newest == nil {
		return nil, errors.New("none of the directories knows its cluster: each was never a member, or its registry is damaged")
	}
	for i := range dirs {
		d := &dirs[i]
		if d.Registry != nil && d.Registry.Cluster() != newest.Cluster() {
			if err := checkForeign(d, newest); err != nil {
				return nil, err
			}
		}
		for _, n := range d.Partners {
			if !slices.ContainsFunc(dirs, func(o Directory) bool { return o.Node == n }) {
				return nil, fmt.Errorf("%w: give the directory of node %s too, which was part of it", ErrPartner, n.Short())
			}
		}
	}
	return newest, nil
}

// ErrPartner is wrapped by Make's error about an interrupted recovery that is continued without one of its directories,
// which may hold the best copies.
var ErrPartner = errors.New("a recovery of these directories was interrupted")

// isNewer reports whether a registry is newer than another: of a cluster that was recovered from the other's, or of the
// same cluster with a higher revision.
func isNewer(r, old *registry.Registry) bool {
	return r.RecoveredFrom(old.Cluster()) || r.Cluster() == old.Cluster() && r.Revision() > old.Revision()
}

// checkForeign returns the error about a directory of another cluster, or nil if an interrupted recovery has not
// reached it yet.
func checkForeign(d *Directory, newest *registry.Registry) error {
	if !newest.RecoveredFrom(d.Registry.Cluster()) {
		return fmt.Errorf("%s belongs to cluster %s, others to cluster %s: give the directories of one cluster", d.Name, d.Registry.Cluster(), newest.Cluster())
	}
	if _, part := newest.Member(d.Node); !part {
		return fmt.Errorf("cluster %s was recovered without %s, and may have changed since: recover that directory alone, as a cluster of its own, and copy its keys", newest.Cluster(), d.Name)
	}
	return nil
}

// members returns the survivors' entries of the newest registry, or of an older one for a node that was removed by
// then.
func members(dirs []Directory, newest *registry.Registry) ([]registry.Member, error) {
	var out []registry.Member
	for i := range dirs {
		d := &dirs[i]
		m, ok := newest.Member(d.Node)
		for j := 0; !ok && j < len(dirs); j++ {
			if dirs[j].Registry != nil {
				m, ok = dirs[j].Registry.Member(d.Node)
			}
		}
		if !ok {
			return nil, fmt.Errorf("%s: node %s was never a member of cluster %s: leave it out", d.Name, d.Node.Short(), newest.Cluster())
		}
		out = append(out, m)
	}
	return out, nil
}

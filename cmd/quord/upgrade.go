package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// checkFormat returns an error unless value may be the number of a format. The cluster may know newer ones than this binary.
func checkFormat(value string) error {
	if n, err := strconv.Atoi(value); err != nil || n < 1 {
		return errors.New("want the number of a format, such as 2: `quord status` names the next one")
	}
	return nil
}

// printUpgrade prints the format, the versions of the nodes, and the step that is left of an upgrade. It prints nothing for a node
// that reports no format.
func printUpgrade(w io.Writer, u admin.Upgrade) {
	if u.Format == 0 {
		return
	}
	fmt.Fprintf(w, "format   %d, with %s\n", u.Format, versions(u.Nodes))
	if u.NextStep != "" {
		fmt.Fprintf(w, "upgrade  %s\n", u.NextStep)
	}
}

// versions says which nodes have which version. It counts the nodes of a version if they are all, or many.
func versions(nodes []admin.NodeVersion) string {
	const maxNamed = 5
	byVersion := map[string][]string{}
	for _, n := range nodes {
		name := "version " + printable(cmp.Or(n.Version, "unknown"))
		byVersion[name] = append(byVersion[name], n.Addr)
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(byVersion)) {
		addrs := byVersion[name]
		where := strings.Join(addrs, ", ")
		if len(addrs) == len(nodes) || len(addrs) > maxNamed {
			where = plural(len(addrs), "node")
		}
		parts = append(parts, name+" on "+where)
	}
	return strings.Join(parts, "; ")
}

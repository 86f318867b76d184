package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// printLinks shows the longest round trip between each two zones, and the leader zones.
func printLinks(w io.Writer, s *admin.Status) {
	const shown = 10
	var seen [][2]string
	for _, l := range s.Links { // the longest first
		zones := l.Zones
		slices.Sort(zones[:])
		if slices.Contains(seen, zones) || len(seen) == shown {
			continue
		}
		label, where := "network", ""
		if len(seen) > 0 {
			label = ""
		}
		switch {
		case zones[0] != zones[1]:
			where = fmt.Sprintf(" between %s and %s", zoneName(zones[0]), zoneName(zones[1]))
		case zones[0] != "":
			where = " within " + zoneName(zones[0])
		}
		fmt.Fprintf(w, "%-8s round trips of up to %.1f ms%s\n", label, max(float64(l.RTTus)/1000, 0.1), where)
		seen = append(seen, zones)
	}
	if s.Settings != nil && s.Settings.LeaderZones != "" && s.Settings.LeaderZones != "any" {
		fmt.Fprintf(w, "leaders  preferably in %s\n", printable(s.Settings.LeaderZones))
	}
}

func zoneName(zone string) string {
	if zone == "" {
		return "the nodes without a zone"
	}
	return printable(zone)
}

package registry

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
)

// maxLeaderZones bounds Settings.LeaderZones, in bytes.
const maxLeaderZones = 1024

// IsLeaderZone reports whether LeaderZones names a zone.
func (s Settings) IsLeaderZone(zone string) bool {
	for named := range strings.SplitSeq(s.LeaderZones, ",") {
		if named == zone {
			return zone != ""
		}
	}
	return false
}

// InLeaderZone reports whether a node is in a zone that Settings.LeaderZones names.
func (r *Registry) InLeaderZone(id ident.NodeID) bool {
	return r.settings.LeaderZones != "" && r.settings.IsLeaderZone(r.Zone(id))
}

// checkLeaderZones refuses a zone without a member, because it is probably mistyped.
func (r *Registry) checkLeaderZones(zones string) *Error {
	for zone := range strings.SplitSeq(zones, ",") {
		if zone == "" || !slices.ContainsFunc(r.members, func(m Member) bool { return m.Zone == zone }) {
			return refuse(ErrInvalid, "no member is in the zone %.64q: `quord ring` shows the zones, and --zone gives a node one", zone)
		}
	}
	return nil
}

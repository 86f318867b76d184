package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
)

var leaderZones = clusterSetting{
	name: "leader-zones", allowed: "any, or zones with commas between them", change: call.setLeaderZones,
	valid: func(value []byte) bool { _, err := ParseLeaderZones(string(value)); return err == nil },
}

// maxZonesText bounds the value before it is sorted. The registry takes much less, but a zone may be repeated.
const maxZonesText = 64 << 10

// ParseLeaderZones returns the zones in a value of the setting leader-zones, sorted. It returns none for `any`.
func ParseLeaderZones(value string) ([]string, error) {
	if value == "any" {
		return nil, nil
	}
	if len(value) > maxZonesText {
		return nil, fmt.Errorf("want at most %d bytes", maxZonesText)
	}
	zones := strings.Split(value, ",")
	if slices.Contains(zones, "") {
		return nil, errors.New("want any, or zones with commas between them")
	}
	slices.Sort(zones)
	return slices.Compact(zones), nil
}

func (c call) setLeaderZones(ctx context.Context, value []byte, dryRun bool) (string, error) {
	zones, err := ParseLeaderZones(string(value))
	if err != nil {
		return "", err
	}
	ring, err := c.cfg.Node.Ring(ctx)
	if err != nil {
		return "", err
	}
	if err := format.Number(ring.Upgrade.Format).Require(format.LeaderZones, "leader-zones"); err != nil {
		return "", err
	}
	for _, zone := range zones {
		if !slices.ContainsFunc(ring.Nodes, func(n admin.Node) bool { return n.Zone == zone }) {
			return "", fmt.Errorf("no member is in the zone %.64q: `quord ring` shows the zones, and --zone gives a node one", zone)
		}
	}
	joined, move := strings.Join(zones, ","), "move"
	if dryRun {
		move = "would move"
	} else if err := c.cfg.Node.ChangeSettings(ctx, Settings{LeaderZones: &joined}); err != nil {
		return "", err
	}
	if len(zones) == 0 {
		return fmt.Sprintf("the leaders %s to the nodes of all zones", move), nil
	}
	nodes := len(slices.DeleteFunc(ring.Nodes, func(n admin.Node) bool { return !slices.Contains(zones, n.Zone) }))
	return fmt.Sprintf("the leaders %s to %s, with %d of the nodes; no data is copied", move, strings.Join(zones, " and "), nodes), nil
}

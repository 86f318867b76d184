package web

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// One client that waits on purpose, such as a continuous backup, would be the p99.9 of a quiet cluster.
func TestChartsAndDashboardLeaveOutEveryCommandThatWaits(t *testing.T) {
	dashboard, err := os.ReadFile("../../../deploy/monitoring/dashboard.json")
	filters := regexp.MustCompile(`quord_command_seconds_bucket.*command!~\\"(.*?)\\"`).FindAllSubmatch(dashboard, -1)
	if len(filters) != 3 {
		t.Fatalf("%d of the dashboard's 3 percentiles leave commands out: %v", len(filters), err)
	}
	for _, filter := range filters {
		leftOut := regexp.MustCompile("^(" + string(filter[1]) + ")$")
		for _, s := range command.List() {
			blocks := s.Blocking != nil || slices.ContainsFunc(s.Arguments, func(a eval.Argument) bool { return a.Token == "BLOCK" })
			if listed := waits(s.Name); blocks && !listed || listed != leftOut.MatchString(s.Name) {
				t.Errorf("%s waits: %t; the console leaves it out: %t, the dashboard: %t", s.Name, blocks, listed, leftOut.MatchString(s.Name))
			}
		}
	}
}

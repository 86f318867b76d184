package node

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/front/report"
)

// The metrics have at most 100 users, first those with a limit. The names of the others may be secret.
func TestUsersInMetrics(t *testing.T) {
	all := make([]report.User, 300)
	for i := range all {
		all[i].Name = fmt.Sprint("user", i)
		all[i].Total.Commands = int64(i % 2)
	}
	all[298].Limits.Clients = 5
	if shown := usersInMetrics(all, true); len(shown) != 100 || shown[0].Name != "user298" || shown[1].Name != "user1" || shown[99].Name != "user197" {
		t.Errorf("with the others, %d are shown: %v", len(shown), shown)
	}
	if shown := usersInMetrics(all, false); len(shown) != 1 || shown[0].Name != "user298" {
		t.Errorf("without the others: %v", shown)
	}
}

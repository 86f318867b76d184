package main

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
)

// One slot for all keys helps only a cluster whose nodes hold all data anyway. In a larger one it would leave nodes idle.
func TestTogetherIsOfferedAfterShrinking(t *testing.T) {
	for name, change := range map[string]func(*admin.Status){
		"shrunk":           func(*admin.Status) {},
		"a fourth node":    func(s *admin.Status) { s.Nodes.Down = 1 },
		"few transactions": func(s *admin.Status) { s.Transactions.CommandsPerSecond = 1 },
		"keys move":        func(s *admin.Status) { s.Move = &admin.Move{} },
		"together already": func(s *admin.Status) { s.LargestSlot = &admin.KeptSlot{Keyspaces: []admin.KeyspaceName{{DB: 0}}} },
		"no cluster yet":   func(s *admin.Status) { s.Settings = nil },
	} {
		s := admin.Status{Settings: &admin.Settings{Replicas: "3"}}
		s.Nodes.Up, s.Tablets.Total, s.Transactions.CommandsPerSecond = 3, 16, 100
		change(&s)
		var out strings.Builder
		if offerTogether(&out, &s); strings.Contains(out.String(), "--db 0 --together") != (name == "shrunk") {
			t.Errorf("%s: %q", name, &out)
		}
	}
}

package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/base/admin"
)

// manyAcross is the rate of commands on several tablets from which the status offers to keep a database together.
const manyAcross = 10

// offerTogether tells a cluster that has shrunk how its transactions become cheap again. Each of its nodes holds all data anyway.
func offerTogether(out io.Writer, s *admin.Status) {
	if s.Settings == nil || s.Tablets.Total < 2 || s.Transactions.CommandsPerSecond < manyAcross || s.Move != nil {
		return
	}
	if s.LargestSlot != nil && slices.Contains(s.LargestSlot.Keyspaces, admin.KeyspaceName{DB: 0}) {
		return
	}
	if replicas, _ := strconv.Atoi(s.Settings.Replicas); s.Nodes.Up+s.Nodes.Suspect+s.Nodes.Down <= replicas {
		fmt.Fprintln(out, "         every node holds all data, so `quord keyspace set --db 0 --together` can make these commands cheaper. It moves\n"+
			"         all keys of that database into one slot, and one leader then does all their work. `--together=false` moves them back")
	}
}

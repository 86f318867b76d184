package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/front/audit"
)

// signedWithin is how long verify-audit waits for a running node to sign its latest lines.
const signedWithin = 3 * time.Second

func (a *app) verifyAudit() *cobra.Command {
	var nodes []string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "verify-audit FILE...",
		Short: "Check the chain and the signatures of a node's audit log",
		Long: "Check the chain and the signatures of one node's audit log. It needs no running node. Rotated files may be named in any order,\n" +
			"and may be compressed with gzip; - is the standard input. Anybody can make a log with another key, so give --node.",
		Example: "  quord verify-audit audit.log* --node ID",
		Args:    args(cobra.MinimumNArgs(1)),
	}
	cmd.Flags().StringSliceVar(&nodes, "node", nil, "fail unless the node with this whole `id` has signed, or these nodes")
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(_ *cobra.Command, files []string) error {
		for i, node := range nodes {
			id, err := ident.ParseNode(node)
			if err != nil {
				return usagef("--node %q: want all %d digits of the id, as in `quord ring --json`", node, 2*ident.Size)
			}
			nodes[i] = id.String()
		}
		r, err := audit.VerifyFiles(files, a.in, signedWithin)
		if err != nil {
			return err
		}
		for _, signer := range r.Nodes {
			if nodes != nil && !slices.Contains(nodes, signer) {
				return fmt.Errorf("the log is signed by node %s, which --node does not name", signer)
			}
		}
		if asJSON {
			return printJSON(a.out, r)
		}
		fmt.Fprintf(a.out, "%d lines are intact, from serial %d to %d at %s, signed by node %s\n", r.Lines, r.First, r.Last, r.LastTime, strings.Join(r.Nodes, " and "))
		if r.First > 1 {
			fmt.Fprintf(a.out, "the lines before serial %d are not in these files\n", r.First)
		}
		for _, u := range r.Unsigned {
			fmt.Fprintf(a.out, "warning: the lines from serial %d to %d prove nothing, because the node started again before it had signed them\n", u.First, u.Last)
		}
		if r.Dropped > 0 {
			fmt.Fprintf(a.out, "warning: the node has dropped %d lines\n", r.Dropped)
		}
		return nil
	}
	return cmd
}

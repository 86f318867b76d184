package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/replica/recovery"
)

// recoveryResult is the output of recover --dir --json.
type recoveryResult struct {
	Cluster     string            `json:"cluster"`
	NewCluster  string            `json:"new_cluster"` // "" if nothing was changed
	DryRun      bool              `json:"dry_run"`
	Directories []recoveredDir    `json:"directories"`
	Tablets     []recoveredTablet `json:"tablets"`
	Answer      string            `json:"answer"`
	// AlwaysWritable is set if the cluster has such a keyspace. The logs do not show which of its hints were on lost disks.
	AlwaysWritable bool `json:"always_writable"`
}

type recoveredDir struct {
	Dir  string `json:"dir"`
	Node string `json:"node"`
	// Holds is the number of its replicas, and Damaged the number of unreadable ones.
	Holds   int `json:"holds"`
	Damaged int `json:"damaged"`
	// Restored is set if the directory is an older copy: another directory has evidence of later writes of this node.
	Restored bool `json:"restored"`
	// Astray is the number of tablets of which it has applied entries that are missing in the best log. These are
	// acknowledged writes that are lost.
	Astray int `json:"astray"`
}

type recoveredTablet struct {
	Tablet uint32 `json:"tablet"`
	Slots  [2]int `json:"slots"`
	// Dir and Node have the best log. Term and Index are those of its last entry. If there is no copy, all are "" or 0.
	Dir       string `json:"dir"`
	Node      string `json:"node"`
	Term      uint64 `json:"term"`
	Index     uint64 `json:"index"`
	Applied   uint64 `json:"applied"`
	LastWrite string `json:"last_write"` // RFC 3339, in the tablet's time
	Missing   string `json:"missing"`    // nothing, newest writes, everything
}

func (a *app) recover() *cobra.Command {
	var dirs []string
	var yes, dryRun, force bool
	var number int
	cmd := &cobra.Command{
		Use:   "recover --dir DIR [--dir DIR ...] | --tablet N",
		Short: "Go on with the survivors after the permanent loss of a majority",
		Long: "Makes a new cluster of the data directories of stopped nodes, after the disks of the others are lost for good.\n" +
			"Give all directories that are left. For each tablet the one with the longest log wins, and all that is in that log\n" +
			"counts. Without --yes it only says how far the logs go, and what may be missing.\n\n" +
			"Lost nodes that come back later are refused: what they hold does not count any more.\n\n" +
			"With --tablet, one tablet of a running cluster goes on with the replica of the node at --addr.",
		Example: "  quord recover --dir /var/lib/quord                     what is there, and what may be lost\n" +
			"  quord recover --dir /mnt/a --dir /mnt/b --yes          make a cluster of two survivors\n" +
			"  quord recover --tablet 112 --addr 10.0.0.3:6379 --yes    one tablet of a running cluster",
		Args: args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	f := cmd.Flags()
	f.StringArrayVar(&dirs, "dir", nil, "the data `directory` of a stopped node; once for each survivor")
	f.BoolVar(&yes, "yes", false, "change the directories; without it nothing is changed")
	f.BoolVar(&dryRun, "dry-run", false, "change nothing, also with --yes")
	f.BoolVar(&force, "force", false, "go on although tablets have no copy in these directories, and begin empty; with --tablet: without the answer of a node that is up")
	f.IntVar(&number, "tablet", 0, "a `number`: only this tablet, of a running cluster")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		one := cmd.Flags().Changed("tablet")
		if err := checkSource(dirs, one); err != nil {
			return err
		}
		if one {
			return a.recoverTablet(cmd.Context(), t, number, yes && !dryRun, force)
		}
		s, err := node.OpenSurvivors(dirs, force)
		if err != nil {
			if errors.Is(err, recovery.ErrPartner) {
				err = fmt.Errorf("%w; --force goes on without it", err)
			}
			return err
		}
		out, err := a.recoverDirs(s, yes && !dryRun, force)
		if closeErr := s.Close(); err == nil {
			err = closeErr
		}
		if out.Answer != "" {
			if t.asJSON {
				err = errors.Join(printJSON(a.out, out), err)
			} else {
				err = errors.Join(a.printRecovered(out), err)
			}
		}
		return err
	}
	return cmd
}

// recoverDirs describes the plan. With yes, it also executes it.
func (a *app) recoverDirs(s *node.Survivors, yes, force bool) (recoveryResult, error) {
	out := describeRecovery(s)
	lost := s.Plan.CountLoss(recovery.AllData)
	switch {
	case !yes:
		out.Answer = "Nothing was changed. Copy the directories first if there is room, then run this again with --yes."
		if lost > 0 {
			out.Answer = fmt.Sprintf("%s no copy here. If another disk can be saved, give its --dir too; otherwise --force lets them begin empty.\n%s",
				countHas(lost, "tablet"), out.Answer)
		}
		return out, nil
	case lost > 0 && !force:
		return out, fmt.Errorf("%s no copy in these directories, and would begin empty: give the --dir of every node that is left, or --force. Nothing was changed", countHas(lost, "tablet"))
	}
	if err := s.Recover(func(string) {}); err != nil {
		return out, err
	}
	out.DryRun, out.NewCluster = false, s.Plan.Registry.Cluster().String()
	out.Answer = fmt.Sprintf("Recovered: %s make the new cluster %s. Start them as usual, then join new nodes.", plural(len(s.Dirs), "node"), out.NewCluster)
	if len(s.Dirs) == 1 {
		out.Answer = fmt.Sprintf("Recovered: node %s is the new cluster %s. Start it as usual, then join new nodes.", s.Dirs[0].Node.Short(), out.NewCluster)
	}
	return out, nil
}

func countHas(n int, what string) string { return noun.Phrase(n, what+" has", what+"s have") }

func describeRecovery(s *node.Survivors) recoveryResult {
	out := recoveryResult{Cluster: s.Plan.From.String(), DryRun: true}
	out.AlwaysWritable = len(s.Plan.Registry.Layout().AllWritable()) > 0
	for i := range s.Dirs {
		d := &s.Dirs[i]
		row := recoveredDir{Dir: d.Name, Node: d.Node.String(), Holds: len(d.Copies), Damaged: len(d.Corrupt)}
		if _, system := d.Copies[core.System]; system {
			row.Holds--
		}
		out.Directories = append(out.Directories, row)
	}
	for _, i := range s.Plan.Restored {
		out.Directories[i].Restored = true
	}
	for i := range s.Plan.Tablets {
		t := &s.Plan.Tablets[i]
		for _, j := range t.Diverged {
			out.Directories[j].Astray++
		}
		own := s.Plan.Registry.Slots().Range(t.Tablet)
		row := recoveredTablet{Tablet: t.Tablet, Slots: [2]int{int(own.First), int(own.Last())}, Missing: t.Loss.String()}
		if t.Loss != recovery.AllData {
			d := &s.Dirs[t.Dir]
			row.Dir, row.Node, row.Term, row.Index, row.Applied = d.Name, d.Node.String(), t.Copy.Last.Term, t.Copy.Last.Index, t.Copy.Applied.Index
			row.LastWrite = time.UnixMilli(t.Copy.Time).UTC().Format(time.RFC3339)
		}
		out.Tablets = append(out.Tablets, row)
	}
	return out
}

// halfTransactions is the warning of a recovery that may lose writes of a tablet.
const halfTransactions = "A transaction, script or command on several tablets may be left half done: in some of them, and not in others."

func (a *app) printRecovered(r recoveryResult) error {
	fmt.Fprintf(a.out, "cluster %s\n\n", r.Cluster)
	rows := [][]string{{"DIRECTORY", "NODE", "TABLETS", "NOTES"}}
	for _, d := range r.Directories {
		var notes []string
		if d.Restored {
			notes = append(notes, "restored from an older copy")
		}
		if d.Astray > 0 {
			notes = append(notes, fmt.Sprintf("keep a copy: the best logs of %s lack writes that it has", plural(d.Astray, "tablet")))
		}
		if d.Damaged > 0 {
			notes = append(notes, fmt.Sprintf("%s damaged", plural(d.Damaged, "replica")))
		}
		rows = append(rows, []string{d.Dir, short(d.Node), fmt.Sprint(d.Holds), orDash(strings.Join(notes, ", "))})
	}
	if err := table(a.out, rows); err != nil {
		return err
	}
	fmt.Fprintln(a.out)
	rows = [][]string{{"TABLET", "BEST LOG", "TERM", "LAST ENTRY", "APPLIED", "LAST WRITE", "MAY BE MISSING"}}
	newest, some := false, false
	for _, t := range r.Tablets {
		newest = newest || t.Missing == recovery.NewestWrites.String()
		some = some || newest || t.Missing == recovery.AllData.String()
		row := []string{fmt.Sprint(t.Tablet), "-", "-", "-", "-", "-", t.Missing}
		if t.Node != "" {
			row = []string{fmt.Sprint(t.Tablet), short(t.Node), fmt.Sprint(t.Term), fmt.Sprint(t.Index), fmt.Sprint(t.Applied), t.LastWrite, t.Missing}
		}
		rows = append(rows, row)
	}
	if err := table(a.out, rows); err != nil {
		return err
	}
	fmt.Fprintln(a.out)
	if newest {
		fmt.Fprintln(a.out, "newest writes: lost nodes may have acknowledged writes after the last entry. All entries up to it are kept.")
	}
	if some && len(r.Tablets) > 1 {
		fmt.Fprintln(a.out, halfTransactions)
	}
	if r.AlwaysWritable {
		fmt.Fprintln(a.out, "Always-writable keyspaces may also miss writes: hints that only the lost nodes held.")
	}
	fmt.Fprintln(a.out, r.Answer)
	return nil
}

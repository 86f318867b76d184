package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
)

// keyspaceChange is the output of keyspace set and keyspace delete with --json.
type keyspaceChange struct {
	Prefix string `json:"prefix"`
	DB     int    `json:"db"` // -1 if there is a prefix
	DryRun bool   `json:"dry_run"`
	Answer string `json:"answer"`
}

func (a *app) keyspace() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keyspace",
		Short: "Policies for the keys with a prefix, or of a database",
		Args:  unknownVerb,
		RunE:  missingVerb,
	}
	cmd.AddCommand(a.keyspaceList(), a.keyspaceSet(), a.keyspaceDelete())
	return cmd
}

func (a *app) keyspaceList() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "The keyspaces with policies of their own, and the prefixes that the cluster has learned",
		Example: "  quord keyspace list --json",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var all admin.Keyspaces
		if err := c.Ask(cmd.Context(), &all, "QUORD.KEYSPACE", "LIST"); err != nil {
			return err
		}
		if t.asJSON {
			all.Families = notNull(all.Families)
			return printJSON(a.out, all)
		}
		rows := [][]string{{"KEYSPACE", "STATE", "READ", "W", "WRITABLE", "SLOT", "TABLET", "PROMISE"}}
		for _, k := range all.Keyspaces {
			w, place, tablet := "", "", ""
			if k.W != 0 {
				w = strconv.Itoa(k.W)
			}
			if k.Together {
				place, tablet = strconv.Itoa(k.Slot), strconv.Itoa(k.Tablet)
			}
			rows = append(rows, []string{keyspaceName(&k), stateText(k), orDash(k.Read), orDash(w), orDash(k.Writable), orDash(place), orDash(tablet), k.Promise})
		}
		for _, f := range all.Families {
			rows = append(rows, []string{printable(f.Prefix) + "*", f.State, "-", "-", "-", strconv.Itoa(f.Slot), strconv.Itoa(f.Tablet), f.Promise})
		}
		if err := table(a.out, rows); err != nil {
			return err
		}
		return printLimits(a.out, all.Keyspaces)
	}
	return cmd
}

func keyspaceName(k *admin.Keyspace) string {
	if k.DB >= 0 {
		return fmt.Sprintf("database %d", k.DB)
	}
	return printable(k.Prefix) + "*"
}

// printLimits prints a table of the keyspaces with limits, if there are any.
func printLimits(out io.Writer, all []admin.Keyspace) error {
	rows := [][]string{{"KEYSPACE", "MAXMEMORY", "POLICY", "KEYS", "BYTES", "HITS", "MISSES", "EVICTIONS", "ROOM"}}
	for _, k := range all {
		l := k.Limit
		if l == nil {
			continue
		}
		limit, room := "-", "yes"
		if l.MaxMemory > 0 {
			limit = bytesText(l.MaxMemory)
		}
		if l.Full {
			room = "full"
		}
		if l.Counted < 100 {
			room += fmt.Sprintf("; %d %% counted", l.Counted)
		}
		rows = append(rows, []string{
			keyspaceName(&k), limit, l.Policy, fmt.Sprint(l.Keys), bytesText(l.Bytes), fmt.Sprint(l.Hits), fmt.Sprint(l.Misses), fmt.Sprint(l.Evictions), room,
		})
	}
	if len(rows) == 1 {
		return nil
	}
	fmt.Fprintln(out)
	return table(out, rows)
}

// stateText returns the state of a keyspace, with the progress of its move.
func stateText(k admin.Keyspace) string {
	m := k.Move
	if m == nil {
		return k.State
	}
	text := fmt.Sprintf("%s: %d of %s moved", k.State, m.Moved, plural(m.Keys, "key"))
	if m.Cancelled != "" {
		text += " back, because " + printable(m.Cancelled)
	}
	if m.Problem != "" {
		text += "; it waits, because " + printable(m.Problem)
	}
	return text
}

func (a *app) keyspaceSet() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set [PREFIX]",
		Short: "Set policies for the keys with a prefix, or of a database",
		Long: "Set policies for all keys with a prefix, or of a database. Those that are not mentioned stay as they are. For each policy,\n" +
			"the longest prefix of a key that has it wins, and any prefix wins over a database.\n\n" +
			"--read is the level of reads, unless a connection or a request chooses another one:\n" +
			"  leader    a read sees every acknowledged write\n" +
			"  quorum    the same, from the answers of a majority of the replicas; quorum=2 asks two\n" +
			"  session   a read may miss recent writes through other nodes, but is never older than a reply of the same node\n" +
			"  stale=5s  a read may miss the writes of the last five seconds; all nodes answer for hot keys\n" +
			"  default   ends this policy\n\n" +
			"--w is the number of replicas that have a write on disk before it is acknowledged; 0 ends this policy. `quord set replicas`\n" +
			"sets how many replicas there are.\n\n" +
			"With --writable always, both sides of a partition take simple writes, and merge them afterwards: for carts, counters and\n" +
			"presence, never for locks or queues. Reads are not linearizable, replies to such writes are provisional, and an unmerged\n" +
			"write is on one or two disks. It excludes --w and ledgers, and changes of --together. --writable leader ends it.\n\n" +
			"--maxmemory limits the size of the keys in the whole cluster; 0 ends it. Beyond it, the keyspace evicts its own keys by\n" +
			"--maxmemory-policy, or with noeviction, the default, answers its own writes with OOM. Both count as one policy, and either\n" +
			"has the keys counted for `quord keyspace list`. The cluster's maxmemory holds for all keys besides.\n\n" +
			"With --together, all keys lie in one slot. So transactions, scripts and commands can use any of them together, however\n" +
			"many tablets the cluster has. All of them are on the replicas of one tablet, too. Keys that exist move there while clients\n" +
			"use them, and the command returns when all have. `quord keyspace list` shows the progress, and `quord keyspace delete` cancels.",
		Example: "  quord keyspace set sess: --read session --w 3\n  quord keyspace set bull: --together\n  quord keyspace set --db 3 --read stale=5s\n" +
			"  quord keyspace set cart: --writable always\n  quord keyspace set cache: --maxmemory 2GiB --maxmemory-policy allkeys-lru",
	}
	f := cmd.Flags()
	together := f.Bool("together", false, "keep all keys in one slot; --together=false ends that")
	read := f.String("read", "", "`level` of reads: leader, quorum, quorum=N, session, stale=DURATION, or default")
	w := f.Int("w", 0, "`number` of replicas that have a write on disk before it is acknowledged")
	writable := f.String("writable", "", "`when` simple writes are taken: always, or leader (only through the leader)")
	maxMemory := f.String("maxmemory", "", "`size` that the keys may take, such as 2GiB; 0 ends the limit")
	evicts := f.String("maxmemory-policy", "", "`policy` at that limit: "+strings.Join(eviction.PolicyNames(), ", ")+", or default")
	var change limitChange
	a.changeKeyspace(cmd, "SET", &change, func() (policies []any, err error) {
		if f.Changed("together") {
			policies = append(policies, map[bool]string{true: "TOGETHER", false: "APART"}[*together])
		}
		if f.Changed("read") {
			if _, err := request.ParseLevel(*read); err != nil && *read != "default" {
				return nil, usagef("--read: %v; or default, which ends the policy", err)
			}
			policies = append(policies, "READ", *read)
		}
		if f.Changed("w") {
			if *w < 0 {
				return nil, usagef("--w %d: want a number of replicas, or 0, which ends the policy", *w)
			}
			policies = append(policies, "W", *w)
		}
		if f.Changed("writable") {
			if *writable != "always" && *writable != "leader" {
				return nil, usagef("--writable %q: want always, or leader, which ends the policy", *writable)
			}
			policies = append(policies, "WRITABLE", *writable)
		}
		if f.Changed("maxmemory") {
			limit, ok := config.ParseMaxMemory(*maxMemory)
			if !ok {
				return nil, usagef("--maxmemory %q: want a size such as 2GiB, or 0, which ends the limit", *maxMemory)
			}
			policies, change.maxMemory = append(policies, "MAXMEMORY", limit), &limit
		}
		if f.Changed("maxmemory-policy") {
			if _, _, ok := eviction.ParsePolicy(*evicts); !ok && *evicts != "default" {
				return nil, usagef("--maxmemory-policy %q: want one of %s; or default, which ends the policy", *evicts, strings.Join(eviction.PolicyNames(), ", "))
			}
			policies, change.policy = append(policies, "MAXMEMORY-POLICY", *evicts), evicts
		}
		if len(policies) == 0 {
			return nil, usagef("a policy is missing: want --read, --w, --writable or --together, or --maxmemory or --maxmemory-policy")
		}
		return policies, nil
	})
	return cmd
}

func (a *app) keyspaceDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete [PREFIX]",
		Short: "End the policies of a keyspace",
		Long: "The keys with the prefix, or of the database, are treated like all others again. If they were kept together, they move\n" +
			"to their usual slots. This also releases a prefix that the cluster has learned to keep together.",
		Example: "  quord keyspace delete sess:\n  quord keyspace delete --db 3 --dry-run",
	}
	a.changeKeyspace(cmd, "DELETE", &limitChange{deletes: true}, func() ([]any, error) { return nil, nil })
	return cmd
}

// changeKeyspace makes a command change the keyspace that its argument or --db names. policies returns the last arguments of
// QUORD.KEYSPACE, and fills limit.
func (a *app) changeKeyspace(cmd *cobra.Command, verb string, limit *limitChange, policies func() ([]any, error)) {
	cmd.Args = args(cobra.MaximumNArgs(1))
	db := cmd.Flags().Int("db", -1, "all keys of this database, 0 to 15, instead of a prefix")
	dryRun := cmd.Flags().Bool("dry-run", false, "only show the effect, and how many keys would move")
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		result := keyspaceChange{DB: -1, DryRun: *dryRun}
		request := []any{"QUORD.KEYSPACE", verb}
		switch byDatabase := cmd.Flags().Changed("db"); {
		case byDatabase == (len(args) == 1):
			return usagef("want either a prefix or --db")
		case byDatabase && (*db < 0 || *db > 15):
			return usagef("--db %d: want 0 to 15", *db)
		case byDatabase:
			result.DB = *db
			request = append(request, "DB", *db)
		case args[0] == "":
			return usagef("the prefix is empty: want at least one byte")
		default:
			result.Prefix = args[0]
			request = append(request, "PREFIX", args[0])
		}
		more, err := policies()
		if err != nil {
			return err
		}
		cost := evictStep
		if limit.deletes {
			cost = exposeStep
		}
		if err := a.confirmFound(cmd.Context(), cost, *dryRun, func() string { return limit.evictions(cmd.Context(), t, result) }); err != nil {
			return err
		}
		request = append(request, more...)
		if *dryRun {
			request = append(request, "DRYRUN")
		}
		c := t.dial(0)
		defer c.Close()
		reply, err := c.Do(cmd.Context(), request...)
		if err != nil {
			return err
		}
		result.Answer = fmt.Sprint(reply)
		if t.asJSON {
			return printJSON(a.out, result)
		}
		fmt.Fprintln(a.out, result.Answer)
		return nil
	}
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// recoverTablet restarts one tablet of a running cluster from the replica of the node at --addr. It returns an error if
// another running node has a longer log.
func (a *app) recoverTablet(ctx context.Context, t *target, number int, yes, force bool) error {
	c := t.dial(client.ReplyTimeout)
	defer c.Close()
	var r admin.Restart
	if err := c.Ask(ctx, &r, "QUORD.RECOVER", number, "DRYRUN"); err != nil {
		return err
	}
	var ring admin.Ring
	if err := c.Ask(ctx, &ring, "QUORD.RING"); err != nil {
		return err
	}
	for _, n := range ring.Nodes {
		if n.ID == r.Node || n.State != "up" {
			continue
		}
		other, ok, err := t.at(n.Addr).copyOf(ctx, number)
		if err != nil && !force {
			return fmt.Errorf("node %s is up and may have a longer log of tablet %d, but does not answer: %w. "+
				"Try again; --force goes on without its answer", short(n.ID), number, err)
		}
		if ok && longer(other, r) {
			return fmt.Errorf("node %s has a longer log of tablet %d (entry %d of term %d, this one %d of term %d): use `quord recover --tablet %d --addr %s`",
				short(n.ID), number, other.Index, other.Term, r.Index, r.Term, number, n.Addr)
		}
	}
	if yes {
		if err := c.Ask(ctx, &r, "QUORD.RECOVER", number); err != nil {
			return err
		}
	} else {
		r.Answer = "would do: " + r.Answer
	}
	if t.asJSON {
		return printJSON(a.out, r)
	}
	fmt.Fprintln(a.out, r.Answer)
	fmt.Fprintln(a.out, halfTransactions)
	if !yes {
		fmt.Fprintln(a.out, "Nothing was changed. If those nodes are lost for good, run this again with --yes.")
	}
	return nil
}

// at returns a copy of the target with another address.
func (t *target) at(addr string) *target {
	o := *t
	o.addr = addr
	return &o
}

// copyOf returns the position of a node's replica of a tablet. ok is false if the node has none. If the node does not
// answer, copyOf returns an error, because its log may be the longest.
func (t *target) copyOf(ctx context.Context, number int) (r admin.Restart, ok bool, err error) {
	c := t.dial(client.DialTimeout)
	defer c.Close()
	err = c.Ask(ctx, &r, "QUORD.RECOVER", number, "DRYRUN")
	if errors.Is(err, client.ErrRefused) {
		return r, false, nil
	}
	return r, err == nil, err
}

func longer(a, b admin.Restart) bool {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index)) > 0
}

// checkSource returns a usage error unless exactly one of --dir and --tablet is given.
func checkSource(dirs []string, tablet bool) error {
	switch {
	case len(dirs) == 0 && !tablet:
		return usagef("--dir or --tablet is missing: want the data directory of each stopped node that is left, or one tablet of a running cluster")
	case len(dirs) > 0 && tablet:
		return usagef("--dir %s and --tablet: want one of them: --dir is for stopped nodes, --tablet for running ones", strings.Join(dirs, " "))
	}
	return nil
}

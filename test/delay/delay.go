// Package delay measures how long one client can delay others. On three nodes on this machine, one client writes and
// reads small values, while several clients send the most expensive allowed command of each kind.
//
// It owns the processes that it starts and their directories, and writes a table in Markdown.
package delay

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	scale := flags.Int("scale", 1, "divides the numbers of keys and of attackers")
	only := flags.String("only", "", "measure only attacks with this text in their name")
	enough := flags.Int("commands", 200, "how many times the victim writes and reads beside each attack")
	return func(ctx context.Context, out io.Writer) error { return measure(ctx, out, *scale, *enough, *only) }
}

func measure(ctx context.Context, out io.Writer, scale, enough int, only string) (err error) {
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: 64})
	if err != nil {
		return err
	}
	defer func() { c.Stop(); err = errors.Join(err, c.Remove()) }()
	fmt.Fprintf(out, "Three nodes with 64 tablets, `-scale %d`. Another client writes and reads %d times beside each attack.\n\n", scale, enough)
	fmt.Fprintf(out, "| attack | clients | done | refused | CPU for each, all nodes | others wait: median | 99 %% | longest | others refused |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	nothing := attack{name: "nothing", clients: 1, send: do("PING")}
	for _, a := range append([]attack{nothing}, attacks(scale)...) {
		if !strings.Contains(a.name, only) {
			continue
		}
		r, err := measureVictim(ctx, c, a, enough)
		if err != nil {
			return err
		}
		ms := func(d time.Duration) string { return fmt.Sprintf("%.0f ms", float64(d.Microseconds())/1000) }
		fmt.Fprintf(out, "| %s | %d | %d | %d | %s | %s | %s | %s | %d |\n", a.name, a.clients, r.attacks, r.refused,
			ms(r.cpu/time.Duration(max(1, r.attacks))), ms(percentile(r.times, 0.5)), ms(percentile(r.times, 0.99)), ms(r.times[len(r.times)-1]), r.failed)
	}
	return nil
}

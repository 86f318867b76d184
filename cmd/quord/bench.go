package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/request"
)

func (a *app) bench() *cobra.Command {
	var c bench.Config
	var addrs []string
	var mix, command, size, dist string
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Generate load on nodes, or on any Redis server, and measure it",
		Long: "Generate load on nodes, or on any Redis server, and measure it. Connections are spread over --addrs.\n" +
			"With --rate, latency counts from the time when an operation was due. The keys are key:000000000000 and up, and\n" +
			"their values are overwritten. If a connection breaks, it reconnects to the next address.",
		Example: "  quord bench --duration 10s --mix 9:1 --pipeline 16\n  quord bench --duration 1m --rate 500 --command 'INCR n:__rand_int__'",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, 0, "the keys' database, a `number`")
	f := cmd.Flags()
	f.SortFlags = false
	f.StringSliceVar(&addrs, "addrs", nil, "several servers, `host:port,...` (default the one of --addr)")
	f.IntVar(&c.Clients, "clients", 50, "connections")
	f.IntVar(&c.Pipeline, "pipeline", 1, "operations that a connection sends in one batch")
	f.BoolVar(&c.Transactions, "transactions", false, "send each batch as a transaction, between MULTI and EXEC")
	f.Int64Var(&c.Requests, "requests", 0, "total number of operations (default 100000, or unlimited with --duration)")
	f.DurationVar(&c.Duration, "duration", 0, "length of the load")
	f.StringVar(&mix, "mix", "1:1", "gets to sets, such as 9:1, 1:0 or 0:1")
	f.StringVar(&command, "command", "", "a `command` instead of gets and sets; __rand_int__ is a random number below --keys, __data__ a value")
	f.StringVar(&c.Level, "level", "", "`level` of the reads of a Quord node: "+request.LevelSyntax)
	f.StringVar(&size, "size", "100", "bytes of a value, or a range such as 100-4KiB")
	f.Uint64Var(&c.Keys, "keys", 100_000, "different keys")
	f.StringVar(&dist, "distribution", "uniform", "uniform, or zipf: few keys often")
	f.Float64Var(&c.Rate, "rate", 0, "operations due per second over all connections (0: as fast as they are answered)")
	f.BoolVar(&c.Prefill, "prefill", true, "store every key first when the mix has gets")
	f.DurationVar(&c.Timeout, "timeout", 10*time.Second, "how long to wait for an answer")
	config.AcceptDays(f)
	f.IntSliceVar(&c.PIDs, "pids", nil, "server processes on this machine; report their CPU time per operation, `pid,...`")
	f.Uint64Var(&c.Seed, "seed", 1, "equal seeds generate the same operations")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if err := checkLevel(c.Level); err != nil {
			return err
		}
		if c.Addrs, err = benchAddrs(t, strings.Join(addrs, ",")); err != nil {
			return err
		}
		c.User, c.Password, c.Database = t.url.User, t.password, t.database
		c.Dial = t.connect
		c.Distribution = bench.Distribution(dist)
		for _, zero := range []string{"clients", "pipeline", "keys", "timeout", "requests", "duration", "seed"} {
			// In package bench, zero means the default. On the command line it is an error.
			if f := cmd.Flags().Lookup(zero); f.Changed && (f.Value.String() == "0" || f.Value.String() == "0s") {
				return usagef("--%s 0: want more than 0", zero)
			}
		}
		c.Gets, c.Sets, err = parseMix(mix)
		if err != nil {
			return err
		}
		c.MinSize, c.MaxSize, err = parseSizes(size)
		if err != nil {
			return err
		}
		c.Command = strings.Fields(command)
		c.Prefill = c.Prefill && c.Gets > 0 && len(c.Command) == 0
		if err := c.Validate(); err != nil {
			return usageError{err}
		}
		avoidRedirections(cmd.Context(), t, c.Addrs)
		p := newProgress(a.err)
		c.Progress = func(now bench.Progress) { p.show(benchProgress(now, c.Duration)) }
		rep, err := bench.Run(cmd.Context(), c)
		p.show("")
		return a.printBench(cmd, t, rep, err)
	}
	return cmd
}

// benchAddrs returns the addresses in the value of --addrs, or else that of --addr.
func benchAddrs(t *target, list string) (addrs []string, err error) {
	if strings.HasPrefix(t.addr, "/") {
		return nil, usagef("--addr: bench connects by TCP")
	}
	if list == "" {
		return []string{t.addr}, nil
	}
	if strings.Contains(list, "/") {
		return nil, usagef("--addrs: want host:port with commas between them, and the password in --password")
	}
	for text := range strings.SplitSeq(list, ",") {
		l, _, err := client.ParseAddress(text)
		if err != nil {
			return nil, usagef("--addrs: %w", err)
		}
		addrs = append(addrs, l.Addr)
	}
	return addrs, nil
}

// avoidRedirections replaces each address by that of the server behind it, such as a node's --cluster-addr by its --addr.
// The load itself reports servers that do not answer.
func avoidRedirections(ctx context.Context, t *target, addrs []string) {
	for i, addr := range addrs {
		data := t.at(addr).data()
		if masters, err := data.Masters(ctx); err == nil && len(masters) == 1 {
			addrs[i] = masters[0].Addr
		}
		data.Close()
	}
}

func (a *app) printBench(cmd *cobra.Command, t *target, rep bench.Report, runErr error) error {
	var op *net.OpError
	switch {
	case runErr != nil && cmd.Context().Err() != nil:
		runErr = errors.New("interrupted: the results are incomplete")
	case errors.As(runErr, &op) && op.Op == "dial" && errors.Is(op, syscall.ECONNREFUSED):
		runErr = fmt.Errorf("cannot reach %s: connection refused; is a node running there? `quord serve` starts one", op.Addr)
	}
	if runErr != nil && len(rep.Addrs) == 0 {
		return runErr
	}
	var err error
	if t.asJSON {
		err = printJSON(a.out, rep)
	} else {
		err = rep.Write(a.out)
	}
	return errors.Join(runErr, err)
}

func benchProgress(p bench.Progress, duration time.Duration) string {
	line := fmt.Sprintf("%s: %d operations, %.0f/s", p.Phase, p.Done, p.PerSecond)
	switch {
	case p.Total > 0 && p.PerSecond > 0:
		return line + fmt.Sprintf(", %s left", (time.Duration(float64(p.Total-p.Done)/p.PerSecond)*time.Second).Round(time.Second))
	case p.Phase == "load" && duration > 0:
		return line + fmt.Sprintf(", %s left", max(duration-p.Elapsed, 0).Round(time.Second))
	}
	return line
}

func parseMix(text string) (gets, sets int, err error) {
	g, s, ok := strings.Cut(text, ":")
	gets, err1 := strconv.Atoi(g)
	sets, err2 := strconv.Atoi(s)
	if !ok || errors.Join(err1, err2) != nil || gets < 0 || sets < 0 || gets+sets == 0 {
		return 0, 0, usagef("--mix %q: want gets:sets, such as 9:1, 1:0 or 0:1", text)
	}
	return gets, sets, nil
}

func parseSizes(text string) (lo, hi int, err error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	l, err1 := config.ParseSize(from)
	h, err2 := config.ParseSize(to)
	if errors.Join(err1, err2) != nil || h < 1 || h < l || h > maxInput {
		return 0, 0, usagef("--size %q: want a size from 1 byte to %s such as 100 or 4KiB, or a range such as 100-4KiB", text, maxInput)
	}
	return int(l), int(h), nil
}

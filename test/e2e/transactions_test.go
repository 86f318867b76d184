package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

const (
	accounts     = 8 // keys in several slots
	accountTotal = 100 * accounts
	transferTime = 12 * time.Second
)

// transfers is the result of a program that moves money between accounts.
type transfers struct {
	Transfers, Conflicts, Reads, Failures int
	Wrong                                 []string // sums that differ from the total, and unexpected errors
}

// Programs in several languages move money between accounts, in transactions with and without watched keys, while the
// leader is killed. No reader ever sees money appear or disappear, and none is lost in the end.
func TestTransactionsKeepSums(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, 3*time.Minute, "moving money")
	for i := range accounts {
		must(t, client(t, c.Nodes[0]).Set(ctx, account(i), accountTotal/accounts, 0).Err())
	}
	addrs := c.Addresses()
	installPrograms(ctx, t)
	var wg sync.WaitGroup
	results := map[string]*transfers{"go-redis": {}, "redis-py": {}, "ioredis": {}}
	wg.Go(func() { results["go-redis"].run(ctx, c) })
	wg.Go(func() { results["redis-py"].program(ctx, t, "/usr/bin/python3", "transfers.py", addrs) })
	wg.Go(func() { results["ioredis"].program(ctx, t, "node", "transfers.js", addrs) })

	must(t, workload.Sleep(ctx, transferTime/4))
	leader := leaderOf(ctx, t, c, account(0))
	must(t, leader.Kill())
	must(t, workload.Sleep(ctx, transferTime/4))
	must(t, leader.Start())
	wg.Wait()

	conflicts := 0
	for name, r := range results {
		t.Logf("%s: %+v", name, *r)
		conflicts += r.Conflicts
		if len(r.Wrong) > 0 || r.Transfers < 50 || r.Reads < 20 {
			t.Errorf("%s: %+v", name, *r)
		}
	}
	if conflicts == 0 {
		t.Error("no program has met a changed key, so the test says nothing about WATCH")
	}
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	for _, n := range c.Nodes {
		if sum, err := addUp(ctx, client(t, n)); err != nil || sum != accountTotal {
			t.Errorf("at %s the accounts hold %d, %v; want %d", n.Name, sum, err, accountTotal)
		}
	}
}

func account(i int) string { return "account:" + strconv.Itoa(i) }

// addUp returns the sum of all accounts at one moment.
func addUp(ctx context.Context, client *redis.Client) (sum int, err error) {
	amounts := make([]*redis.StringCmd, accounts)
	_, err = client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		for i := range amounts {
			amounts[i] = p.Get(ctx, account(i))
		}
		return nil
	})
	for _, a := range amounts {
		n, _ := a.Int() // an error is the error of the transaction, too
		sum += n
	}
	return sum, err
}

// run moves money with go-redis.
func (r *transfers) run(ctx context.Context, c *cluster.Cluster) {
	clients := make([]*redis.Client, len(c.Nodes))
	for i, n := range c.Nodes {
		clients[i] = workload.NewClient(n.Addr, 1)
		defer clients[i].Close()
	}
	for end := time.Now().Add(transferTime); time.Now().Before(end); {
		client := clients[seed.Rand.IntN(len(clients))]
		source := seed.Rand.IntN(accounts)
		target := (source + 1 + seed.Rand.IntN(accounts-1)) % accounts
		var err error
		switch seed.Rand.IntN(3) {
		case 0:
			_, err = client.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.DecrBy(ctx, account(source), 1)
				p.IncrBy(ctx, account(target), 1)
				return nil
			})
			r.Transfers += b2i(err == nil)
		case 1:
			err = client.Watch(ctx, watching(ctx, account(source), account(target)), account(source), account(target))
			r.Transfers += b2i(err == nil)
			if errors.Is(err, redis.TxFailedErr) {
				r.Conflicts++
				err = nil
			}
		default:
			var sum int
			if sum, err = addUp(ctx, client); err == nil && sum != accountTotal {
				r.Wrong = append(r.Wrong, fmt.Sprintf("the accounts add up to %d", sum))
			}
			r.Reads += b2i(err == nil)
		}
		switch workload.OutcomeOf(err) {
		case workload.Done:
		case workload.Unexpected:
			r.Wrong = append(r.Wrong, err.Error())
		default:
			r.Failures++
		}
	}
}

// watching returns a function for redis.Client.Watch that moves money after it has read both accounts.
func watching(ctx context.Context, source, target string) func(*redis.Tx) error {
	return func(tx *redis.Tx) error {
		a, err := tx.Get(ctx, source).Int()
		if err != nil {
			return err
		}
		b, err := tx.Get(ctx, target).Int()
		if err != nil {
			return err
		}
		_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Set(ctx, source, a-2, 0)
			p.Set(ctx, target, b+2, 0)
			return nil
		})
		return err
	}
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// program runs a program of the directory programs, which moves money as well.
func (r *transfers) program(ctx context.Context, t *testing.T, interpreter, script string, addrs []string) {
	cmd := exec.CommandContext(ctx, interpreter, script, strings.Join(addrs, ","),
		fmt.Sprint(transferTime.Seconds()), strconv.Itoa(accounts), strconv.Itoa(accountTotal))
	cmd.Dir = "programs"
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, r)
	}
	if err != nil {
		t.Errorf("%s: %v\n%s%s", script, err, out, said.String())
	}
}

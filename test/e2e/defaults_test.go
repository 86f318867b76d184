package e2e

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// The clients of these tests have their default settings: go-redis waits 5 s, and repeats a command three times.

// library runs a job of programs/defaults.py with one client library, and returns its output or its error.
type library func(ctx context.Context, addr string, args ...string) string

var libraries = map[string]library{
	"go-redis": goRedis, "redis-py": program("/usr/bin/python3", "programs/defaults.py"), "ioredis": program("node", "programs/defaults.js"),
}

func program(interpreter, file string) library {
	return func(ctx context.Context, addr string, args ...string) string {
		out, err := exec.CommandContext(ctx, interpreter, append([]string{file, addr}, args...)...).CombinedOutput()
		if err != nil {
			return fmt.Sprintf("%v: %s", err, out)
		}
		return strings.TrimSpace(string(out))
	}
}

func goRedis(ctx context.Context, addr string, args ...string) string {
	c := redis.NewClient(&redis.Options{Addr: addr})
	defer c.Close()
	pipe := c.Pipeline()
	switch args[0] {
	case "pipeline":
		for _, command := range args[1:] {
			var words []any
			for word := range strings.FieldsSeq(command) {
				words = append(words, word)
			}
			pipe.Do(ctx, words...)
		}
		cmds, _ := pipe.Exec(ctx) // each command has its error
		var replies []string
		for _, cmd := range cmds {
			reply := fmt.Sprint(cmd.(*redis.Cmd).Val())
			if cmd.Err() != nil {
				reply = strings.Fields(cmd.Err().Error())[0]
			}
			replies = append(replies, reply)
		}
		return strings.Join(replies, " ")
	case "gets":
		count, _ := strconv.Atoi(args[1])
		for range count {
			pipe.Get(ctx, args[2])
		}
		cmds, err := pipe.Exec(ctx)
		if err != nil {
			return err.Error()
		}
		sum := 0
		for _, cmd := range cmds {
			sum += len(cmd.(*redis.StringCmd).Val())
		}
		return strconv.Itoa(sum)
	}
	popped, err := c.BLPop(ctx, 0, args[1]).Result()
	var reply redis.Error
	switch {
	case errors.As(err, &reply):
		return reply.Error()
	case err != nil:
		return "closed"
	}
	return popped[1]
}

// The node answers before go-redis gives up and sends the command again.
func TestSlowWriteIsNotRepeated(t *testing.T) {
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, 2*time.Minute, "writing without followers")
	leader := leaderOf(ctx, t, c, "n")
	conn := redis.NewClient(&redis.Options{Addr: leader.Addr})
	defer conn.Close()
	must(t, conn.Set(ctx, "n", 0, 0).Err())
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *cluster.Node) bool { return n == leader })
	for _, n := range followers {
		must(t, n.Pause())
	}
	var reply redis.Error
	if err := conn.Incr(ctx, "n").Err(); !errors.As(err, &reply) {
		t.Errorf("INCR without a majority ends with %v, want an error reply of the node", err)
	}
	for _, n := range followers {
		must(t, n.Resume())
	}
	awaitWrites(t, leader, "after the pause")
	if n, err := conn.Get(ctx, "n").Int(); err != nil || n > 1 {
		t.Errorf("one INCR has made the counter %d: %v", n, err)
	}
}

// A tablet is down. No client applies the other writes of a pipeline twice, or a later element of a list without the first.
func TestPipelinesWithATabletDown(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 2, Replicas: 1, Tablets: 8})
	ctx := within(t, 2*time.Minute, "sending pipelines")
	stays, dies := c.Nodes[0], c.Nodes[1]
	tags := map[*cluster.Node]string{}
	for i := 0; len(tags) < 2; i++ {
		tag := fmt.Sprintf("{%d}", i)
		tags[leaderOf(ctx, t, c, tag)] = tag
	}
	up, down := tags[stays], tags[dies]
	must(t, client(t, stays).Do(ctx, "QUORD.SETTING", "pipelines", "parallel").Err()) // otherwise no write follows a failed one
	must(t, dies.Kill())
	until(ctx, t, func() bool { // a write that the node may have sent is uncertain by itself
		s, err := c.Status(ctx, stays)
		return err == nil && s.Nodes.Up == 1
	}, func() string { return "the dead node counts as up" })

	var mixed, lists sync.WaitGroup
	for name, run := range libraries {
		for _, between := range []int{0, 1000} { // the node reads a long pipeline in several parts
			mixed.Go(func() {
				counter := fmt.Sprint(up, name, between)
				commands := slices.Concat([]string{"pipeline", "INCR " + down}, slices.Repeat([]string{"EXISTS " + down}, between), []string{"INCR " + counter})
				if got, want := run(ctx, stays.Addr, commands...), strings.Repeat("UNCERTAIN ", 1+between)+"1"; got != want {
					t.Errorf("%s: %d commands answer %.60s ... %s", name, 2+between, got, got[max(0, len(got)-60):])
				}
			})
		}
		lists.Go(func() {
			list, long := "RPUSH "+down+name, strings.Repeat("2", 20_000)
			t.Logf("%s: %s", name, run(ctx, stays.Addr, "pipeline", list+" 1", "LLEN "+down+name, list+" "+long, list+" 3"))
		})
	}
	mixed.Wait()
	must(t, dies.Start()) // while go-redis repeats its pipeline
	lists.Wait()
	awaitWrites(t, stays, "after the restart")
	for name := range libraries {
		list, err := client(t, stays).LRange(ctx, down+name, 0, -1).Result()
		must(t, err)
		order := ""
		for _, element := range list {
			order += element[:1]
		}
		if !strings.HasPrefix("123", order) {
			t.Errorf("%s: the list has the elements %s", name, order)
		}
	}
}

// redis-py and go-redis write a whole pipeline before they read a reply.
func TestLongPipelines(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
	ctx := within(t, 2*time.Minute, "reading long pipelines")
	name := strings.Repeat("k", 100) // so that the commands do not fit into the sockets
	must(t, client(t, c.Nodes[0]).Set(ctx, name, strings.Repeat("v", 1000), 0).Err())
	for library, run := range libraries {
		if got := run(ctx, c.Nodes[0].Addr, "gets", "100000", name); got != "100000000" {
			t.Errorf("%s gets %s, want 100,000 values of 1,000 bytes", library, got)
		}
	}
}

// A node that stops closes the connections of waiting clients without an error. ioredis then waits again by itself.
func TestWaitingClientsSurviveARestart(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
	ctx := within(t, 2*time.Minute, "restarting under waiting clients")
	n := c.Nodes[0]
	var waiting sync.WaitGroup
	defer waiting.Wait()
	for name, run := range libraries {
		waiting.Go(func() {
			if got := run(ctx, n.Addr, "pop", name); got != "job" && (got != "closed" || name == "ioredis") {
				t.Errorf("%s gets %s from BLPOP", name, got)
			}
		})
	}
	conn := workload.NewClient(n.Addr, 1)
	defer conn.Close()
	until(ctx, t, func() bool { return strings.Contains(conn.Info(ctx, "clients").Val(), "\nblocked_clients:3") },
		func() string { return "the clients do not wait" })
	must(t, n.Terminate(ctx))
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	for name := range libraries {
		must(t, client(t, n).RPush(ctx, name, "job").Err())
	}
}

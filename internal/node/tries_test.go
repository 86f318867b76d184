package node

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// A pop that waits shares the entry of its pipeline while it finds data. Otherwise all later commands wait for it, as in Redis.
func TestPopsAmongWrites(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t)}
	ms[0].start("--init", "--tablets", "2", "--request-timeout", eventTimeout.String())
	ms[1].start("--join="+ms[0].peer, "--request-timeout", eventTimeout.String())
	ms[0].healthy(2)
	for i, m := range ms { // one of them leads the tablet
		c, other := dialConsole(t, m.addr), dialConsole(t, ms[1-i].addr)
		shareEntries := func() {
			eventually(t, "one entry for the pipeline", func() error {
				before := logEntries(t, ms)
				c.pipeline("SET {a}x 1", "RPUSH {a}q job", "BLPOP {a}q 0", "SET {a}y 1")
				if n := logEntries(t, ms) - before; n != 1 {
					return fmt.Errorf("it has taken %d", n)
				}
				return nil
			})
		}
		blocked := func(n int) {
			eventually(t, "the clients wait", func() error {
				return lacks(string(dialConsole(t, m.addr).do("INFO clients").Text), fmt.Sprint("blocked_clients:", n))
			})
		}

		shareEntries()
		waiter := &client{t, c.conn, nil}
		waiter.send("RPUSH {a}q one\r\nBLPOP {a}q 0\r\nBLPOP {a}q 0\r\nINCR {a}n\r\nSELECT 1\r\n")
		blocked(1)
		other.story("GET {a}n => (nil)\nRPUSH {a}q two => 1")
		c.expect("1", "[{a}q one]", "[{a}q two]", "1", "OK")
		c.story("SELECT 0 => OK\nFLUSHALL => OK")

		shareEntries() // a client that has waited longer comes first, and a skipped reply stays skipped
		(&client{t, other.conn, nil}).send("BLPOP {a}q 0\r\n")
		eventually(t, "the other client waits", func() error {
			return lacks(string(dialConsole(t, ms[1-i].addr).do("INFO clients").Text), "blocked_clients:1")
		})
		waiter.send("CLIENT REPLY SKIP\r\n")
		dialConsole(t, m.addr).story("SET {a}pause 1 => OK")
		waiter.send("RPUSH {a}q same same\r\nBLPOP {a}q 0\r\nPING\r\n")
		c.expect("[{a}q same]", "PONG")
		other.expect("[{a}q same]")

		shareEntries()
		compareWithLists(t, c, rand.New(rand.NewPCG(1, uint64(i))))
		c.story("SELECT 0 => OK\nFLUSHALL => OK")

		shareEntries() // the commands before an error of the protocol are executed
		waiter.send("BLPOP {a}q 0.001\r\nRPUSH {a}q last\r\n*x\r\n")
		c.expect("(nil)", "1", "ERR Protocol error: invalid multibulk length")
		other.story("FLUSHALL => OK")
	}
}

// logEntries returns the number of entries in the logs of all tablets.
func logEntries(t *testing.T, ms []*machine) (sum int) {
	for _, m := range ms {
		_, rest, _ := strings.Cut(scrape(m.node.consoleConfig()), "\nquord_log_entries_total ")
		var n int
		if _, err := fmt.Sscan(rest, &n); err != nil {
			t.Fatal(err)
		}
		sum += n
	}
	return sum
}

// compareWithLists sends drawn pipelines, and checks each reply.
func compareWithLists(t *testing.T, c *console, r *rand.Rand) {
	lists, database, pushed := map[string][]int{}, 0, 0
	for range 20 {
		var lines, wanted []string
		for range 20 {
			key := []string{"{a}q", "{a}q", "{a}q", "{a}q", "{a}r", "{b}q"}[r.IntN(6)]
			stored := fmt.Sprint(database, key)
			list, line, want := lists[stored], "BLPOP "+key+" 0.001", "(nil)"
			switch n := r.IntN(20); {
			case n == 0:
				database = 1 - database
				line, want = fmt.Sprint("SELECT ", database), "OK"
			case n == 1:
				line, want = "LLEN "+key, fmt.Sprint(len(list))
			case n < 11:
				pushed++
				lists[stored] = append(list, pushed)
				line, want = fmt.Sprint("RPUSH ", key, " ", pushed), fmt.Sprint(len(list)+1)
			case len(list) > 0:
				lists[stored] = list[1:]
				line, want = "BLPOP "+key+" 0", fmt.Sprintf("[%s %d]", key, list[0])
			}
			lines, wanted = append(lines, line), append(wanted, want)
		}
		(&client{t, c.conn, nil}).send(strings.Join(lines, "\r\n") + "\r\n")
		c.expect(wanted...)
	}
}

// expect reads the next replies.
func (c *console) expect(wanted ...string) {
	c.t.Helper()
	if err := c.conn.SetDeadline(time.Now().Add(eventTimeout)); err != nil {
		c.t.Fatal(err)
	}
	for i, want := range wanted {
		if got, err := c.replies.Read(); err != nil || shown(got.String()) != want {
			c.t.Fatalf("reply %d is %s, %v; want %q", i, got, err, wanted)
		}
	}
}

package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/front/report"
)

// The slow log names the command that has worked, wherever it stood among those of its client, and whichever node has evaluated it.
func TestTheSlowLogKnowsTheWork(t *testing.T) {
	t.Parallel()
	first, second := newMachine(t), newMachine(t)
	first.start("--init", "--tablets", "4", "--replicas", "1")
	second.start("--join", first.peer)
	first.healthy(2)
	const loop = "for--[[]]i=1,200000--[[]]do--[[]]end" // comments, because a space ends an argument
	c := first.client()
	c.must("+OK", "CONFIG", "SET", "slowlog-log-slower-than", "0")
	c.must("+OK", "ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-flushall")
	members := []string{"SADD", "{a}set"}
	for i := range 10_000 {
		members = append(members, fmt.Sprint("m", i))
	}
	c.must(":10000", members...)
	for _, m := range []*machine{first, second} {
		s, c := m.node.server.Load(), dialConsole(t, m.addr)
		eventually(t, "the user and the setting", func() error {
			if got := c.do("AUTH app any").String(); got != `"OK"` {
				return errors.New(got)
			}
			return nil
		})
		for pipeline, want := range map[string]string{
			"SET {a}k v": "",
			"SET {a}k v|EVAL " + loop + " 1 {a}k|INCR {a}n":    "EVAL",
			"EXISTS {a}k|EVAL_RO " + loop + " 1 {a}k":          "EVAL_RO",
			"EVAL " + loop + " 2 {a}k {b}k":                    "EVAL",
			"MULTI|SET {a}k v|EVAL " + loop + " 1 {a}k|EXEC":   "EVAL",
			"MULTI|SET {a}k v|SINTERCARD 2 {a}set {a}set|EXEC": "SINTERCARD",
			"MULTI|SET {b}k v|SUNIONSTORE {a}copy {a}set|EXEC": "SUNIONSTORE",
			"SET {b}k v|SUNIONSTORE {a}copy {a}set|SET {c}k v": "SUNIONSTORE",
		} {
			c.do("SLOWLOG RESET")
			c.pipeline(strings.Split(pipeline, "|")...)
			log, err := s.Reports().Slowlog(t.Context(), s.Visit(nil).Viewer(), report.SlowlogOptions{Count: 100})
			var worked []string
			for _, e := range log.Commands {
				if e.WorkMicros > 0 && e.Node == m.node.self.String() {
					worked = append(worked, e.Args[0])
				}
			}
			if err != nil || !slices.Equal(worked, strings.Fields(want)) {
				t.Errorf("%s: the log has work for %q, want %q: %v", pipeline, worked, want, err)
			}
		}
	}
}

package archive

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/history"
)

var causes = map[string]history.Cause{"(expired)": history.Expired, "(evicted)": history.Evicted}

// A follower goes on through the raise of the format, and then keeps the causes. They are encrypted, and no entry has them, so an
// earlier version reads the files.
func TestAnArchiveKeepsTheCauses(t *testing.T) {
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	c := inCluster(t, func(c *fakeCluster) {
		c.format = 6
		defer c.follow(FollowOptions{To: backup.Recipients{key.Recipient()}})()
		c.write(0, "DEL early (expired)")
		time.Sleep(10 * time.Second)
		c.locked(func() { c.format = 7 })
		time.Sleep(causesEvery)
		for range 2 {
			c.write(0, "SET a 1", "DEL a (expired)", "DEL b (evicted)", "DEL c", "|", "DEL d (expired)")
			c.write(1, "DEL e")
			c.write(1, "SET f 1", "DEL f (evicted)")
		}
	})
	a := c.archive()
	a.keys = backup.Identities{key}
	var got []string
	_, err = a.Changes(t.Context(), Query{Commands: []string{"del"}, Limit: 100}, quiet, func(c *Change) error {
		got = append(got, fmt.Sprintf("%s:%v", c.Args[1], c.Cause))
		return nil
	})
	if want := "early:" + strings.Repeat(" a:expired b:evicted c: d:expired e: f:evicted", 2); err != nil || strings.Join(got, " ") != want {
		t.Errorf("the changes are %v, %v", got, err)
	}
	if c.refused != 1 {
		t.Errorf("the follower was refused %d times", c.refused)
	}
	for l, err := range a.loadAll(t.Context(), c.files(), allEntries) {
		if must(t, err); l.Format != 1 || len(l.Causes) > 0 && !bytes.HasPrefix(l.Causes, []byte("age-encryption")) {
			t.Errorf("%s has the format %d, and the causes %q", l.Name, l.Format, l.Causes)
		}
	}
}

func FuzzSetCauses(f *testing.F) {
	f.Add([]byte{1, 1, 0, 2, 1, 1})
	f.Fuzz(func(t *testing.T, encoded []byte) {
		empty := func() (c content) {
			for _, n := range []int{2, 0, 3} {
				c.transactions = append(c.transactions, history.Transaction{Commands: make([]history.Command, n)})
			}
			return c
		}
		c, again := empty(), empty()
		if c.setCauses(encoded) != nil {
			return
		}
		var list causeList
		for _, tx := range c.transactions {
			for _, command := range tx.Commands {
				list.add(command.Cause)
			}
		}
		if err := again.setCauses(list.encoded); err != nil || fmt.Sprintf("%#v", again) != fmt.Sprintf("%#v", c) {
			t.Errorf("%v became %v, %v", c, again, err)
		}
	})
}

package backup

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/resp"
)

// answerOnKeys answers the commands of a restore on the keys of database 0.
func (c *fakeTarget) answerOnKeys(s *session, words []string) string {
	_, found := c.keys[words[1]]
	switch words[0] {
	case "SCAN":
		var names []byte
		n := 0
		for name := range c.keys {
			if s.database == "0" {
				names, n = resp.AppendBulk(names, name), n+1
			}
		}
		return fmt.Sprintf("*2\r\n$1\r\n0\r\n*%d\r\n%s", n, names)
	case "QUORD.STORE":
		if words[1] == c.refused {
			return "-OOM no room\r\n"
		}
		if found && words[3] == "NX" {
			return ":-1\r\n"
		}
		c.keys[words[1]] = true
		return ":1\r\n"
	case "RENAME", "RENAMENX":
		if _, taken := c.keys[words[2]]; taken && words[0] == "RENAMENX" {
			return ":0\r\n"
		}
		c.keys[words[2]] = true
		delete(c.keys, words[1])
	case "DEL":
		delete(c.keys, words[1])
	}
	if found {
		return ":1\r\n"
	}
	return ":0\r\n"
}

// try restores the backup of the target, and returns the numbers of stored and kept keys, or the error.
func (c *fakeTarget) try(o RestoreOptions) string {
	b, err := Open(c.t.Context(), bucket.Dir(c.place), nil, io.Discard)
	must(c.t, err)
	o.Progress = quiet
	done, err := b.Restore(c.t.Context(), client.Login{Addr: c.addr}, o)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(done.Stored, " stored, ", done.Kept, " kept")
}

// A program's write stays whenever it comes, also between the last part of a large key and its renaming. No staging name is left.
func TestARestoreWithoutReplaceLeavesTheWritesOfPrograms(t *testing.T) {
	for _, only := range []selection.Keys{{MissingOnly: true}, {Database: new(0)}} {
		for before, key := range map[string]string{"QUORD.STORE small": "small", "EXISTS large": "large", "QUORD.STORE large": "large", "RENAME": "large"} {
			c := newTarget(t)
			c.locked(func() {
				c.format, c.place = format.MissingKeys.Since, t.TempDir()
				c.before[before] = func() { c.locked(func() { c.keys[key] = false }) }
			})
			must(t, writeFiles(newBackup(bucket.Dir(c.place), 0, ownCluster), nil,
				listPart("small", 0, true, "x"), listPart("large", 0, false, "x"), listPart("large", 1, true, "y")))
			got := c.try(RestoreOptions{Only: only})
			c.locked(func() {
				if want := map[string]bool{"small": key != "small", "large": key != "large"}; got != "1 stored, 1 kept" || !maps.Equal(c.keys, want) {
					t.Errorf("%+v, with a write before %s: %s, and the keys are %v", only, before, got, c.keys)
				}
			})
		}
	}
}

// An interrupted restore continues with other flags only if its result is then what these flags promise.
func TestARestoreContinuesWithOtherFlags(t *testing.T) {
	plain := RestoreOptions{Only: keysOf("a")}
	replace, missing, beside := plain, plain, plain
	replace.Replace, missing.Only.MissingOnly, beside.Only.IntoPrefix = true, true, "old:"
	for i, story := range []struct {
		first, then RestoreOptions
		want        string
		unfinished  bool
	}{
		{plain, plain, "1 stored, 1 kept", false},
		{missing, plain, "1 stored, 1 kept", false},
		{plain, replace, "2 stored, 0 kept", false},
		{replace, missing, "1 stored, 1 kept", false},
		{replace, plain, "its unfinished restore is another one", true},
		{plain, beside, "2 stored, 0 kept", true},
	} {
		c := newTarget(t)
		c.locked(func() { c.format, c.refused, c.keys["b1"] = format.MissingKeys.Since, "a2", false })
		if got := c.try(story.first); !strings.Contains(got, "OOM") {
			t.Fatalf("story %d begins with: %s", i, got)
		}
		c.locked(func() { c.refused = "" })
		got := c.try(story.then)
		c.locked(func() {
			if !strings.Contains(got, story.want) || (c.unfinished != nil) != story.unfinished || c.unfinished.IsLoading() {
				t.Errorf("story %d ends with: %s; the cluster has recorded %+v", i, got, c.unfinished)
			}
		})
	}
	if got := newTarget(t).try(missing); !strings.Contains(got, "--missing-only needs") {
		t.Errorf("in an older format: %s", got)
	}
}

// Programs delete keys while a restore runs. Only near a limit can that be an eviction, for which the restore fails.
func TestADeletedKeyIsNoEviction(t *testing.T) {
	short.Skip(t, short.RealTime)
	for bytes, want := range map[int64]string{4000: "2 stored", 9000: "has evicted 1 of the restored keys"} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := newTarget(t)
			c.locked(func() {
				c.maxMemory, c.bytes = "10000", bytes
				c.before["QUORD.STORE a2"] = func() { c.locked(func() { delete(c.keys, "a1") }) }
			})
			if got := c.try(RestoreOptions{Only: keysOf("a")}); !strings.Contains(got, want) {
				t.Errorf("with %d bytes of data: %s", bytes, got)
			}
		})
	}
}

// The size of the data lacks the tablets without a leader, so it does not prove that the restored keys had room.
func TestALeaderlessTabletHidesNoEviction(t *testing.T) {
	short.Skip(t, short.RealTime)
	cache := admin.Keyspace{Prefix: "a", DB: -1, Limit: &admin.Limit{MaxMemory: 10000, Policy: "allkeys-lru", Bytes: 9000, Counted: 100}}
	for name, limit := range map[string]func(*fakeTarget){
		"the cluster": func(c *fakeTarget) { c.maxMemory, c.bytes = "10000", 9000 },
		"a keyspace":  func(c *fakeTarget) { c.keyspaces = []admin.Keyspace{cache} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTarget(t)
			c.locked(func() {
				limit(c)
				c.before["QUORD.STORE a2"] = func() { c.locked(func() { delete(c.keys, "a1"); c.leaderless = 12 }) }
			})
			if got := c.try(RestoreOptions{Only: keysOf("a")}); !strings.Contains(got, "has evicted 1 of the restored keys") {
				t.Error(got)
			}
		})
	}
}

// While one team's keys are restored, the limits of the other teams hold.
func TestARestoreLoosensOnlyTheLimitsOfItsKeys(t *testing.T) {
	a, b, zero, one := slot.Keyspace{Prefix: "a"}, slot.Keyspace{Prefix: "b"}, slot.Keyspace{}, slot.Keyspace{Database: 1}
	for _, story := range []struct{ limited, loosened []slot.Keyspace }{
		{[]slot.Keyspace{zero, a, b, one}, []slot.Keyspace{a}},
		{[]slot.Keyspace{zero, b, one}, []slot.Keyspace{zero}},
		{[]slot.Keyspace{b, one}, nil},
	} {
		c := newTarget(t)
		var leeway admin.Leeway
		c.locked(func() {
			for _, k := range story.limited {
				listed := admin.Keyspace{Prefix: k.Prefix, DB: int(k.Database), Limit: &admin.Limit{MaxMemory: 100, Policy: "noeviction"}}
				if k.Prefix != "" {
					listed.DB = -1
				}
				c.keyspaces = append(c.keyspaces, listed)
			}
			c.refused = "a2" // so that the restore does not wait for the sizes of the keyspaces
			c.before["QUORD.STORE"] = func() { c.locked(func() { leeway = admin.Backups{Restore: c.unfinished}.Leeway() }) }
		})
		got := c.try(RestoreOptions{Only: keysOf("a")})
		c.locked(func() {
			loosened := slices.DeleteFunc(slices.Clone(story.limited), func(k slot.Keyspace) bool { return leeway.Of(k).Bytes == 0 })
			if !strings.Contains(got, "OOM") || !slices.Equal(loosened, story.loosened) {
				t.Errorf("of %v, the restore loosens %v, want %v: %s", story.limited, loosened, story.loosened, got)
			}
		})
	}
}

package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/parts"
)

// A restore of missing keys neither overwrites nor deletes a key that exists, and replicas of an older format all refuse it.
func TestStoringWithNXLeavesAKeyThatExists(t *testing.T) {
	store := func(expireAt int64, last bool) [][]byte {
		var b parts.Builder
		b.Begin(parts.List, 0, expireAt)
		b.Text([]byte("old"))
		part := b.End(last)
		return append(words("quord.store k 0 NX"), part[:2], part[2:])
	}
	whole := store(0, true)
	if got := run(&memview.View{Rules: format.MissingKeys.Since - 1}, whole); got[0] != '-' || command.Resolve(whole).Needs(whole) != format.MissingKeys.Since {
		t.Errorf("the format before answers %q", got)
	}
	v := &memview.View{Time: 1000}
	for i, step := range []struct {
		args [][]byte
		want string
	}{
		{store(0, false), "-ERR NX"},
		{store(1, true), ":0"},
		{words("set k new"), "+OK"},
		{whole, ":-1"},
		{store(1, true), ":-1"},
		{words("getdel k"), "$3\r\nnew"},
		{whole, ":1"},
		{words("lindex k 0"), "$3\r\nold"},
	} {
		if got := run(v, step.args); !strings.HasPrefix(got, step.want) {
			t.Errorf("step %d answers %q, want %q", i, got, step.want)
		}
	}
}

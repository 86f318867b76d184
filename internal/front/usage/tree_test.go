package usage

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
)

func describe(p admin.PrefixUsage) string {
	text := fmt.Sprintf("%s=%d", p.Prefix, p.Keys)
	var children []string
	for _, c := range p.Children {
		children = append(children, describe(c))
	}
	if len(children) > 0 {
		text += "(" + strings.Join(children, " ") + ")"
	}
	return text
}

// The tree names the prefixes of programs and the keys that matter, and not each user or session.
func TestTreeShowsWhatMatters(t *testing.T) {
	keys := func(weight float64) (list []key) {
		for i := range 200 {
			for name, size := range map[string]int64{
				"user:%d:name": 10, "user:%d:cart": 10, "bull:mail:%d": 300, "bull:sms:%d": 100, "celery-task-meta-%x-4f": 50, "%d": 1,
			} {
				list = append(list, key{fmt.Sprintf(name, i), size, weight})
			}
		}
		return append(list, key{"bull:mail:events", 90_000, 1}, key{"huge", 20_000, weight})
	}
	for _, c := range []struct {
		weight float64
		depth  int
		want   string
	}{
		{1, 3, "=1202(bull:=401(bull:mail:=201(bull:mail:events=1) bull:sms:=200) huge=1 celery-task-meta-=200 user:=400)"},
		{1, 1, "=1202(bull:=401 huge=1 celery-task-meta-=200 user:=400)"},
		{10, 3, "=12011(bull:=4001(bull:mail:=2001(bull:mail:events=1) bull:sms:=2000) celery-task-meta-=2000 user:=4000)"},
	} {
		if got := describe(tree(keys(c.weight), 0, "", c.depth)); got != c.want {
			t.Errorf("with the weight %v and %d levels:\n%s, want\n%s", c.weight, c.depth, got, c.want)
		}
	}
}

func TestTreeIsBounded(t *testing.T) {
	var keys []key
	for i := range 1000 {
		keys = append(keys, key{fmt.Sprint(i, ":a"), 10, 1}, key{fmt.Sprint(i, ":b"), 10, 1}, key{strings.Repeat(":", i%MaxPrefix), 10, 1})
	}
	if text := describe(tree(keys, 0, "", MaxDepth)); strings.Count(text, "=") > 2*maxChildren {
		t.Errorf("the tree has %d rows", strings.Count(text, "="))
	}
}

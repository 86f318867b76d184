package keycopy

import (
	"fmt"
	"testing"
)

// A member that should expire lives for ever in the copy, and a protected key can be evicted there. The user must learn of both.
func TestNoPropertyIsDroppedInSilence(t *testing.T) {
	eternal, denied := int64(-1), ReplyError("NOPERM no permissions")
	for _, c := range []struct {
		name    string
		answers script
		want    string
	}{
		{"an older server", script{}, "[a b] [c] [1]"},
		{"Redis 8.12", script{
			"BLESS GET s": {ReplyError("ERR no such key")}, "BLESS GET k": {[]any{"NO-EVICT"}},
			"SPEXPIRETIME s MEMBERS 1 m":   {[]any{int64(-2)}},
			"SPEXPIRETIME s MEMBERS 2 a b": {[]any{eternal, int64(-2)}},
			"SPEXPIRETIME s MEMBERS 1 c":   {[]any{int64(7)}},
		}, "k: its protection from eviction [a] s: the expiries of its members [c] [1]"},
		{"a user with few rights", script{"BLESS GET s": {denied}}, "hidden: its protection from eviction [a b] [c] [1]"},
	} {
		for command, answer := range map[string]any{
			"TYPE s": "set", "PEXPIRETIME s": eternal, "TYPE k": "string", "PEXPIRETIME k": eternal, "GET k": "1",
			"SSCAN s 0 COUNT 1000": []any{"5", []any{"a", "b"}}, "SSCAN s 5 COUNT 1000": []any{"0", []any{"c"}},
		} {
			c.answers[command] = []any{answer}
		}
		got := ""
		r := Reader{Ask: c.answers.ask, Properties: &Properties{
			Dropped: func(_ int, name string, p Property) { got += fmt.Sprintf(" %s: %s", name, p) },
			Hidden:  func(p Property, _ error) { got += " hidden: " + string(p) },
		}}
		err := r.readAll(t.Context(), []string{"s", "k"}, func(k *Key) error {
			got += fmt.Sprint(" ", k.Elements)
			return nil
		})
		if got != " "+c.want || err != nil {
			t.Errorf("%s:%s, %v; want %s", c.name, got, err, c.want)
		}
	}
}

// A key that is replaced between its elements and their expiries exists all the time, so the copy must have it.
func TestAReplacedKeyIsReadAgain(t *testing.T) {
	eternal, gone, wrong := []any{int64(-1)}, []any{int64(-2)}, ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value")
	page := func(elements ...any) any { return []any{"0", elements} }
	for want, answers := range map[string]script{
		"[new]": {
			"TYPE k": {"set"}, "SSCAN k 0 COUNT 1000": {page("old"), page("new")},
			"SPEXPIRETIME k MEMBERS 1 old": {gone}, "SPEXPIRETIME k MEMBERS 1 new": {eternal},
		},
		"[text]": {"TYPE k": {"set", "string"}, "SSCAN k 0 COUNT 1000": {page("old")}, "SPEXPIRETIME k MEMBERS 1 old": {wrong}, "GET k": {"text"}},
		"[new 2]": {
			"TYPE k": {"hash"}, "HSCAN k 0 COUNT 1000": {page("old", "1"), page("new", "2")},
			"HPEXPIRETIME k FIELDS 1 old": {gone}, "HPEXPIRETIME k FIELDS 1 new": {eternal},
		},
		"": {"TYPE k": {"set", "none"}, "SSCAN k 0 COUNT 1000": {page("old")}, "SPEXPIRETIME k MEMBERS 1 old": {gone}},
	} {
		answers["PEXPIRETIME k"], answers["SPEXPIRETIME k MEMBERS 1 m"] = eternal, []any{gone}
		got, r := "", Reader{Ask: answers.ask, Properties: &Properties{}}
		err := r.readAll(t.Context(), []string{"k"}, func(k *Key) error {
			got += fmt.Sprint(k.Elements)
			return nil
		})
		if got != want || err != nil {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
}

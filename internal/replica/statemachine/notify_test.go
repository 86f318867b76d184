package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
)

// Listeners hear of each expired field once, even if a command finds it first. Only a live value counts as overwritten.
func TestEventsOfExpiredData(t *testing.T) {
	const fields = "HSETEX k PX 1 FIELDS 2 a 1 b 1"
	for _, c := range []struct{ before, later, want string }{
		{fields, "HINCRBY k a 1", "hexpired(1:a) hincrby(1:a)"},
		{fields, "HSET k b 2 c 2;HSET k b 3", "hexpired(1:b) hset(1:b,1:c) hset(1:b)"},
		{fields, "HDEL k a b c", "hexpired(1:a,1:b) del()"},
		{"SET k v PX 1", "SET k w", "expired() set()"},
		{"SET other v", "RPUSH k a;SET k w", "rpush() overwritten() type_changed() set()"},
		{"SET k v", "APPEND k a;_clear;SET k w", "append() set()"},
	} {
		var got []string
		for _, e := range eventsAfter(t, c.before, c.later) {
			_, fields := e.Subject()
			got = append(got, fmt.Sprintf("%s(%s)", e.Name, fields))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s after %s has the events %s, want %s", c.later, c.before, got, c.want)
		}
	}
}

// A short script must not fill the memory of the leader with the names of fields. The events of the key still come.
func TestFieldsOfEventsAreBounded(t *testing.T) {
	events, named := eventsAfter(t, "DEL k", "EVAL local\tf=('f'):rep(1000000)for\ti=1,6\tdo\tredis.call('hset','k',f,i)end 0"), 0
	for _, e := range events {
		if _, fields := e.Subject(); string(fields) != eval.TooManyFields {
			named++
		}
	}
	if len(events) != 6 || named != 4 {
		t.Errorf("%d of %d events name their field, want 4 of 6", named, len(events))
	}
}

// eventsAfter applies one command, and a second later an entry with others. It returns the events of that entry.
func eventsAfter(t *testing.T, before, later string) Events {
	p := newPart(t)
	p.do(words(strings.Fields(before)...))
	w := write{number: p.index + 1}
	for line := range strings.SplitSeq(later, ";") {
		w.commands = append(w.commands, words(strings.Split(line, " ")...))
	}
	p.applier.Notify = ^eval.NewEvent
	return p.apply(w.entry(someTime + 1000)).Events
}

package registry

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// A parameter that CONFIG SET has changed stays changed, through restarts and beside later changes.
func TestParametersStay(t *testing.T) {
	r := newTestRegistry(t, 1)
	set := func(name, value string) Command {
		return Command{SetParameters: &SetParameters{Values: map[string]string{name: value}}}
	}
	must(t, r, set("timeout", "5"))
	must(t, r, set("slowlog-max-len", "7"))
	must(t, r, set("timeout", "6"))
	revision := r.Revision()
	must(t, r, set("timeout", "6"))
	if r.Revision() != revision {
		t.Error("a change to the same value counts as a change")
	}
	restored, err := Decode(r.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"timeout": "6", "slowlog-max-len": "7"}; !maps.Equal(restored.Parameters(), want) {
		t.Errorf("%v, want %v", restored.Parameters(), want)
	}
	for _, c := range []Command{set("", "x"), set(strings.Repeat("n", 65), "x"), set("x", strings.Repeat("v", 1025)), set("x", "\n")} {
		if err := r.Apply(c, 1).Err(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%v: %v", c.SetParameters.Values, err)
		}
	}
	many := map[string]string{}
	for i := range 65 {
		many[strings.Repeat("x", i%64+1)+string(rune('a'+i%2))] = "1"
	}
	if err := r.Apply(Command{SetParameters: &SetParameters{Values: many}}, 1).Err(); !errors.Is(err, ErrInvalid) {
		t.Errorf("%d parameters: %v", len(many), err)
	}
}

// A node with a stale registry must not let a number of --discard-writes count again. A node of format 4 knows no such rule.
func TestTheDiscardedNumberOnlyRises(t *testing.T) {
	for f, want := range map[format.Number]string{format.StandbyRole.Since - 1: "1", format.StandbyRole.Since: "3"} {
		r := &Registry{settings: Settings{Format: uint32(f)}}
		for _, number := range []string{"2", "3", "1"} {
			r.setParameters(&SetParameters{Values: map[string]string{"backup-discarded": number}})
		}
		if got := r.Parameters()["backup-discarded"]; got != want {
			t.Errorf("in format %d, the number is %s", f, got)
		}
	}
}

// A follower reads the record of the standby before it stores its own. The moment that another one has copied meanwhile must not get lost.
func TestNoFollowerForgetsTheMomentOfAnother(t *testing.T) {
	r := new(Registry)
	for _, step := range []struct {
		record string
		taken  bool
	}{
		{`{"period":1,"started_ms":1,"time_ms":5,"copying_ms":7}`, true},
		{`{"period":1,"started_ms":2,"time_ms":5}`, false},
		{`{"period":1,"started_ms":2,"time_ms":5,"copying_ms":7}`, true},
		{`{"period":1,"started_ms":2,"time_ms":3}`, true}, // --force
		{`{"period":2,"started_ms":3}`, true},
		{"", true},
	} {
		if refusal := r.setParameters(&SetParameters{Values: map[string]string{"backup-standby": step.record}}); (refusal == nil) != step.taken {
			t.Errorf("%s: the refusal is %v", step.record, refusal)
		}
	}
}

package registry

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestAuthoritiesChangeOnlyFromTheKnownOnes(t *testing.T) {
	r := newTestRegistry(t, 1)
	a, b := &Authority{[]byte("a"), []byte("secret")}, &Authority{[]byte("b"), []byte("secret")}
	change := func(from, to Authorities) error {
		return r.Apply(Command{ChangeAuthorities: &ChangeAuthorities{from, to}}, 0).Err()
	}
	r.settings.Format = 1
	if err := change(Authorities{}, Authorities{Current: a}); !errors.Is(err, ErrFormat) || bytes.Contains(r.Encode(), []byte("authorit")) {
		t.Errorf("format 1 has taken an authority: %v", err)
	}
	r.settings.Format, r.members[0].Format = 2, 2
	for i, step := range []struct {
		from, to Authorities
		want     error
	}{
		{Authorities{}, Authorities{Next: a}, ErrInvalid},
		{Authorities{}, Authorities{Current: &Authority{Certificate: []byte("a")}}, ErrInvalid},
		{Authorities{}, Authorities{Current: a}, nil},
		{Authorities{}, Authorities{Current: a}, nil}, // the answer was lost
		{Authorities{}, Authorities{Current: b}, ErrStale},
		{Authorities{Current: a}, Authorities{}, ErrInvalid},
		{Authorities{Current: a}, Authorities{a, b}, nil},
		{Authorities{Current: a}, Authorities{Current: b}, ErrStale},
	} {
		if err := change(step.from, step.to); !errors.Is(err, step.want) {
			t.Errorf("step %d: got %v, want %v", i, err, step.want)
		}
	}
	again, err := Decode(r.Encode())
	if err != nil || !again.Authorities().Equal(Authorities{a, b}) || string(again.Authorities().Next.Key) != "secret" {
		t.Errorf("the authorities were not stored: %v", err)
	}
	if text := fmt.Sprintf("%s", r.Authorities()); strings.Contains(text, "secret") {
		t.Errorf("a key is printed: %s", text)
	}
}

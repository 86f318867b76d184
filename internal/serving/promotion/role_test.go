package promotion

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// try returns the role with which a cluster follows after a command line, and notes the use of its flag.
func (s *standing) try(d Discard) (role.Role, bool, error) {
	d, err := s.use(d, false)
	if err != nil {
		return 0, false, err
	}
	return s.next("a", d)
}

// A supervisor starts the follower's command line again, after a failure or after the promotion. Whatever its flags are, that must not
// discard writes.
func TestNoCommandLineDiscardsWritesTwice(t *testing.T) {
	for start := range role.Role(7) {
		for discarded := range int64(5) {
			for d := range Discard(7) {
				s := standing{lowest: start, role: start, discarded: discarded}
				r, _, err := s.try(d)
				if again, mustBeEmpty, err := s.try(d); err == nil && !mustBeEmpty && again != start || d >= s.dueDiscard() {
					t.Errorf("%+v with %d: after a failure, the command gets the role %d, or counts later", s, d, again)
				}
				if err != nil {
					continue
				}
				s.lowest, s.role, s.record = r, r, &admin.Standby{Source: "a"}
				if same, _, err := s.try(d); err != nil || same != r {
					t.Errorf("%+v with %d: a restart gets the role %d: %v", s, d, same, err)
				}
				s.lowest, s.role, s.record = r.Promoted(), r.Promoted(), nil
				if r.Period() > int64(d) { // the role is enough, even if a recovery sets the registry back
					s.discarded = 0
				}
				if again, _, err := s.try(d); err == nil {
					t.Errorf("%+v with %d: the command follows again after its promotion, with the role %d", s, d, again)
				}
			}
		}
	}
}

// The refusal names the flag that works, and only an empty cluster needs none.
func TestWhenAClusterMayFollow(t *testing.T) {
	other := &admin.Standby{Source: "b"}
	for _, c := range []struct {
		s    standing
		d    Discard
		want string
	}{
		{standing{}, 0, "1 true <nil>"},
		{standing{}, FirstDiscard, "3 false <nil>"},
		{standing{}, 2, "not for this cluster: want --discard-writes=3"},
		{standing{}, 1 << 50, "not for this cluster: want --discard-writes\n"},
		{standing{discarded: 1}, FirstDiscard, "1 true <nil>"},
		{standing{discarded: 1}, 2, "5 false <nil>"},
		{standing{role: 1}, 0, "1 true <nil>"},
		{standing{1, 1, other, 0}, 0, "want --discard-writes to replace"},
		{standing{1, 2, nil, 0}, 0, "repeat `quord standby promote`"},
		{standing{2, 2, nil, 0}, 0, "want --discard-writes to lose"},
		{standing{4, 4, nil, 1}, FirstDiscard, "want --discard-writes=2 to lose"},
		{standing{4, 4, nil, 1}, 2, "5 false <nil>"},
		{standing{4, 4, nil, 2}, 2, "want --discard-writes=3 to lose"},
	} {
		if got := fmt.Sprintln(c.s.try(c.d)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s; want %s", c, got, c.want)
		}
	}
}

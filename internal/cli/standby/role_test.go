package standby

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// A supervisor starts the follower's command line again after the promotion. Whatever its flags are, that must not discard writes.
func TestNoCommandLineDiscardsWritesTwice(t *testing.T) {
	for start := range role.Role(7) {
		for _, d := range []Discard{0, FirstDiscard, 1, 2, 3, 4} {
			r, _, err := standing{lowest: start, role: start}.next("a", d)
			if err != nil {
				continue
			}
			if same, _, err := (standing{lowest: r, role: r, record: &admin.Standby{Source: "a"}}).next("a", d); err != nil || same != r {
				t.Errorf("from role %d with %d, a restart gets the role %d instead of %d: %v", start, d, same, r, err)
			}
			if again, _, err := (standing{lowest: r.Promoted(), role: r.Promoted()}).next("a", d); err == nil {
				t.Errorf("from role %d with %d, the command follows again after its promotion, with the role %d", start, d, again)
			}
		}
	}
}

// The refusal names the flag that works, and only an empty cluster needs none.
func TestWhenAClusterMayFollow(t *testing.T) {
	other := &admin.Standby{Source: "b"}
	for _, c := range []struct {
		standing
		Discard
		want string
	}{
		{standing{}, 0, "1 true <nil>"},
		{standing{}, FirstDiscard, "3 false <nil>"},
		{standing{role: 1}, 0, "1 true <nil>"},
		{standing{1, 1, other}, 0, "want --discard-writes to replace"},
		{standing{1, 2, nil}, 0, "repeat `quord standby promote`"},
		{standing{2, 2, nil}, 0, "want --discard-writes to lose"},
		{standing{4, 4, nil}, FirstDiscard, "want --discard-writes=2 to lose"},
		{standing{4, 4, nil}, 2, "5 false <nil>"},
	} {
		if got := fmt.Sprintln(c.next("a", c.Discard)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s; want %s", c, got, c.want)
		}
	}
}

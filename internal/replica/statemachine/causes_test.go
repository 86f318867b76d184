package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
)

// A key may expire between two commands of a batch, so that no tablet ever sees it expired. The batch then records the expiry. It records
// none for a key that is live in its tablet, whose time is behind.
func TestADraftRecordsTheExpiriesOfItsOwnKeys(t *testing.T) {
	moving, _ := (*slot.Layout)(nil).Move([]slot.Keyspace{{Prefix: "ke"}}, nil)
	for _, c := range []struct {
		format      format.Number
		lines, want string
	}{
		{format.Newest, "SET key abc PX 1; SET key new", "SET, DEL expired abc, SET"},
		{format.Newest, "PEXPIRE key 1; INCR key", "PEXPIREAT, DEL expired 1, SET"},
		{format.Newest, "SET key abc PX 1; _move key", "SET, DEL expired abc"},
		{format.Newest, "SET key abc PX 9; _move key", "SET"},
		{format.Newest, "SET behind new", "DEL, SET"},
		{format.CausesOfRemovals.Since - 1, "SET key abc PX 1; SET key new", "SET, DEL, SET"},
		{format.CausesOfRemovals.Since - 1, "SET key abc PX 1; _move key", "SET"},
	} {
		source := emptyNewPlaces{timedSource{keys: map[string]timedKey{"key": {1005, 0}, "behind": {997, 999}}}}
		d := NewDraft(DraftConfig{Source: source, Store: emptyStore{}, Slots: slot.All, Layout: moving, Format: c.format, MaxValue: 100, History: 7})
		for i, line := range strings.Split(c.lines, "; ") {
			command := words(strings.Fields(line)...)
			d.Evaluate(&command, Circumstances{Time: 1000 + 2*int64(i)})
		}
		var got []string
		for r := codec.NewReader(d.Share().Commands); len(r.Rest()) > 0; {
			command, _ := history.ReadCommand(&r, nil)
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %v %s", command.Args[0], command.Cause, command.Value)))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s is recorded as %q in format %d, want %s", c.lines, got, c.format, c.want)
		}
	}
}

package statemachine

import "testing"

// Footprint measures the table itself, so it shows a table beyond its bound even if the counters are wrong.
func TestFootprintCountsWhatIsThere(t *testing.T) {
	for want, table := range map[string][]session{
		"":                             {{results: []result{{replies: make([]byte, maxInline)}}}},
		"bytes of results in the head": {{results: []result{{replies: make([]byte, maxInline)}, {replies: []byte("x")}}}},
		"results of one origin":        {{results: make([]result, maxSessionResults+1)}},
		"origins with results":         make([]session, maxSessions+1),
	} {
		over := ""
		(&State{dedup: dedupTable{sessions: table}}).Footprint(func(name string, size, limit int) {
			if size > limit {
				over += name
			}
		})
		if over != want {
			t.Errorf("want %q beyond its bound, got %q", want, over)
		}
	}
}

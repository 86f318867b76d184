package request

import "testing"

// A reason reaches the client's node by its name. One of another version is still a refusal that may be repeated.
func TestReasonsTravelByName(t *testing.T) {
	for i, r := range reasons {
		o := Busy + Outcome(i)<<reasonShift
		if r.Name == "" || r.Text == "" || BusyFor(r.Name) != o || o.Kind() != Busy || o.Word() != "TRYAGAIN" {
			t.Errorf("reason %d is %+v, arrives as %v, and has the word %s", i, r, BusyFor(r.Name), o.Word())
		}
	}
	for _, name := range []string{"", "of_a_later_version"} {
		if o := BusyFor(name); o != Busy {
			t.Errorf("the reason %q arrives as %v", name, o)
		}
	}
}

package spread

import (
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

const someRequest = "\x01\x00\x03\x07" + "\x00\x05\x02\xac\x02\x02\x01a\x01c" + "\x02\x09\x01\x00\x01\x01d"

// Nodes of different versions exchange these bytes.
func TestTheFormatOfARequest(t *testing.T) {
	r := round{
		reads: []read{{kind: kind{command: 1, database: 3}}},
		keys:  []key{{text: []byte("a"), next: 2}, {text: []byte("b")}, {text: []byte("c")}, {text: []byte("d")}},
		shares: []share{
			{tablet: 5, leader: ident.NodeID{1}, floor: floor{index: 300}, keys: 2},
			{tablet: 6, leader: ident.NodeID{2}, first: 1, keys: 1},
			{tablet: 9, leader: ident.NodeID{1}, first: 3, keys: 1},
		},
	}
	if got := r.appendRequest(nil, 7, 0); string(got) != someRequest {
		t.Errorf("the request is %q", got)
	}
	layout, shares := decodeRequest([]byte(someRequest))
	if layout != 7 || len(shares) != 2 {
		t.Fatalf("it has the layout %d and %d shares", layout, len(shares))
	}
	if c := shares[1].commands[0]; shares[1].number != 2 || shares[1].tablet != 9 || c.Spec.Name != "exists" || c.Database != 3 || string(c.Args[2]) != "d" {
		t.Errorf("its last share is %+v", shares[1])
	}
}

func FuzzMessages(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		_, shares := decodeRequest(b)
		for _, sh := range shares {
			if c := sh.commands[0]; !c.Spec.CheckArity(len(c.Args)) || len(c.Args) > 2+maxKeys {
				t.Fatalf("a share has %d words", len(c.Args))
			}
		}
		found := readFindings(b)
		for range len(b) {
			found.next()
		}
		if state, _ := found.next(); state != statemachine.KeyUnavailable {
			t.Fatalf("a key beyond the end of the reply has the state %d", state)
		}
	})
}

package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The only replica finds a damaged page while it deletes expired fields. That must neither cost another key of the entry nor stop the tablet.
func TestADamagedPageCostsNoOtherKeyOfAnExpiry(t *testing.T) {
	p := newPart(t)
	p.do(words("hset", "damaged", "a", "1", "b", strings.Repeat("x", 5000)), commandOf("hset intact a 1 b 2"),
		commandOf("hpexpire damaged 5 fields 1 a"), commandOf("hpexpire intact 5 fields 1 a"))
	var damage kv.Write
	for key := range p.content() {
		if area, _, _ := record.AreaOf([]byte(key)); area == record.Element {
			damage.State = append(damage.State, kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte("damaged")})
		}
	}
	if _, err := p.store.Apply(&damage, false); err != nil {
		t.Fatal(err)
	}
	p.index++
	r, err := p.applier.Apply(p.index, &Entry{Kind: Expiry, Time: someTime + 10, Commands: []request.Command{words("damaged", "intact")}}, true)
	if err != nil || r.Corrupt != 1 {
		t.Fatalf("the entry reports damage %d times: %v", r.Corrupt, err)
	}
	p.flush()
	if reply := p.do(commandOf("hkeys intact"))[0]; string(reply) != "*1\r\n$1\r\nb\r\n" {
		t.Errorf("the intact hash has the fields %q", reply)
	}
}

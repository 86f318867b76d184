package statemachine

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// While a replica evaluates SPOP, no other write of its node is applied.
func TestPoppingManyMembersTakesLinearWork(t *testing.T) {
	const members = 5000
	for _, count := range []int{200, 1000, 4000, 4990} {
		f := newFormatTablet()
		f.raise(t, format.Number(2))
		do := func(c request.Command) resp.Value {
			r, err := f.apply(Write, c)
			if err != nil {
				t.Fatal(err)
			}
			v, _, _ := resp.Parse(r.Replies[0])
			return v
		}
		add := commandOf("sadd s")
		for i := range members {
			add.Args = append(add.Args, fmt.Append(nil, i))
		}
		do(add)
		do(commandOf("expire s 100"))
		f.applier.tx.compared = 0
		popped := do(commandOf(fmt.Sprint("spop s ", count))).Elems
		if compared := f.applier.tx.compared; compared > 4*count {
			t.Errorf("SPOP of %d members has looked at %d pending changes", count, compared)
		}
		left := do(commandOf("smembers s")).Elems
		all := map[string]bool{}
		for _, m := range append(left, popped...) {
			all[string(m.Text)] = true
		}
		if len(popped) != count || len(left) != members-count || len(all) != members {
			t.Errorf("SPOP of %d members: %d were returned, %d are left, %d are different", count, len(popped), len(left), len(all))
		}
		size, ttl := do(commandOf("scard s")), do(commandOf("ttl s"))
		if string(size.Text) != fmt.Sprint(len(left)) || string(ttl.Text) != "100" {
			t.Errorf("after SPOP of %d members, SCARD is %s and TTL %s", count, size, ttl)
		}
		do(commandOf("del s"))
		for _, r := range Ranges(0, NewData(f.state.Slots())) {
			err := f.store.Scan(r[0], r[1], func(key, _ []byte) bool {
				if area, _, _ := record.AreaOf(key); area == record.Element {
					t.Fatalf("after SPOP of %d members and DEL, the element %q is left", count, key)
				}
				return true
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if size := f.state.Bytes.Total(); size != 0 {
			t.Errorf("after SPOP of %d members and DEL, %d bytes are counted", count, size)
		}
	}
}

package watch

import (
	"reflect"
	"testing"
)

// Whatever a decoder accepts keeps its meaning on the way to another node.
func FuzzCodec(f *testing.F) {
	p := Place{Slot: 16383, Flushed: 2, Shared: 300, Deletions: 1 << 40, Expired: true}
	f.Add((&Token{Moves: 1, Change: 5, Places: []Place{p, {Slot: 1}}}).Append(nil))
	f.Add((&Query{Kind: SinceMove, Then: p, Move: 7}).Append(nil))
	f.Add((&Finding{Place: p, Deleted: 3, Incomplete: true}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		roundTrip(t, b, DecodeToken, (*Token).Append)
		roundTrip(t, b, DecodeQuery, (*Query).Append)
		roundTrip(t, b, DecodeFinding, (*Finding).Append)
	})
}

func roundTrip[T any](t *testing.T, b []byte, decode func([]byte) (T, bool), encode func(*T, []byte) []byte) {
	first, ok := decode(b)
	if !ok {
		return
	}
	if second, ok := decode(encode(&first, nil)); !ok || !reflect.DeepEqual(first, second) {
		t.Errorf("%+v became %+v", first, second)
	}
}

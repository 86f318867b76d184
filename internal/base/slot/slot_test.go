package slot

import "testing"

// Clients may compute slots themselves and must get the same result, or their requests go to the wrong node. The
// expected values come from `redis-cli CLUSTER KEYSLOT` and the check value of CRC16/XMODEM ("123456789" is 0x31C3).
func TestOfAgreesWithRedis(t *testing.T) {
	for key, want := range map[string]uint16{
		"123456789": 0x31C3 % Count, "foo": 12182, "bar": 5061, "": 0, "foo{hash_tag}": 2515, "hash_tag": 2515,
		"foo{}{bar}": 8363, "foo{{bar}}zap": 4015, "foo{bar}{zap}": 5061, "user{1000}.x": Of([]byte("1000")),
	} {
		if got := Of([]byte(key)); got != want {
			t.Errorf("Of(%q) = %d, want %d", key, got, want)
		}
	}
}

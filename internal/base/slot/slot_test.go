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

// A key of any length must have the slot that the definition of the CRC gives it, bit by bit.
func TestCRCOfEveryLength(t *testing.T) {
	var key []byte
	var want uint16
	for i := range 2048 {
		key = append(key, byte(i*i/7))
		want ^= uint16(key[i]) << 8
		for range 8 {
			want = want<<1 ^ 0x1021*(want>>15)
		}
		if got := crc16(key); got != want {
			t.Fatalf("%d bytes have the CRC %#x, want %#x", len(key), got, want)
		}
	}
}

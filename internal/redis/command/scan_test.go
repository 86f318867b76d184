package command

import "testing"

func FuzzParseReplies(f *testing.F) {
	f.Add([]byte("*3\r\n$2\r\n17\r\n$1\r\na\r\n$0\r\n\r\n"))
	f.Add([]byte("*18446744073709551615\r\n"))
	f.Add([]byte("*1\r\n$18446744073709551615\r\n"))
	f.Fuzz(func(t *testing.T, reply []byte) {
		if _, keys, err := ParseScanReply(reply); err == nil {
			size := 0
			for _, k := range keys {
				size += len(k)
			}
			if size > len(reply) {
				t.Errorf("%d bytes of keys out of %d", size, len(reply))
			}
		}
	})
}

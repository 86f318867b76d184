package script

import (
	"testing"
)

// fixedHost replies to every command in the same way.
type fixedHost struct{ noHost }

func (fixedHost) Call(c Command, out []byte) ([]byte, int64, error) {
	return append(out, "$5\r\nvalue\r\n"...), c.Steps, nil
}

// Most scripts are small, so the time before and after them counts.
func BenchmarkSmallScript(b *testing.B) {
	p, err := Compile([]byte("redis.call('set', KEYS[1], ARGV[1]) return redis.call('get', KEYS[1])"))
	if err != nil {
		b.Fatal(err)
	}
	keys, args := [][]byte{[]byte("key")}, [][]byte{[]byte("value")}
	var out []byte
	b.ReportAllocs()
	for b.Loop() {
		r := Run{Keys: keys, Args: args, Limits: DefaultLimits, Host: fixedHost{}}
		if out, err = r.Execute(p, out[:0]); err != nil {
			b.Fatal(err)
		}
	}
}

package command

import "testing"

func BenchmarkFind(b *testing.B) {
	for _, name := range []string{"get", "SET", "INCRBYFLOAT", "unknown"} {
		b.Run(name, func(b *testing.B) {
			word := []byte(name)
			for b.Loop() {
				Find(word)
			}
		})
	}
}

package json_test

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// embedding returns a document with 768 numbers of 32 bits, each in the fewest digits that identify it among numbers of the given bits.
func embedding(seed uint64, bits int, separator string) string {
	random, numbers := rand.New(rand.NewPCG(seed, 0)), make([]string, 768)
	for i := range numbers {
		numbers[i] = strconv.FormatFloat(float64(float32(random.NormFloat64()/28)), 'f', -1, bits)
	}
	return `{"text":"a passage","embedding":[` + strings.Join(numbers, separator) + `]}`
}

// BenchmarkSetEmbedding replaces a document by one as JavaScript prints it, as Python does, and as a service of embeddings sends it.
func BenchmarkSetEmbedding(b *testing.B) {
	for _, c := range []struct {
		name      string
		bits      int
		separator string
	}{{"17 digits", 64, ","}, {"17 digits and spaces", 64, ", "}, {"9 digits", 32, ","}} {
		b.Run(c.name, func(b *testing.B) {
			var commands [16][][]byte
			for i := range commands {
				commands[i] = words("JSON.SET", "d", "$", embedding(uint64(i), c.bits, c.separator))
			}
			v, spec := &memview.View{}, command.Resolve(commands[0])
			b.SetBytes(int64(len(commands[0][3])))
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if reply := command.Evaluate(v, spec, commands[i%len(commands)], nil); string(reply) != "+OK\r\n" {
					b.Fatalf("%s", reply)
				}
			}
		})
	}
}

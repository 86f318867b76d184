package statemachine

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// BenchmarkCollections measures the commands of redis-benchmark on collections of 100,000 elements, in turns of 25 entries with 16 commands.
func BenchmarkCollections(b *testing.B) {
	value := strings.Repeat("x", 100)
	for _, c := range []struct{ name, fill, measured string }{
		{"LPUSH+RPOP", "lpush k " + value, "lpush k " + value + ";rpop k"},
		{"SADD+SPOP", "sadd k element:#", "sadd k element:#;spop k"},
		{"HSET", "hset k element:# " + value, "hset k element:# " + value},
		{"ZADD+ZPOPMIN", "zadd k 0 element:#", "zadd k 0 element:#;zpopmin k"},
	} {
		b.Run(c.name, func(b *testing.B) {
			p, random := newPart(b), rand.New(rand.NewPCG(1, 1))
			entries := func(lines string) (all [][]request.Command) {
				for range 1 << 13 {
					var commands []request.Command
					for len(commands) < 16 {
						for line := range strings.SplitSeq(lines, ";") {
							commands = append(commands, commandOf(strings.Replace(line, "#", fmt.Sprintf("%012d", random.IntN(200_000)), 1)))
						}
					}
					all = append(all, commands)
				}
				return all
			}
			run := func(all [][]request.Command, n int) {
				for i := range n {
					p.do(all[i%len(all)]...)
					if i%25 == 0 {
						p.flush()
					}
				}
			}
			run(entries(c.fill), 100_000/16)
			measured := entries(c.measured)
			b.ReportAllocs()
			b.ResetTimer()
			run(measured, b.N/16)
		})
	}
}

// Package seed fixes the randomness of tests, so that a commit does not pass in one run and fail in the next.
//
// Importing it seeds the property tests of rapid. Rand replaces the process's random source in other tests. The seed is
// 1, or the value of the variable TEST_SEED, which `make soak` sets. The cache of go test ignores the variable:
//
//	TEST_SEED=7 go test -count 1 ./internal/redis/resp
//
// The flag -rapid.seed and the variable RAPID_SEED override it for rapid.
//
// Concurrency: any goroutine may use Rand.
package seed

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"

	_ "pgregory.net/rapid" // defines the flag that init sets
)

// Rand is a seeded generator. The order in which goroutines draw from it still depends on the scheduler.
var Rand = rand.New(&lockedSource{source: rand.NewPCG(value, 0)})

var value = parse(cmp.Or(os.Getenv("TEST_SEED"), "1"))

func parse(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		panic(fmt.Sprintf("TEST_SEED=%q: want a number above 0", text))
	}
	return n
}

func init() {
	rapidSeed := flag.Lookup("rapid.seed").Value
	if rapidSeed.String() != "0" {
		return
	}
	if err := rapidSeed.Set(strconv.FormatUint(value, 10)); err != nil {
		panic(err)
	}
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source // guarded by mu
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

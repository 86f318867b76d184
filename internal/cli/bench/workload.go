package bench

import (
	"math/rand/v2"

	"github.com/quorddb/quord/internal/redis/resp"
)

// keySize is the length of all keys: "key:" and twelve digits, as in redis-benchmark.
const keySize = 16

// zipfExponent is just above 1, the lower limit of the sampler. The 0.99 of YCSB gives nearly the same distribution.
const zipfExponent = 1.01

// op is one operation.
type op struct {
	set bool
	key uint64
}

// workload is a stream of operations, determined by its seed. It is pure. Only one goroutine may use it.
type workload struct {
	rng        *rand.Rand
	zipf       *rand.Zipf // nil for Uniform
	keys       uint64
	gets, sets int
	minSize    int
	maxSize    int
	// noise contains random bytes. Values are parts of it. All workloads share it and only read it.
	noise   []byte
	command template // instead of GET and SET; nil without Config.Command
	arg     []byte   // scratch space
}

func newWorkload(c Config, stream uint64, noise []byte) *workload {
	w := &workload{
		rng:  rand.New(rand.NewPCG(c.Seed, stream)),
		keys: c.Keys, gets: c.Gets, sets: c.Sets, minSize: c.MinSize, maxSize: c.MaxSize, noise: noise,
		command: newTemplate(c.Command),
	}
	if c.Distribution == Zipf {
		w.zipf = rand.NewZipf(w.rng, zipfExponent, 1, c.Keys-1)
	}
	return w
}

// newNoise returns random bytes for values. It is longer than the largest value, so that values of the same size
// differ.
func newNoise(c Config) []byte {
	rng := rand.New(rand.NewPCG(c.Seed, 0))
	b := make([]byte, c.MaxSize+4096)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

// next returns the next operation.
func (w *workload) next() op {
	if w.command != nil {
		return op{} // appendOp draws its keys
	}
	return op{set: w.gets == 0 || w.sets > 0 && w.rng.IntN(w.gets+w.sets) >= w.gets, key: w.key()}
}

// key returns the number of a random key.
func (w *workload) key() uint64 {
	if w.zipf != nil {
		return scatter(w.zipf.Uint64(), w.keys)
	}
	return w.rng.Uint64N(w.keys)
}

// scatter maps popularity ranks to keys in [0, keys), so that popular keys are not neighbours, which would favour some
// servers. Two ranks may share a key; that makes the key slightly more popular and does not affect the measurement.
func scatter(rank, keys uint64) uint64 {
	h := rank * 0x9e3779b97f4a7c15
	h ^= h >> 29
	h *= 0xbf58476d1ce4e5b9
	h ^= h >> 32
	return h % keys
}

// value returns a random value, which the caller must not modify.
func (w *workload) value() []byte {
	n := w.minSize
	if w.maxSize > w.minSize {
		n += w.rng.IntN(w.maxSize - w.minSize + 1)
	}
	at := w.rng.IntN(len(w.noise) - n + 1)
	return w.noise[at : at+n]
}

// appendOp appends the command for o in RESP.
func (w *workload) appendOp(b []byte, o op) []byte {
	if w.command != nil {
		return w.appendCommand(b, w.command)
	}
	if !o.set {
		b = append(b, "*2\r\n$3\r\nGET\r\n"...)
		return appendKey(b, o.key)
	}
	b = append(b, "*3\r\n$3\r\nSET\r\n"...)
	b = appendKey(b, o.key)
	return resp.AppendBulk(b, w.value())
}

func appendKey(b []byte, key uint64) []byte {
	b = append(b, "$16\r\nkey:"...)
	return append(appendDigits(b, key), "\r\n"...)
}

// appendDigits appends a number with twelve digits.
func appendDigits(b []byte, key uint64) []byte {
	b = append(b, "000000000000"...)
	digits := b[len(b)-(keySize-4):]
	for i := len(digits) - 1; key > 0 && i >= 0; i-- {
		digits[i] = byte('0' + key%10)
		key /= 10
	}
	return b
}

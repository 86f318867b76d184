package day

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
)

const valueBytes = 1000

// errWrong is wrapped by the errors about values that a cluster must not return.
var errWrong = errors.New("a write is lost or a value is wrong")

// data knows what each key must hold. A value follows from the numbers of its key and of its version, and cannot be compressed. One
// goroutine at a time may use a key.
type data struct {
	keys []versions
	// steady is the number of keys that the steady clients use. The later ones are written while a follower is absent.
	steady int
}

// versions holds the latest version of a key that was sent, and the latest one that was acknowledged. The first version is 1.
type versions struct{ sent, acknowledged uint32 }

func newData(steady, further int) *data {
	return &data{keys: make([]versions, steady+further), steady: steady}
}

func name(key int) string { return fmt.Sprintf("key:%012d", key) }

func value(key int, version uint32) []byte {
	b, random := make([]byte, 0, valueBytes), rand.NewPCG(uint64(key), uint64(version))
	for len(b) < valueBytes {
		b = binary.LittleEndian.AppendUint64(b, random.Uint64())
	}
	return b
}

// inDoubt reports whether a write of the key has failed. It may still be applied at any time, so the key gets no later version.
func (d *data) inDoubt(key int) bool { return d.keys[key].sent != d.keys[key].acknowledged }

// next returns the value for the next write of a key.
func (d *data) next(key int) []byte {
	d.keys[key].sent++
	return value(key, d.keys[key].sent)
}

func (d *data) acknowledge(key int) { d.keys[key].acknowledged = d.keys[key].sent }

// check returns an error unless a key that was written may hold got. An empty got stands for a missing key.
func (d *data) check(key int, got string) error {
	v := d.keys[key]
	if got == string(value(key, v.acknowledged)) || got == string(value(key, v.sent)) {
		return nil
	}
	return fmt.Errorf("%w: %s has %d bytes that are not its version %d", errWrong, name(key), len(got), v.acknowledged)
}

// sample returns all keys that were written after the filling, and every hundredth other one. total is the number of all keys.
func (d *data) sample() (keys []int, total int64) {
	for key, v := range d.keys {
		if v.sent == 0 {
			continue
		}
		total++
		if v.sent > 1 || key >= d.steady || key%100 == 0 {
			keys = append(keys, key)
		}
	}
	return keys, total
}

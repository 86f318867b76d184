package cms

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

const errOverflow = "CMS: MERGE overflow"

// evalMerge takes time and memory for the stored pieces of the sources. The target may be one of them.
func evalMerge(v eval.View, args [][]byte, target counters, out []byte) []byte {
	keys, weights, problem := parseMerge(args[2:])
	s := sum{target: target, pieces: map[uint64]*piece{}}
	for i := 0; i < len(keys) && problem == ""; i++ {
		weight, ok := int64(1), true
		if weights != nil {
			weight, ok = resp.ParseInt(weights[i])
		}
		if !ok {
			return resp.AppendError(out, "CMS: invalid weight value")
		}
		problem = s.add(v, keys[i], weight)
	}
	switch {
	case problem != "":
		return resp.AppendError(out, problem)
	case !s.fits():
		return resp.AppendError(out, errOverflow)
	}
	s.store()
	return resp.AppendOK(out)
}

// parseMerge divides the arguments of CMS.MERGE after the target.
func parseMerge(words [][]byte) (keys, weights [][]byte, problem string) {
	n, words := sparse.Positive(words[0]), words[1:]
	switch count := uint64(len(words)); {
	case n == 0:
		return nil, nil, "CMS: invalid numkeys"
	case count == n:
		return words, nil, ""
	case count < n || !eval.EqualFold(words[n], "weights"):
		return nil, nil, "CMS: wrong number of keys"
	case count != 2*n+1:
		return nil, nil, "CMS: wrong number of keys/weights"
	}
	return words[:n], words[n+1:], ""
}

// sum is the weighted sum of sketches. A weight may be negative, so only the final numbers must fit into counters.
type sum struct {
	target     counters
	count      int64
	pieces     map[uint64]*piece // by their offsets
	overflowed bool
}

type piece [sparse.PieceSize / sketch.CounterBytes]int64

// pieceBytes is the memory of a piece with its entry in the map.
const pieceBytes = 8*len(piece{}) + 64

func (s *sum) add(v eval.View, key []byte, weight int64) (problem string) {
	source, problem := open(v, key)
	switch {
	case problem != "":
		return problem
	case source.Width != s.target.Width || source.Depth != s.target.Depth:
		return "CMS: width/depth is not equal"
	}
	s.addTo(&s.count, int64(source.Count), weight)
	for offset, stored := range source.Stored {
		p := s.pieces[offset]
		if p == nil {
			v.Hold(pieceBytes)
			p = new(piece)
			s.pieces[offset] = p
		}
		var whole [sparse.PieceSize]byte
		v.CountRead(len(whole) - copy(whole[:], stored)) // zeros take time too
		for i := range p {
			s.addTo(&p[i], int64(binary.LittleEndian.Uint32(whole[i*sketch.CounterBytes:])), weight)
		}
	}
	return ""
}

// addTo adds a product to a total. n is not negative.
func (s *sum) addTo(total *int64, n, weight int64) {
	if n == 0 {
		return
	}
	var ok bool
	*total, ok = eval.AddInt(*total, n*weight)
	s.overflowed = s.overflowed || !ok || n*weight/n != weight
}

func (s *sum) fits() bool {
	for _, p := range s.pieces {
		if slices.Min(p[:]) < 0 || slices.Max(p[:]) > math.MaxUint32 {
			return false
		}
	}
	return !s.overflowed && s.count >= 0
}

func (s *sum) store() {
	t := s.target
	t.Clear()
	t.Count = uint64(s.count)
	for _, offset := range slices.Sorted(maps.Keys(s.pieces)) {
		var whole [sparse.PieceSize]byte
		for i, n := range s.pieces[offset] {
			binary.LittleEndian.PutUint32(whole[i*sketch.CounterBytes:], uint32(n))
		}
		t.Write(offset, bytes.TrimRight(whole[:], "\x00"))
	}
	t.Save()
}

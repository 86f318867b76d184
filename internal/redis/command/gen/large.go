package gen

import (
	"bytes"
	"strconv"
)

const (
	// largeLength is more than fit in a record (package collection).
	largeLength = 150
	// largeEvery is the mean number of commands between two that create a large collection.
	largeEvery = 150
)

// longElement returns one of a few elements that are longer than the bounds in the head of a collection, and no UTF-8.
func (s *Sequence) longElement() []byte {
	b := bytes.Repeat([]byte{choose(s, []byte{0x80, 0xc3, 0xff})}, choose(s, []int{60, 300}))
	return append(b, byte(s.rand.IntN(2)))
}

// largeCollection returns the commands that replace a key by a large collection of the group's type; none if it has no such type.
func (s *Sequence) largeCollection(key []byte) [][][]byte {
	switch s.cfg.Group {
	case "json":
		return [][][]byte{{[]byte("del"), key}, {[]byte("json.set"), key, []byte("$"), s.documentOf(largeLength)}}
	case "bloom":
		return [][][]byte{{[]byte("del"), key}, {[]byte("bf.reserve"), key, []byte("0.001"), []byte("20000")}, elements(s, [][]byte{[]byte("bf.madd"), key})}
	}
	name := map[string]string{
		"hash": "hset", "list": "rpush", "set": "sadd", "sorted-set": "zadd", "stream": "xadd", "geo": "geoadd", "sort": "rpush", "hyperloglog": "pfadd",
	}[s.cfg.Group]
	if name == "" {
		return nil
	}
	args := [][]byte{[]byte(name), key}
	if name == "xadd" {
		args = append(args, []byte("0-1"))
	}
	lowest := choose(s, []int{0, -largeLength}) // in the second case, other commands add the highest scores
	for i := range largeLength {
		number := strconv.AppendInt(nil, int64(i), 10)
		e := append([]byte("e"), number...)
		if s.oneIn(12) {
			e = s.longElement()
		}
		switch {
		case name == "hset", name == "xadd":
			args = append(args, e, bytes.Repeat(number, 10))
		case name == "zadd":
			args = append(args, strconv.AppendFloat(nil, float64(lowest+i)/10+0.2, 'f', 1, 64), e)
		case name == "geoadd":
			args = append(args, strconv.AppendFloat(nil, 12+s.rand.Float64()*2, 'f', 4, 64), strconv.AppendFloat(nil, 37+s.rand.Float64()*2, 'f', 4, 64), e)
		case s.cfg.Group == "sort":
			args = append(args, number)
		default:
			args = append(args, e)
		}
	}
	return [][][]byte{{[]byte("del"), key}, args}
}

package sketch

import (
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/rdb"
)

const payloadVersion = 1

// AppendPayload appends the payload of DUMP. read returns some of the bytes, which are needed only until its next call.
func (k *Kind) AppendPayload(dst []byte, s Shape, read func(offset, size uint64) []byte) []byte {
	if f, ofRedis := s.(*bloom.Filter); ofRedis {
		return f.AppendPayload(dst, read)
	}
	w := rdb.BeginModule(dst, k.ownType, payloadVersion)
	w.Text(s.AppendHeader(nil))
	for offset := uint64(0); offset < s.Bytes(); offset += s.RestOfLayer(offset) {
		w.Text(read(offset, s.RestOfLayer(offset)))
	}
	return w.End()
}

// ReadPayload returns the shape in a payload, and the bytes of each layer.
func (k *Kind) ReadPayload(m *rdb.ModuleReader) (s Shape, layers [][]byte, err error) {
	if !k.IsOwn() {
		f, layers, err := bloom.ReadPayload(m)
		return &f, layers, err
	}
	s, err = k.ParseHeader(m.Text())
	if err != nil || m.Version != payloadVersion {
		return nil, nil, ErrForeign
	}
	for offset := uint64(0); offset < s.Bytes(); offset += s.RestOfLayer(offset) {
		layer := m.Text()
		if uint64(len(layer)) != s.RestOfLayer(offset) {
			return nil, nil, ErrForeign
		}
		layers = append(layers, layer)
	}
	if !m.Done() {
		return nil, nil, ErrForeign
	}
	return s, layers, nil
}

package wire

import "encoding/binary"

// Work precedes a Response, and tells that a command of its request was much work (worklog.Entry).
type Work struct{ Command, Work uint64 }

func (*Work) kind() Kind { return KindWork }

func (m *Work) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, m.Command), m.Work)
}

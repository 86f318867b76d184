package wire

import "encoding/binary"

// IndexSurvey requests an IndexReport.
type IndexSurvey struct{ Ticket uint64 }

func (*IndexSurvey) kind() Kind { return KindIndexSurvey }

func (m *IndexSurvey) append(b []byte) []byte { return binary.AppendUvarint(b, m.Ticket) }

// IndexReport describes a node's part of each index, as package census encodes it.
type IndexReport struct {
	Ticket  uint64 // of the IndexSurvey that it answers
	Indexes []byte
}

func (*IndexReport) kind() Kind { return KindIndexReport }

func (m *IndexReport) append(b []byte) []byte {
	return append(binary.AppendUvarint(b, m.Ticket), m.Indexes...)
}

package wire

import "encoding/binary"

// Busy tells that the sender has been applying log entries with long scripts for so many milliseconds, and still makes progress. It
// sends no heartbeats meanwhile.
type Busy struct{ Milliseconds uint32 }

func (*Busy) kind() Kind { return KindBusy }

func (m *Busy) append(b []byte) []byte { return binary.AppendUvarint(b, uint64(m.Milliseconds)) }

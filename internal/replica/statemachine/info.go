package statemachine

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// headInfo is the first byte of an entry with an Info. The rest of the entry follows that. No kind has this number.
const headInfo = 0x1d

func appendInfo(dst []byte, s command.InfoSettings) []byte {
	return codec.AppendBlob(binary.AppendUvarint(codec.AppendBlob(dst, []byte(s.Version)), s.MaxMemory), []byte(s.Policy))
}

func decodeInfo(r *codec.Reader) *command.InfoSettings {
	return &command.InfoSettings{Version: string(r.Blob()), MaxMemory: r.Uvarint(), Policy: string(r.Blob())}
}

// InfoFor returns the value for Entry.Info. Only scripts and transactions need one. l may be nil.
func (l *LongValues) InfoFor(commands []request.Command) *command.InfoSettings {
	if l == nil {
		return nil
	}
	s := l.Running.Info.Load()
	mayAsk := func(c request.Command) bool {
		return c.Spec == nil || c.Spec.IsScript() || c.Spec.Flags&eval.Nested != 0
	}
	if s == nil || *s == (command.InfoSettings{}) || !slices.ContainsFunc(commands, mayAsk) {
		return nil
	}
	return s
}

// InfoSettings implements command.Informed.
func (v *writeView) InfoSettings() *command.InfoSettings { return v.m.info }

// InfoSettings implements command.Informed.
func (v *readView) InfoSettings() *command.InfoSettings {
	if v.r.Known == nil {
		return nil
	}
	return v.r.Known.Running.Info.Load()
}

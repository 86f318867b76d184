package statemachine

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

func (m *meteredTablet) readSharing(s Sharing, line string) string {
	replies, _ := NewData(slot.All).Read(&ReadContext{State: m, Shared: s}, []request.Command{commandOf(line)}, nil)
	return string(replies[0])
}

// The strings that were read last are not read from the store again, until they or their replica change. The others take no memory.
func TestKeptCopies(t *testing.T) {
	const size = 100_000
	m, s := newMeteredTablet(t), Sharing{Strings: &SharedStrings{Bytes: 5 * size / 2}}
	for _, key := range []string{"a", "b", "c"} {
		m.do(words("SET", key, strings.Repeat(key, size)))
	}
	expect := func(line string, kept bool) {
		t.Helper()
		runtime.GC()
		m.read = 0
		m.readSharing(s, line)
		if kept != (m.read < size) || s.Strings.bytes > s.Strings.Bytes {
			t.Errorf("%s has read %d bytes, and %d are kept", line, m.read, s.Strings.bytes)
		}
	}
	expect("GET a", false)
	expect("BITCOUNT b", false)
	expect("BITCOUNT a", true)
	expect("GET c", false)
	expect("MGET a c", true)
	expect("GET b", false)
	m.do(commandOf("SETBIT b 0 1"))
	expect("GET b", false)
	expect("DIGEST c", true) // the old copy of b has made room
	s.Generation++
	expect("GET c", false)
}

// A read has the same reply with a copy as with the pieces.
func TestCopiesChangeNoReply(t *testing.T) {
	const bits = 8 * 70_000
	m, s, r := newMeteredTablet(t), Sharing{Strings: &SharedStrings{Bytes: 1 << 20}}, rand.New(rand.NewPCG(1, 1))
	for i := range 60 {
		if i%4 == 0 {
			m.do(commandOf("DEL k"))
			m.do(commandOf(fmt.Sprintf("SETBIT k %d 0", bits)))
		}
		m.do(commandOf(fmt.Sprintf("SETRANGE k %d bits", r.IntN(bits/8))))
		part := fmt.Sprintf(" %d %d BIT", r.IntN(bits/3), -r.IntN(bits/3))
		for _, line := range []string{"BITCOUNT k" + part, "BITPOS k 1" + part, "BITCOUNT k", "BITPOS k 1", "GET k", "MGET k k", "DIGEST k"} {
			if got, want := m.readSharing(s, line), m.readSharing(Sharing{}, line); got != want || got[0] == '-' {
				t.Fatalf("%s: %.40q, want %.40q", line, got, want)
			}
		}
	}
}

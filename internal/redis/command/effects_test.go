package command_test

import (
	"fmt"
	"testing"
)

// after runs lines of a story on a new tablet, and returns the reply to the last one.
func after(t *testing.T, lines ...string) (reply string) {
	t.Helper()
	s := newStory()
	for _, line := range lines {
		reply = s.tell(t, line)
	}
	return reply
}

// A client never finds a half of a command or of a transaction.
func TestWritesAreWhole(t *testing.T) {
	const both = `*2\r\n$1\r\n1\r\n$1\r\n2\r\n`
	if got := after(t, "MSET a 1 b 2", "MGET a b"); got != both {
		t.Errorf("MSET has left only %s", got)
	}
	if got := after(t, "exec ; SET a 1 ; SET b 2", "MGET a b"); got != both {
		t.Errorf("the transaction has left only %s", got)
	}
}

// A transaction does not overwrite a value that another client has written since WATCH.
func TestExecNoticesAnOverwrittenKey(t *testing.T) {
	s := newStory()
	s.tell(t, "SET a first")
	watched := s.view.Version([]byte("a"))
	s.tell(t, "SET a other")
	s.tell(t, fmt.Sprintf("exec a=%d ; SET a mine", watched))
	if got := s.tell(t, "GET a"); got != `$5\r\nother\r\n` {
		t.Errorf("EXEC has overwritten a key that changed after WATCH: %s", got)
	}
}

// A deleted field stays deleted, and of two clients that remove a member only the first one gets it.
func TestElementsAreRemovedOnce(t *testing.T) {
	if got := after(t, "HSET h a 1 b 2", "HDEL h a", "HEXISTS h a"); got != `:0\r\n` {
		t.Errorf("a deleted field is found again: %s", got)
	}
	if got := after(t, "SADD s a b", "SREM s a", "SREM s a"); got != `:0\r\n` {
		t.Errorf("a member is removed a second time: %s", got)
	}
}

// A stream keeps all entries unless a client asks to trim it.
func TestStreamsKeepTheirEntries(t *testing.T) {
	var lines []string
	for range 200 {
		lines = append(lines, "XADD s * field value")
	}
	if got := after(t, append(lines, "XLEN s")...); got != `:200\r\n` {
		t.Errorf("the stream has lost entries: XLEN is %s after 200", got)
	}
}

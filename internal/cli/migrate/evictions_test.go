package migrate

import "testing"

// The eviction of one huge key leaves the data far below its limit, so its parts count together.
func TestTheLargestKeyIsTheSumOfItsParts(t *testing.T) {
	var s keySizes
	s.add([][]any{{"SET", "a", "12345"}, {"MULTI"}, {"RPUSH", "b", "123", []byte("456")}})
	s.add([][]any{{"EXEC"}, {"RPUSH", "b", "789"}, {"SET", "c", "1234"}})
	if got := s.largestKey(); got != 9 {
		t.Errorf("the largest key has %d bytes", got)
	}
}

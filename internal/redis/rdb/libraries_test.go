package rdb

import (
	"errors"
	"testing"
)

// A list of millions of empty texts would take more memory than a small node has, on every replica.
func TestLibrariesEndWithATextThatIsTooShort(t *testing.T) {
	library := []byte("#!lua name=a\n")
	payload := AppendLibraries(nil, [][]byte{library, library, nil, nil, library})
	if texts, err := ParseLibraries(payload, 100); len(texts) != 3 || err != nil {
		t.Errorf("%q, %v", texts, err)
	}
	damaged := seal(append(payload[:len(payload)-footerSize], 0), 0, writtenVersion)
	if _, err := ParseLibraries(damaged, 100); !errors.Is(err, ErrFormat) {
		t.Errorf("damage after the empty text gives %v", err)
	}
}

package keycopy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"unicode/utf16"
)

// word is a text in JSON: a string, or a number, which stays as it is written.
type word string

func (w *word) UnmarshalJSON(b []byte) error {
	if b[0] == '-' || b[0] >= '0' && b[0] <= '9' {
		*w = word(b)
		return nil
	}
	if json.Unmarshal(b, (*string)(w)) != nil {
		return fmt.Errorf("%.40s is no string or number", b)
	}
	return nil
}

// whole is an integer in JSON. Programs also write one as 5.0, 1.8e12 or "5".
type whole int64

func (w *whole) UnmarshalJSON(b []byte) error {
	text := string(bytes.Trim(b, `"`))
	n, err := strconv.ParseInt(text, 10, 64)
	if f, problem := strconv.ParseFloat(text, 64); err != nil && problem == nil && f == math.Trunc(f) && math.Abs(f) <= 1<<53 {
		n, err = int64(f), nil
	}
	if err != nil && string(b) != "null" {
		return fmt.Errorf("%.40s is no whole number", b)
	}
	*w = whole(n)
	return nil
}

// seconds is a TTL in JSON: a number, which may stand in a string.
type seconds float64

func (s *seconds) UnmarshalJSON(b []byte) error {
	f, err := strconv.ParseFloat(string(bytes.Trim(b, `"`)), 64)
	if (err != nil || math.IsNaN(f)) && string(b) != "null" {
		return fmt.Errorf("%.40s is no number of seconds", b)
	}
	*s = seconds(f)
	return nil
}

// loneSurrogate returns the first escape in JSON that is half of a character, or nil. Python writes them for bytes that are not UTF-8,
// and a decoder would replace them without an error.
func loneSurrogate(b []byte) []byte {
	const size = len(`\ud800`)
	escaped := func(b []byte) rune {
		if len(b) < size || b[0] != '\\' || b[1] != 'u' {
			return 0
		}
		r, _ := strconv.ParseUint(string(b[2:size]), 16, 16) // the decoder reports other digits
		return rune(r)
	}
	for {
		i := bytes.IndexByte(b, '\\')
		if i < 0 || i+1 == len(b) {
			return nil
		}
		switch b = b[i:]; {
		case !utf16.IsSurrogate(escaped(b)):
			b = b[2:]
		case utf16.DecodeRune(escaped(b), escaped(b[size:])) == '\ufffd':
			return b[:size]
		default:
			b = b[2*size:]
		}
	}
}

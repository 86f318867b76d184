package keycopy

import (
	"bytes"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
)

func unbounded() *jsontext.Meter { return &jsontext.Meter{Left: math.MaxInt64} }

// Document returns the text of a JSON document as its server has spelt it. It returns nil for a damaged one, and for other types.
func (k *Key) Document() []byte { return k.document(jsondump.Exact) }

func (k *Key) document(packed jsondump.Packed) []byte {
	if !strings.EqualFold(string(k.Type), rdb.JSONType) || len(k.Elements) != 1 {
		return nil
	}
	v, err := rdb.Parse([]byte(k.Elements[0]), maxPayload)
	if err != nil || v.Kind != rdb.JSON {
		return nil
	}
	text, _ := jsondump.Text(v.Module(), unbounded(), packed)
	return text
}

// sameDocument reports whether two keys hold the same JSON document. Each server encodes it in its own way.
func sameDocument(a, b *Key) bool {
	x, errX := jsontext.Parse(a.Document(), unbounded())
	y, errY := jsontext.Parse(b.Document(), unbounded())
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// payload returns the payload for RESTORE. A document goes as text if format 3 of Quord would shorten its packed numbers.
func (k *Key) payload() string {
	if text := k.Document(); text != nil && !bytes.Equal(text, k.document(jsondump.Shortened)) {
		return string(jsondump.Append(nil, text))
	}
	return k.Elements[0]
}

// LongNumber returns the first number of a JSON document for which IsLong holds, or "".
func (k *Key) LongNumber() string {
	for number := range Numbers(k.Document()) {
		if IsLong(number) {
			return string(number)
		}
	}
	return ""
}

// Numbers yields the numbers in a JSON text.
func Numbers(text []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for i, inString := 0, false; i < len(text); i++ {
			switch c := text[i]; {
			case c == '\\':
				i++
			case c == '"':
				inString = !inString
			case !inString && (c == '-' || c >= '0' && c <= '9'):
				end := len(text) - len(bytes.TrimLeft(text[i:], "0123456789+-.eE"))
				if !yield(text[i:end]) {
					return
				}
				i = end - 1
			}
		}
	}
}

// A float64 keeps every decimal of safeDigits digits, and no program needs more than enoughDigits to print one.
const safeDigits, enoughDigits = 15, 17

// IsLong reports whether a number of JSON has digits that 64 bits do not hold. Valkey keeps them, while Redis and Quord round it.
func IsLong(number []byte) bool {
	if len(number) <= safeDigits && !bytes.ContainsAny(number, "eE") {
		return false
	}
	stored, err := jsontext.Parse(number, unbounded())
	digits := significant(string(number))
	if err != nil || significant(string(stored)) == digits { // the server refuses a number that is out of range
		return false
	}
	return len(digits) > enoughDigits || significant(strconv.FormatFloat(jsontext.ReadNumber(stored).Float, 'e', len(digits)-1, 64)) != digits
}

// significant returns the digits of a number without its exponent and its outer zeros.
func significant(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.ReplaceAll(mantissa, ".", ""), "-0")
}

package jsontext

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"
)

// SyntaxError is returned for input that is not JSON. Its texts are those of Redis.
type SyntaxError struct {
	Problem      string
	Line, Column int
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s at line %d column %d", e.Problem, e.Line, e.Column)
}

// The work of Parse for a byte of its input, and for a member of an object.
const byteWork, memberWork = 4, 64

// Parse returns the canonical text of src, which is src itself if that is canonical. The error is a *SyntaxError, ErrTooLarge, ErrTooDeep
// or ErrWork.
func Parse(src []byte, m *Meter) ([]byte, error) {
	if len(src) > MaxWork/byteWork || !m.Spend(byteWork*len(src)) {
		return nil, ErrWork
	}
	p := parser{src: src, meter: m}
	if err := p.value(0); err != nil {
		return nil, err
	}
	switch p.peek(); {
	case p.at < len(src):
		return nil, p.fail("trailing characters")
	case p.position() > MaxSize:
		return nil, ErrTooLarge
	case p.copied == 0:
		return src, m.Err()
	}
	p.flush(p.at)
	return p.out, m.Err()
}

// parser copies its input only where it differs from the canonical text. That text is out, followed by src[copied:at].
type parser struct {
	src, out   []byte
	copied, at int
	meter      *Meter
}

// position returns the length of the canonical text so far.
func (p *parser) position() int { return len(p.out) + p.at - p.copied }

// flush copies the input before end.
func (p *parser) flush(end int) {
	if p.out == nil {
		p.out = make([]byte, 0, len(p.src))
	}
	p.out, p.copied = append(p.out, p.src[p.copied:end]...), end
}

// omit leaves src[start:at] out of the canonical text. The caller may then append a replacement to out.
func (p *parser) omit(start int) {
	p.flush(start)
	p.copied = p.at
}

// fail returns an error for the next byte.
func (p *parser) fail(problem string) error {
	read := p.src[:min(p.at+1, len(p.src))]
	return &SyntaxError{problem, 1 + bytes.Count(read, []byte("\n")), len(read) - 1 - bytes.LastIndexByte(read, '\n')}
}

// unexpected is like fail, unless the input ends within something, such as "a list".
func (p *parser) unexpected(problem, within string) error {
	if p.at >= len(p.src) {
		problem = "EOF while parsing " + within
	}
	return p.fail(problem)
}

// peek omits white space, and returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	if p.at < len(p.src) && p.src[p.at] > ' ' {
		return p.src[p.at]
	}
	return p.peekAfterSpace()
}

func (p *parser) peekAfterSpace() byte {
	start := p.at
	for c := p.next(); c == ' ' || c == '\n' || c == '\t' || c == '\r'; c = p.next() {
		p.at++
	}
	if p.at > start {
		p.omit(start)
	}
	return p.next()
}

// next returns the next byte, or 0 at the end.
func (p *parser) next() byte {
	if p.at < len(p.src) {
		return p.src[p.at]
	}
	return 0
}

// value parses a value within depth arrays and objects.
func (p *parser) value(depth int) error {
	switch c := p.peek(); {
	case c == '"':
		return p.string()
	case c == '-' || isDigit(c):
		return p.number()
	case (c == '{' || c == '[') && depth == MaxDepth:
		return ErrTooDeep
	case c == '{':
		return p.object(depth + 1)
	case c == '[':
		return p.array(depth + 1)
	case c == 't':
		return p.word("true")
	case c == 'f':
		return p.word("false")
	case c == 'n':
		return p.word("null")
	}
	return p.unexpected("expected value", "a value")
}

func (p *parser) word(word string) error {
	for i := range len(word) {
		if p.next() != word[i] {
			return p.unexpected("expected ident", "a value")
		}
		p.at++
	}
	return nil
}

func (p *parser) array(depth int) error {
	p.at++
	for more := p.peek() != ']'; more; {
		if err := p.value(depth); err != nil {
			return err
		}
		var err error
		if more, err = p.separator(']', "a list"); err != nil {
			return err
		}
	}
	p.at++
	return nil
}

// separator skips a comma and returns true, or stops before the bracket that ends a container.
func (p *parser) separator(bracket byte, container string) (more bool, err error) {
	switch p.peek() {
	case bracket:
		return false, nil
	case ',':
		if p.at++; p.peek() == bracket {
			return false, p.fail("trailing comma")
		}
		return true, nil
	}
	return false, p.unexpected("expected `,` or `"+string(bracket)+"`", container)
}

func (p *parser) object(depth int) error {
	start, hashes := p.position(), make([]uint64, 0, 32)
	p.at++
	for more := p.peek() != '}'; more; {
		name, err := p.name()
		if err != nil {
			return err
		}
		hashes = append(hashes, xxh3.Hash(name))
		if err := p.value(depth); err != nil {
			return err
		}
		if more, err = p.separator('}', "an object"); err != nil {
			return err
		}
	}
	p.at++
	if !p.meter.Spend(memberWork * len(hashes)) {
		return ErrWork
	}
	if mayRepeat(hashes) {
		p.flush(p.at)
		p.meter.Spend(byteWork * (len(p.out) - start))
		p.out = append(p.out[:start], withoutRepeats(p.out[start:], p.meter)...)
	}
	return nil
}

// name parses the name of a member with its colon, and returns the canonical name.
func (p *parser) name() (name []byte, err error) {
	if p.peek() != '"' {
		return nil, p.unexpected("key must be a string", "an object")
	}
	start, position := p.at, p.position()
	if err := p.string(); err != nil {
		return nil, err
	}
	if name = p.src[start:p.at]; p.copied > start {
		p.flush(p.at)
		name = p.out[position:]
	}
	if p.peek() != ':' {
		return nil, p.unexpected("expected `:`", "an object")
	}
	p.at++
	return name, nil
}

// mayRepeat reports whether two hashes of names are equal. It may reorder them.
func mayRepeat(hashes []uint64) bool {
	if len(hashes) > 64 {
		slices.Sort(hashes)
		return len(slices.Compact(hashes)) < len(hashes)
	}
	var seen [16]uint64 // a bit for each hash spares most comparisons
	for i, h := range hashes {
		word, bit := &seen[h>>60], uint64(1)<<(h%64)
		if *word&bit != 0 && slices.Contains(hashes[:i], h) {
			return true
		}
		*word |= bit
	}
	return false
}

// memberBytes is the memory of withoutRepeats for a member.
const memberBytes = 64

// withoutRepeats returns an object in which each name has its first place and its last value.
func withoutRepeats(object []byte, m *Meter) []byte {
	var members [][]byte
	places := map[string]int{}
	for c := Children(object); c.Next(); {
		if i, seen := places[string(c.Name)]; seen {
			members[i] = object[c.Start:c.End]
			continue
		}
		m.Hold(memberBytes)
		places[string(c.Name)], members = len(members), append(members, object[c.Start:c.End])
	}
	m.Hold(-memberBytes * len(members))
	return slices.Concat([]byte("{"), bytes.Join(members, []byte(",")), []byte("}"))
}

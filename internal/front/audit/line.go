package audit

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Event is something that the log records. Its texts may have any bytes.
type Event struct {
	Kind     string `json:"event"`
	User     string `json:"user,omitempty"`
	Address  string `json:"address,omitempty"`
	Command  string `json:"command,omitempty"`
	Database uint8  `json:"db,omitempty"`
	// Args are arguments without values and secrets, and Keys the keys or channels. Omitted counts those beyond maxNames.
	Args    []string `json:"args,omitempty"`
	Keys    []string `json:"keys,omitempty"`
	Omitted int      `json:"omitted,omitempty"`
	// Outcome is OK, Begun, or the first word of an error.
	Outcome string `json:"outcome,omitempty"`
	// Begun is the serial of the line that has announced the command.
	Begun uint64 `json:"begun,omitempty"`
	// Count is the number of dropped lines, or of repetitions that the line stands for.
	Count uint64 `json:"count,omitempty"`
}

// The kinds of events.
const (
	Login     = "login"
	Refusal   = "refusal"
	Admin     = "admin"
	Write     = "write"
	Member    = "member"
	start     = "start"
	stop      = "stop"
	dropped   = "dropped"
	signature = "signature"
)

// Begun is the outcome in the line before an administrative command runs.
const Begun = "BEGUN"

// Bounds of an event in bytes: of one text, and of its Args and Keys together. Each of these counts with nameSize more.
const (
	maxText  = 1 << 10
	maxNames = 64 << 10
	nameSize = 4
	// maxLine is the longest line. A byte of a text takes up to six.
	maxLine = 6*(maxNames+8*maxText) + 1<<10
)

// Text returns a copy of a name from a client for an event, shortened if it is long.
func Text(name []byte) string {
	if len(name) > maxText {
		return string(name[:maxText]) + "..."
	}
	return string(name)
}

// size returns the memory of the event, roughly.
func (e *Event) size() int {
	n := 256 + len(e.User)
	for _, names := range [][]string{e.Args, e.Keys} {
		for _, name := range names {
			n += len(name) + 16
		}
	}
	return n
}

// Names collects the Args or the Keys of an event, within their bound.
type Names struct {
	List    []string
	Omitted int
	size    int
}

// Add adds a name, or counts it as omitted.
func (n *Names) Add(name []byte) {
	if n.size += min(len(name), maxText) + nameSize; n.size > maxNames {
		n.Omitted++
		return
	}
	n.List = append(n.List, Text(name))
}

// Line is one line of the log.
type Line struct {
	Serial uint64 `json:"serial"`
	Time   string `json:"time"`
	Node   string `json:"node"`
	Event
	// LastSignature is set at a start, unless the node has never signed.
	LastSignature *Link  `json:"last_signature,omitempty"`
	Previous      string `json:"previous"`
	Key           string `json:"key,omitempty"`
	Signature     string `json:"signature,omitempty"`
}

// Link identifies a line. The zero Link stands before the first one.
type Link struct {
	Serial uint64 `json:"serial"`
	Hash   string `json:"hash"`
}

func linkOf(serial uint64, line []byte) Link {
	sum := sha256.Sum256(line)
	return Link{serial, hex.EncodeToString(sum[:])}
}

const (
	linePrefix = `{"serial":`
	// signaturePrefix keeps these signatures apart from all other uses of the node's key.
	signaturePrefix = "quord audit log\x00"
	signatureField  = `,"signature":"`
)

// encode returns the line without its newline. It is ASCII, so that no name can change a terminal or look like another line.
func (l Line) encode() []byte {
	l.User, l.Args, l.Keys = validText(l.User), validTexts(l.Args), validTexts(l.Keys)
	var plain bytes.Buffer
	encoder := json.NewEncoder(&plain)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(l) // cannot fail: a Line consists of texts and numbers
	ascii := make([]byte, 0, plain.Len())
	for _, r := range strings.TrimSuffix(plain.String(), "\n") {
		if r < 0x7f {
			ascii = append(ascii, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
	return ascii
}

// validText writes the bytes that are not UTF-8 as \xNN, because JSON cannot hold them.
func validText(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	var valid []byte
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && n == 1 {
			valid = fmt.Appendf(valid, `\x%02x`, text[0])
		} else {
			valid = append(valid, text[:n]...)
		}
		text = text[n:]
	}
	return string(valid)
}

func validTexts(texts []string) (valid []string) {
	for _, text := range texts {
		valid = append(valid, validText(text))
	}
	return valid
}

var errNoLine = errors.New("this is no line of an audit log")

// decodeLine decodes a line without its newline.
func decodeLine(text []byte) (l Line, err error) {
	if !bytes.HasPrefix(text, []byte(linePrefix)) || json.Unmarshal(text, &l) != nil || l.Serial == 0 {
		return Line{}, errNoLine
	}
	return l, nil
}

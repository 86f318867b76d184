package keycopy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// Library is a library of functions, as FUNCTION LOAD stores it. It belongs to no database.
type Library struct {
	Name, Code string
}

// beyondLimit begins the error of a Quord node that has a command, but not the memory for it.
const beyondLimit = "ERR the command has no effect"

// ReadLibraries returns the libraries of a server. A server before Redis 7 has none.
func ReadLibraries(ctx context.Context, ask Ask) ([]Library, error) {
	replies, err := ask(ctx, [][]any{{"FUNCTION", "LIST", "WITHCODE"}})
	if err != nil {
		return nil, err
	}
	all, err := list(replies[0])
	if isRefusal(err) && !strings.HasPrefix(err.Error(), beyondLimit) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("answer to FUNCTION LIST: %w", err)
	}
	libraries := make([]Library, len(all))
	for i := range all {
		l := &libraries[i]
		pairs, _ := all[i].([]any)
		for ; len(pairs) >= 2; pairs = pairs[2:] {
			switch pairs[0] {
			case "library_name":
				l.Name, _ = pairs[1].(string)
			case "library_code":
				l.Code, _ = pairs[1].(string)
			}
		}
		if l.Name == "" || l.Code == "" {
			return nil, fmt.Errorf("answer to FUNCTION LIST: %w: a library without name or code", errUnexpected)
		}
	}
	return libraries, nil
}

// libraryLine is the JSON of a Library.
type libraryLine struct {
	Name    string `json:"library"`
	Code    string `json:"code,omitempty"`
	CodeB64 []byte `json:"code_base64,omitempty"`
}

// AppendLibrary appends a library as one line of JSON.
func AppendLibrary(dst []byte, l Library) ([]byte, error) {
	if utf8.ValidString(l.Code) {
		return appendJSON(dst, libraryLine{Name: l.Name, Code: l.Code})
	}
	return appendJSON(dst, libraryLine{Name: l.Name, CodeB64: []byte(l.Code)})
}

// ErrNoLibrary is returned by ParseLibrary for a line without the field "library".
var ErrNoLibrary = errors.New("the line has no library")

// ParseLibrary parses a line of JSON that has a library.
func ParseLibrary(b []byte) (Library, error) {
	var l libraryLine
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	err := d.Decode(&l)
	if l.Name == "" || !utf8.Valid(b) {
		return Library{}, ErrNoLibrary
	}
	_, end := d.Token()
	if err != nil || !errors.Is(end, io.EOF) || (l.Code == "") == (len(l.CodeB64) == 0) {
		return Library{}, fmt.Errorf("library %q: want one JSON object with library, and either code or code_base64", l.Name)
	}
	return Library{Name: l.Name, Code: l.Code + string(l.CodeB64)}, nil
}

package keycopy

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// indexLine is the JSON of an index.
type indexLine struct {
	Name       string `json:"index"`
	Definition []word `json:"definition"`
	Aliases    []word `json:"aliases,omitempty"`
	Base64     bool   `json:"base64,omitempty"`
}

// AppendIndex appends an index with its aliases as one line of JSON.
func AppendIndex(dst []byte, d *catalog.Definition, aliases []string) ([]byte, error) {
	all := slices.Concat([]string{d.Name}, d.Words, aliases)
	encodes := slices.ContainsFunc(all, func(text string) bool { return !utf8.ValidString(text) })
	words := make([]word, len(all))
	for i, text := range all {
		if encodes {
			text = base64.StdEncoding.EncodeToString([]byte(text))
		}
		words[i] = word(text)
	}
	return appendJSON(dst, indexLine{string(words[0]), words[1 : 1+len(d.Words)], words[1+len(d.Words):], encodes})
}

// ErrNoIndex is returned by ParseIndex for a line without the field "index".
var ErrNoIndex = errors.New("the line has no index")

// ParseIndex parses a line of JSON that has an index, and returns the catalog with that one and its aliases.
func ParseIndex(b []byte) (*catalog.Catalog, error) {
	var l indexLine
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	err := d.Decode(&l)
	if l.Name == "" || !utf8.Valid(b) || loneSurrogate(b) != nil {
		return nil, ErrNoIndex
	}
	if _, end := d.Token(); err != nil || !errors.Is(end, io.EOF) || len(l.Definition) == 0 {
		return nil, fmt.Errorf("index %.64q: want one JSON object with index, the words of its definition, and perhaps aliases", l.Name)
	}
	create := []string{"FT.CREATE"}
	for _, w := range slices.Concat([]word{word(l.Name)}, l.Definition, l.Aliases) {
		text := []byte(w)
		if l.Base64 {
			if text, err = base64.StdEncoding.DecodeString(string(w)); err != nil {
				return nil, fmt.Errorf("index %.64q: %w", l.Name, err)
			}
		}
		create = append(create, string(text))
	}
	aliases := len(create) - len(l.Aliases)
	commands := [][]string{create[:aliases]}
	for _, alias := range create[aliases:] {
		commands = append(commands, []string{"FT.ALIASADD", alias, create[1]})
	}
	return catalog.Empty.After(commands)
}

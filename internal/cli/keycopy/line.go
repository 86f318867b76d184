package keycopy

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// line is the JSON of a Key.
type line struct {
	Database       whole              `json:"db,omitempty"`
	Key            *word              `json:"key,omitempty"`
	KeyB64         []byte             `json:"key_base64,omitempty"`
	Type           Type               `json:"type,omitempty"`
	Value          json.RawMessage    `json:"value,omitempty"`
	ValueB64       json.RawMessage    `json:"value_base64,omitempty"`
	Dump           []byte             `json:"dump,omitempty"`
	TTL            seconds            `json:"ttl,omitempty"`
	FieldTTL       map[string]seconds `json:"field_ttl,omitempty"`
	ExpiresAt      whole              `json:"expires_at_ms,omitempty"`
	FieldExpiresAt map[string]whole   `json:"field_expires_at_ms,omitempty"`
	More           bool               `json:"more,omitempty"`
}

// AppendLine appends a key as one line of JSON. now is the Unix time in milliseconds.
func AppendLine(dst []byte, k *Key, now int64) ([]byte, error) {
	if k.Refused != nil {
		return dst, fmt.Errorf("key %q: %w", k.Name, k.Refused)
	}
	l := line{Database: whole(k.Database), TTL: secondsUntil(k.ExpiresAt, now), ExpiresAt: whole(k.ExpiresAt), More: k.More}
	if k.Type != String {
		l.Type = k.Type
	}
	if utf8.ValidString(k.Name) {
		l.Key = (*word)(&k.Name)
	} else {
		l.KeyB64 = []byte(k.Name)
	}
	if k.IsPayload() {
		l.Dump = []byte(k.Elements[0])
		return appendJSON(dst, &l)
	}
	text, into := func(s string) string { return s }, &l.Value
	if !k.isText() {
		text, into = func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }, &l.ValueB64
	}
	value, err := appendJSON(nil, shape(k, text))
	if err != nil {
		return nil, fmt.Errorf("key %q: %w", k.Name, err)
	}
	*into = value
	for field, at := range k.FieldExpiresAt {
		if l.FieldTTL == nil {
			l.FieldTTL, l.FieldExpiresAt = map[string]seconds{}, map[string]whole{}
		}
		l.FieldTTL[text(field)], l.FieldExpiresAt[text(field)] = secondsUntil(at, now), whole(at)
	}
	return appendJSON(dst, &l)
}

// isText reports whether the whole value is valid UTF-8.
func (k *Key) isText() bool {
	for _, words := range append([][]string{k.Elements}, k.Build...) {
		for _, word := range words {
			if !utf8.ValidString(word) {
				return false
			}
		}
	}
	return true
}

// shape returns the value of a key in the shape of its JSON.
func shape(k *Key, text func(string) string) any {
	switch k.Type.family() {
	case String:
		return text(k.Elements[0])
	case Hash:
		fields := make(map[string]string, len(k.Elements)/2)
		for i := 0; i+1 < len(k.Elements); i += 2 {
			fields[text(k.Elements[i])] = text(k.Elements[i+1])
		}
		return fields
	case SortedSet:
		members := make(map[string]any, len(k.Elements)/2)
		for i := 0; i+1 < len(k.Elements); i += 2 {
			var score any = json.Number(k.Elements[i+1])
			if _, err := strconv.ParseFloat(k.Elements[i+1], 64); err != nil || !json.Valid([]byte(k.Elements[i+1])) {
				score = k.Elements[i+1] // JSON has no infinite numbers
			}
			members[text(k.Elements[i])] = score
		}
		return members
	case Stream, Filter, Bitmap:
		build := make([][]string, len(k.Build))
		for i, words := range k.Build {
			for _, word := range words {
				build[i] = append(build[i], text(word))
			}
		}
		return build
	}
	elements := make([]string, len(k.Elements))
	for i, e := range k.Elements {
		elements[i] = text(e)
	}
	return elements
}

// appendJSON appends v in one line. It does not escape angle brackets, because the output is not for HTML.
func appendJSON(dst []byte, v any) ([]byte, error) {
	b := bytes.NewBuffer(dst)
	enc := json.NewEncoder(b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return b.Bytes(), err
}

// ParseLine parses a line of JSON. Its errors name the wrong field and the allowed values. A TTL without a time of
// expiry counts from now, the Unix time in milliseconds.
func ParseLine(b []byte, now int64) (*Key, error) {
	if !utf8.Valid(b) {
		return nil, errors.New("the line is not valid UTF-8: want such data in key_base64 and value_base64")
	}
	if half := loneSurrogate(b); half != nil {
		return nil, fmt.Errorf("%s is half of a character: want such data in key_base64 and value_base64", half)
	}
	var l line
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&l); err != nil {
		return nil, fmt.Errorf("want a JSON object with key and value: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("want one JSON object in a line")
	}
	k := &Key{Database: int(l.Database), Type: Type(strings.ToLower(string(l.Type))), More: l.More}
	switch {
	case (l.Key == nil) == (l.KeyB64 == nil):
		return nil, errors.New("want either key or key_base64")
	case l.Key != nil:
		k.Name = string(*l.Key)
	default:
		k.Name = string(l.KeyB64)
	}
	if l.Type == "" {
		k.Type = String
	}
	if kind := k.Type.sketch(); kind != nil {
		k.Type = Type(kind.Name())
	}
	if l.Database < 0 {
		return nil, fmt.Errorf("db %d: want 0 or more", l.Database)
	}
	if l.More && (k.Type == String || l.Dump != nil) {
		return nil, fmt.Errorf("more: a %s has only one line", k.Type)
	}
	var err error
	if k.ExpiresAt, err = expiry(l.ExpiresAt, l.TTL, now); err != nil {
		return nil, err
	}
	if err := l.parseValue(k, now); err != nil {
		return nil, err
	}
	return k, nil
}

// parseValue parses the value, and the expiries of fields.
func (l *line) parseValue(k *Key, now int64) error {
	if k.IsPayload() && l.Dump != nil && l.Value == nil && l.ValueB64 == nil {
		if len(l.Dump) == 0 {
			return errors.New("dump is empty")
		}
		k.Elements = []string{string(l.Dump)}
		return nil
	}
	if (l.Value == nil) == (l.ValueB64 == nil) || l.Dump != nil {
		return errors.New("want either value or value_base64")
	}
	name, value := "value", l.Value
	text := func(s string) (string, error) { return s, nil }
	if l.ValueB64 != nil {
		name, value = "value_base64", l.ValueB64
		text = func(s string) (string, error) {
			b, err := base64.StdEncoding.DecodeString(s)
			return string(b), err
		}
	}
	var err error
	if k.Type.hasBuild() {
		if k.Build, err = parseBuild(builds[k.Type], value, text); err != nil {
			return fmt.Errorf("%s of a %s: %w", name, k.Type, err)
		}
	} else if k.Elements, err = elements(k.Type, value, text); err != nil {
		return fmt.Errorf("%s of a %s: %w", name, k.Type, err)
	}
	for _, encoded := range slices.AppendSeq(slices.Collect(maps.Keys(l.FieldTTL)), maps.Keys(l.FieldExpiresAt)) {
		field, err := text(encoded)
		if err != nil {
			return fmt.Errorf("the expiry of the field %q: %w", encoded, err)
		}
		at, err := expiry(l.FieldExpiresAt[encoded], l.FieldTTL[encoded], now)
		if err != nil || at == 0 && l.FieldTTL[encoded] != noExpiry && l.FieldExpiresAt[encoded] != noExpiry || k.Type != Hash {
			return fmt.Errorf("field_ttl or field_expires_at_ms of %q: want a number above 0 or -1, and a hash", field)
		}
		if at == 0 {
			continue
		}
		if k.FieldExpiresAt == nil {
			k.FieldExpiresAt = map[string]int64{}
		}
		k.FieldExpiresAt[field] = at
	}
	return nil
}

// parseBuild returns the Build of a Key. allowed lists its commands.
func parseBuild(allowed []string, value []byte, text func(string) (string, error)) (out [][]string, err error) {
	if json.Unmarshal(value, &out) != nil || len(out) == 0 {
		return nil, errors.New("want dump, or an array of commands")
	}
	for _, words := range out {
		for i := range words {
			if words[i], err = text(words[i]); err != nil {
				return nil, err
			}
		}
		if len(words) < 2 || !slices.Contains(allowed, words[0]) {
			return nil, fmt.Errorf("want commands with arguments, of %s", strings.Join(allowed, ", "))
		}
	}
	return out, nil
}

// elements returns the Elements of a Key.
func elements(t Type, value []byte, text func(string) (string, error)) (out []string, err error) {
	add := func(encoded word) {
		s, problem := text(string(encoded))
		out, err = append(out, s), errors.Join(err, problem)
	}
	switch t {
	case String:
		var s *word
		if json.Unmarshal(value, &s) != nil || s == nil {
			return nil, errors.New("want a string or a number")
		}
		add(*s)
		return out, err
	case List, Set:
		var all []*word
		if json.Unmarshal(value, &all) != nil {
			return nil, errors.New("want an array of strings or numbers")
		}
		for _, s := range all {
			if s == nil {
				return nil, errors.New("want an array of strings or numbers")
			}
			add(*s)
		}
	case Hash:
		var all map[word]*word
		if json.Unmarshal(value, &all) != nil {
			return nil, errors.New("want an object of strings or numbers")
		}
		for field, s := range all {
			if s == nil {
				return nil, errors.New("want an object of strings or numbers")
			}
			add(field)
			add(*s)
		}
	case SortedSet:
		var all map[word]score
		if json.Unmarshal(value, &all) != nil {
			return nil, errors.New("want an object of numbers")
		}
		for member, s := range all {
			if s == "" {
				return nil, errors.New("want an object of numbers")
			}
			add(member)
			out = append(out, string(s))
		}
	default:
		return nil, errors.New("want one of the types string, list, set, hash, zset, stream")
	}
	if len(out) == 0 {
		return nil, errors.New("want at least one element")
	}
	return out, err
}

// score is a score of a sorted set: a JSON number, or "inf" or "-inf".
type score string

func (s *score) UnmarshalJSON(b []byte) error {
	text := string(bytes.Trim(b, `"`))
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(f) {
		return fmt.Errorf("%s is no score", b)
	}
	*s = score(text)
	return nil
}

// maxTTL is about the longest TTL that Redis accepts, in milliseconds.
const maxTTL = 9.3e15

// noExpiry is what TTL and PEXPIRETIME return for a key that does not expire.
const noExpiry = -1

// expiry returns the Unix time in milliseconds that a line gives, or else the end of its TTL; 0 means never.
func expiry(at whole, ttl seconds, now int64) (int64, error) {
	switch {
	case at < noExpiry:
		return 0, fmt.Errorf("expires_at_ms: %d: want milliseconds since 1970, or -1 for never", at)
	case at != 0:
		return max(int64(at), 0), nil
	case ttl == 0 || ttl == noExpiry:
		return 0, nil
	case ttl < 0 || ttl > maxTTL/1000:
		return 0, fmt.Errorf("ttl: %v: want seconds from 0 to %.0f, or -1 for never", ttl, maxTTL/1000)
	}
	return now + max(int64(math.Round(float64(ttl)*1000)), 1), nil
}

// secondsUntil returns the TTL for an expiry. It is at least a millisecond, because 0 means never.
func secondsUntil(at, now int64) seconds {
	if at == 0 {
		return 0
	}
	return seconds(max(at-now, 1)) / 1000
}

package web

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/visible"
)

// A page of a collection has about maxElements, or as many as make pageBytes. The entries on a page of a stream have maxFields in all.
const (
	maxElements = 100
	pageBytes   = 1 << 20
	maxFields   = 1000
)

// cut is a cell of a table that has only the beginning of its text. The parameter digest asks the same page for the rest. So the visitor
// gets this text or none, also if the elements have moved meanwhile.
type cut struct {
	Text   string `json:"text"`
	Length int64  `json:"length"`
	Digest string `json:"digest"`
}

// collection says how to read a type: the command for its length, and the function for a page.
type collection struct {
	length  string
	read    func(*page) error
	columns []string
}

var collections = map[string]collection{
	"list":   {"LLEN", func(p *page) error { return p.byRank("LRANGE") }, []string{"Element"}},
	"zset":   {"ZCARD", func(p *page) error { return p.byRank("ZRANGE", "WITHSCORES") }, []string{"Member", "Score"}},
	"set":    {"SCARD", func(p *page) error { return p.byCursor("SSCAN") }, []string{"Member"}},
	"hash":   {"HLEN", func(p *page) error { return p.byCursor("HSCAN") }, []string{"Field", "Value"}},
	"stream": {"XLEN", (*page).byID, []string{"Field", "Value"}},
}

// page reads about count elements into a value, from the position in the parameter from on.
type page struct {
	*value
	q     *query
	key   string
	count int64
}

// readCollection reads a page. With the parameter digest, it reads only a part of one long cell of that page.
func readCollection(q *query, key string, c collection, v *value) error {
	length, err := q.do(c.length, key)
	if err != nil {
		return err
	}
	v.Length, _ = length.Int()
	v.Columns = c.columns
	size, err := q.doIfAllowed("MEMORY", "USAGE", key)
	if err != nil {
		return err
	}
	bytes, _ := size.Int()
	p := page{value: v, q: q, key: key, count: min(max(pageBytes*v.Length/max(bytes, 1), 1), maxElements)}
	// Elements far above the mean size can exceed the limit of a reply.
	for err = c.read(&p); err != nil && p.count > 1 && codeOf(err) != http.StatusForbidden && q.ctx.Err() == nil; err = c.read(&p) {
		p.count, v.Rows = max(p.count/10, 1), v.Rows[:0]
	}
	switch {
	case err != nil || !q.Has("digest"):
		return err
	case v.Part == nil:
		return errChanged
	}
	v.Rows, v.Next = v.Rows[:0], ""
	return nil
}

// cell reads a string, and returns its text or a cut.
func (p *page) cell(s *scanner) any {
	if p.q.Has("digest") {
		offset := position(p.q.Get("offset"))
		if e := s.excerpt(offset, partBytes+1); strconv.FormatUint(e.digest, 16) == p.q.Get("digest") {
			p.Part = newPart(e.bytes, offset, e.length, visible.Text)
		}
		return nil
	}
	e := s.excerpt(0, maxText+1)
	text := visible.Text(visible.Prefix(string(e.bytes), maxText))
	if e.length > maxText {
		return cut{text, e.length, strconv.FormatUint(e.digest, 16)}
	}
	return text
}

// addRows reads n rows.
func (p *page) addRows(s *scanner, n int64) {
	for ; n > 0 && s.err == nil; n-- {
		row := make([]any, len(p.Columns))
		for i := range row {
			row[i] = p.cell(s)
		}
		p.Rows = append(p.Rows, row)
	}
}

func (p *page) addArray(s *scanner) { p.addRows(s, s.array()/int64(len(p.Columns))) }

func (p *page) byRank(command string, options ...string) error {
	first := position(p.q.Get("from"))
	if p.Next = ""; first+p.count < p.Length {
		p.Next = decimal(first + p.count)
	}
	return p.q.scan(p.addArray, append([]string{command, p.key, decimal(first), decimal(first + p.count - 1)}, options...)...)
}

func (p *page) byCursor(command string) error {
	return p.q.scan(func(s *scanner) {
		s.array()
		if p.Next = s.word(); p.Next == "0" {
			p.Next = ""
		}
		p.addArray(s)
	}, command, p.key, cmp.Or(p.q.Get("from"), "0"), "COUNT", decimal(p.count))
}

// byID reads the entries of a stream. A page that begins within an entry has its ID, a slash, and the number of fields to skip.
func (p *page) byID() error {
	first, skipped, _ := strings.Cut(cmp.Or(p.q.Get("from"), "-"), "/")
	var id string
	var entries int64
	p.Next = ""
	err := p.q.scan(func(s *scanner) {
		entries = s.array()
		for i, room := int64(0), int64(maxFields); i < entries && p.Next == "" && s.err == nil; i++ {
			s.array()
			var skip int64
			if id = s.word(); id == first {
				skip = position(skipped)
			}
			room -= p.addEntry(s, id, skip, room)
		}
	}, "XRANGE", p.key, first, "+", "COUNT", decimal(p.count))
	if err != nil || p.Next != "" || entries < p.count || id == lastID {
		return err
	}
	return p.q.scan(func(s *scanner) {
		if s.array() > 0 {
			s.array()
			p.Next = s.word()
		}
	}, "XRANGE", p.key, "("+id, "+", "COUNT", "1")
}

// lastID is the highest ID of an entry. XRANGE refuses to begin after it.
const lastID = "18446744073709551615-18446744073709551615"

// addEntry reads the fields of an entry, adds up to room of them below a heading, and returns their number. It sets Next if some are left.
// Only the first entry of a page is divided.
func (p *page) addEntry(s *scanner, id string, skip, room int64) (added int64) {
	fields := s.array() / 2
	skip = min(skip, fields)
	if added = min(fields-skip, room); skip+added < fields && room < maxFields {
		p.Next = id
		return 0
	}
	heading := id
	if added < fields {
		heading = fmt.Sprintf("%s, fields %d to %d of %d", id, skip+1, skip+added, fields)
	}
	if skip+added < fields {
		p.Next = id + "/" + decimal(skip+added)
	}
	for i := int64(0); i < 2*skip && s.err == nil; i++ {
		s.excerpt(0, 0)
	}
	p.Rows = append(p.Rows, []any{heading})
	p.addRows(s, added)
	return added
}

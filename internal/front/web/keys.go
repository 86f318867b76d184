package web

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/front/usage"
)

const (
	// A page ends when it has pageKeys keys, or after maxScans calls of SCAN. Then the page asks for the next one.
	pageKeys = 50
	maxScans = 10
	// wideScan is the COUNT of SCAN for rare prefixes, and for the search for large keys.
	wideScan = 500
)

// key describes a key. A figure that the user may not read is nil.
type key struct {
	Name string `json:"name"`
	// ID is the exact name in base64.
	ID    string `json:"id"`
	Type  string `json:"type"`
	Bytes *int64 `json:"bytes"`
	// TTLMillis is -1 if the key does not expire.
	TTLMillis *int64 `json:"ttl_ms"`
	Slot      uint16 `json:"slot"`
}

// idOf returns the ID of a key.
func idOf(name string) string { return base64.RawURLEncoding.EncodeToString([]byte(name)) }

// keyPage is a part of a scan. Cursor is "0" after the last one.
type keyPage struct {
	Keys   []key  `json:"keys"`
	Cursor string `json:"cursor"`
}

// keys answers with the next keys that match a pattern, or else have a prefix. It leaves out the keys that the user may not read.
func (c *Console) keys(q *query) (any, error) {
	page, count := keyPage{Cursor: cmp.Or(q.Get("cursor"), "0")}, pageKeys
	if q.Has("wide") {
		count = wideScan
	}
	pattern := cmp.Or(q.Get("match"), usage.Pattern(q.Get("prefix")))
	var names []string
	for range maxScans {
		reply, err := q.do("SCAN", page.Cursor, "MATCH", pattern, "COUNT", strconv.Itoa(count))
		if err != nil {
			return nil, err
		}
		for _, name := range reply.Elems[1].Elems {
			if q.visitor.MayRead(q.database, name.Text) {
				names = append(names, string(name.Text))
			}
		}
		if page.Cursor = string(reply.Elems[0].Text); page.Cursor == "0" || len(names) >= pageKeys {
			break
		}
		if len(reply.Elems[1].Elems) < pageKeys/10 {
			count = wideScan
		}
	}
	slices.Sort(names)
	var err error
	page.Keys, err = c.describeKeys(q, slices.Compact(names))
	return page, err
}

// describeKeys describes the keys that still exist. It sends no command that the user may not run, which would fill the ACL LOG.
func (c *Console) describeKeys(q *query, names []string) ([]key, error) {
	keys := make([]key, len(names))
	for i, name := range names {
		keys[i] = key{Name: display(name), ID: idOf(name), Slot: c.cfg.Node.Slots().Layout().Slot(q.database, []byte(name))}
	}
	for _, figure := range [][]string{{"TYPE"}, {"PTTL"}, {"MEMORY", "USAGE"}} {
		var commands [][]string
		var asked []*key
		for i, name := range names {
			if args := append(slices.Clip(figure), name); q.visitor.Check(q.database, args...) == nil {
				commands, asked = append(commands, args), append(asked, &keys[i])
			}
		}
		replies, err := q.pipeline(commands)
		if err != nil {
			return nil, err
		}
		for i, reply := range replies {
			if err := errorOf(reply); err != nil {
				return nil, err
			}
			switch n, isNumber := reply.Int(); {
			case figure[0] == "TYPE":
				asked[i].Type = string(reply.Text)
			case isNumber && figure[0] == "PTTL":
				asked[i].TTLMillis = &n
			case isNumber:
				asked[i].Bytes = &n
			}
		}
	}
	return slices.DeleteFunc(keys, func(k key) bool { return k.Type == "none" }), nil
}

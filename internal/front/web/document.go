package web

import (
	"errors"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/resp"
)

// jsonNode is a value within a JSON document. A page asks for the children of one node at a time, so a document of any size opens at once.
type jsonNode struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Bytes int64  `json:"bytes"`
	// Text is the beginning of the node's JSON. It is empty for one of more than maxPreviewed bytes.
	Text string `json:"text"`
	// Whole leads to the node, if Text is not all of it.
	Whole string `json:"whole"`
	// Path leads to the node, if it has children.
	Path string `json:"path"`

	selector string // within its parent
}

// maxListed is the number of members up to which an object's names are read. No command returns only the first ones.
const maxListed = 5000

// maxPreviewed is the size of the largest node whose text is read for its beginning.
const maxPreviewed = 16 << 10

// readDocument reads the first children of the node at the parameter path, or the root without one. With the parameter child, it reads
// only the member with that name, or the element with that index. With the parameter text, it reads a part of the node at that path.
func readDocument(q *query, key string, v *value) error {
	if q.Has("text") {
		return readNodeText(q, key, v)
	}
	path := q.Get("path")
	v.Length, v.Nodes = 1, []jsonNode{{Name: "$"}}
	var err error
	switch {
	case path != "" && q.Has("child"):
		v.Nodes, err = childAt(q, key, path, q.Get("child"))
	case path != "":
		v.Nodes, v.Length, err = childrenAt(q, key, path)
	}
	if err != nil {
		return err
	}
	var all, short []*jsonNode
	for i := range v.Nodes {
		all = append(all, &v.Nodes[i])
	}
	if len(all) == 0 {
		return nil
	}
	kinds, err := q.forEach(len(all), "JSON.TYPE", key, pathTo(path, all...))
	if err != nil {
		return err
	}
	for i, n := range all {
		n.Type, n.Whole = string(kinds[i].Text), pathTo(path, n)
	}
	sizes, err := q.forEach(len(all), "JSON.DEBUG", "MEMORY", key, pathTo(path, all...))
	if err != nil {
		return err
	}
	for i, n := range all {
		if n.Bytes, _ = sizes[i].Int(); n.Bytes <= maxPreviewed {
			short = append(short, n)
		}
		if (n.Type == "object" || n.Type == "array") && n.Bytes > int64(len("{}")) {
			n.Path = n.Whole
		}
	}
	return readTexts(q, key, path, short)
}

func readNodeText(q *query, key string, v *value) error {
	offset := position(q.Get("offset"))
	err := q.scan(func(s *scanner) {
		// The reply is an array of the matches, whose brackets are left out.
		if e := s.excerpt(offset+1, partBytes+1); e.length > int64(len("[]")) {
			v.Part = newPart(e.bytes, offset, e.length-int64(len("[]")), visible.Escaped)
		}
	}, "JSON.GET", key, q.Get("text"))
	if err == nil && v.Part == nil {
		return errChanged
	}
	return err
}

// childrenAt returns the names of the first children of a node, and the number of all. It leaves out members with very long names,
// which would not fit into a path, and all those of an object with more than maxListed.
func childrenAt(q *query, key, path string) (children []jsonNode, all int64, err error) {
	children = []jsonNode{}
	members, err := q.forEach(1, "JSON.OBJLEN", key, path)
	if err != nil {
		return nil, 0, err
	}
	if all, _ = members[0].Int(); all > maxListed {
		return children, all, nil
	}
	names, err := q.forEach(1, "JSON.OBJKEYS", key, path)
	if err != nil {
		return nil, 0, err
	}
	for _, name := range names[0].Elems {
		if quoted := jsontext.AppendQuoted(nil, name.Text); len(quoted) <= maxText && len(children) < maxElements {
			children = append(children, jsonNode{Name: display(string(name.Text)), selector: string(quoted)})
		}
	}
	if all = int64(len(names[0].Elems)); all > 0 {
		return children, all, nil
	}
	length, err := q.forEach(1, "JSON.ARRLEN", key, path)
	if err != nil {
		return nil, 0, err
	}
	all, _ = length[0].Int()
	for i := range int(min(all, maxElements)) {
		children = append(children, jsonNode{Name: strconv.Itoa(i), selector: strconv.Itoa(i)})
	}
	return children, all, nil
}

// childAt returns the child of a node that has a name or an index, as a list of one or none.
func childAt(q *query, key, path, name string) ([]jsonNode, error) {
	kind, err := q.forEach(1, "JSON.TYPE", key, path)
	if err != nil {
		return nil, err
	}
	child := jsonNode{Name: display(name), selector: string(jsontext.AppendQuoted(nil, []byte(name)))}
	if index, err := strconv.ParseUint(name, 10, 31); err == nil && string(kind[0].Text) == "array" {
		child.selector = strconv.FormatUint(index, 10)
	}
	_, err = q.forEach(1, "JSON.TYPE", key, pathTo(path, &child))
	if errors.Is(err, errChanged) {
		return []jsonNode{}, nil
	}
	return []jsonNode{child}, err
}

// pathTo returns the path to some children of a node, or to the root if parent is empty.
func pathTo(parent string, children ...*jsonNode) string {
	if parent == "" {
		return "$"
	}
	selectors := make([]string, len(children))
	for i, n := range children {
		selectors[i] = n.selector
	}
	return parent + "[" + strings.Join(selectors, ",") + "]"
}

// forEach executes a command whose path should have n matches, and returns their results.
func (q *query) forEach(n int, args ...string) ([]resp.Value, error) {
	reply, err := q.do(args...)
	if err == nil && len(reply.Elems) != n {
		err = errChanged
	}
	return reply.Elems, err
}

// readTexts sets the texts of some children of a node.
func readTexts(q *query, key, parent string, children []*jsonNode) error {
	if len(children) == 0 {
		return nil
	}
	reply, err := q.do("JSON.GET", key, pathTo(parent, children...))
	if err != nil {
		return err
	}
	texts := jsontext.Children(reply.Text)
	for _, n := range children {
		if !texts.Next() {
			return errChanged
		}
		n.Text = shorten(string(texts.Value), maxText, visible.Escaped)
		if len(texts.Value) <= maxText {
			n.Whole = ""
		}
	}
	return nil
}

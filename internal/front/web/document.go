package web

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// jsonNode is a value within a JSON document. A page asks for the children of one node at a time, so a document of any size opens at once.
type jsonNode struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Bytes int64  `json:"bytes"`
	// Text is the beginning of the node's JSON. It is empty for one of more than maxString bytes.
	Text string `json:"text"`
	// Path leads to the node, if it has children.
	Path string `json:"path"`

	selector string // within its parent
}

var errChanged = &failure{http.StatusConflict, "the document has changed: open it again"}

// maxListed is the number of members up to which an object's names are read. No command returns only the first ones.
const maxListed = 5000

// readDocument returns the first children of the node at a path, or the root for the empty path. With the parameter child, it returns
// only the member with that name, or the element with that index.
func readDocument(q *query, key, path string) (any, error) {
	v := value{Type: rdb.JSONType, Length: 1, Columns: []string{}, Rows: [][]string{}, Nodes: []jsonNode{{Name: "$"}}}
	var err error
	switch {
	case path != "" && q.Has("child"):
		v.Nodes, err = childAt(q, key, path, q.Get("child"))
	case path != "":
		v.Nodes, v.Length, err = childrenAt(q, key, path)
	}
	if err != nil {
		return nil, err
	}
	var all, short []*jsonNode
	for i := range v.Nodes {
		all = append(all, &v.Nodes[i])
	}
	if len(all) == 0 {
		return v, nil
	}
	kinds, err := q.forEach(len(all), "JSON.TYPE", key, pathTo(path, all...))
	if err != nil {
		return nil, err
	}
	for i, n := range all {
		n.Type = string(kinds[i].Text)
	}
	sizes, err := q.forEach(len(all), "JSON.DEBUG", "MEMORY", key, pathTo(path, all...))
	if err != nil {
		return nil, err
	}
	for i, n := range all {
		if n.Bytes, _ = sizes[i].Int(); n.Bytes <= maxString {
			short = append(short, n)
		}
		if (n.Type == "object" || n.Type == "array") && n.Bytes > int64(len("{}")) {
			n.Path = pathTo(path, n)
		}
	}
	return v, readTexts(q, key, path, short)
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
			children = append(children, jsonNode{Name: display(string(name.Text), maxText), selector: string(quoted)})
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
	child := jsonNode{Name: display(name, maxText), selector: string(jsontext.AppendQuoted(nil, []byte(name)))}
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
		n.Text = display(string(texts.Value), maxText)
	}
	return nil
}

package aggregate

import (
	"slices"
	"strings"
	"testing"

	_ "github.com/quorddb/quord/internal/base/seed" // fixes the seed of the property tests
	"github.com/quorddb/quord/internal/redis/resp"
)

const plenty = 64 << 20

// command cuts a line into words at spaces. Backquotes enclose a word with spaces.
func command(line string) (args [][]byte) {
	for i, part := range strings.Split(line, "`") {
		if i%2 == 1 {
			args = append(args, []byte(part))
			continue
		}
		for word := range strings.FieldsSeq(part) {
			args = append(args, []byte(word))
		}
	}
	return args
}

var testParameters = map[string]string{"two": "2", "name": "Ann"}

// parse adds all steps, and binds testParameters.
func parse(args [][]byte) (*Plan, error) {
	p := &Plan{}
	for len(args) > 0 {
		used, err := p.Add(args)
		if err != nil {
			return nil, err
		}
		if used == 0 {
			return nil, errorf("no step: %.64s", args[0])
		}
		args = args[used:]
	}
	return p, p.Bind(testParameters)
}

func mustParse(t testing.TB, line string) *Plan {
	t.Helper()
	p, err := parse(command(line))
	if err != nil {
		t.Fatalf("%.200s: %v", line, err)
	}
	return p
}

// show formats a reply: a string as it is, null as nil, and a list in brackets.
func show(reply resp.Value) string {
	switch reply.Kind {
	case '_':
		return "nil"
	case '*':
		var elements []string
		for _, e := range reply.Elems {
			elements = append(elements, show(e))
		}
		return "[" + strings.Join(elements, ",") + "]"
	}
	return string(reply.Text)
}

func parseReply(encoded []byte) resp.Value {
	reply, rest, err := resp.Parse(encoded)
	if err != nil || len(rest) > 0 {
		panic("not one reply: " + string(encoded))
	}
	return reply
}

func showValue(v Value) string { return show(parseReply(v.AppendReply(nil))) }

// showRows formats the rows as a client gets them, like "a=1 b=2; a=3".
func showRows(table *Table) string {
	var rows []string
	for i := range table.Rows {
		var pairs []string
		for pair := range slices.Chunk(parseReply(table.AppendRow(nil, i)).Elems, 2) {
			pairs = append(pairs, show(pair[0])+"="+show(pair[1]))
		}
		rows = append(rows, strings.Join(pairs, " "))
	}
	return strings.Join(rows, "; ")
}

func texts(elements ...string) Value {
	var values []Value
	for _, s := range elements {
		values = append(values, Text(s))
	}
	return List(values...)
}

package aggregate

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// model performs steps in the simplest way: each on all rows at once. Its rows always have the columns a, b and c.
type model struct {
	rows  [][]Value
	total int
	steps string
}

var modelColumns = []string{"a", "b", "c"}

var drawScalar = rapid.SampledFrom([]Value{Null(), Number(-1), Number(0), Number(1), Number(2), Number(10), Text("x"), Text("y"), Text("")})

var drawValue = rapid.OneOf(drawScalar, drawScalar, drawScalar, rapid.Just(Value{}),
	rapid.Map(rapid.SliceOfN(drawScalar, 0, 3), func(elements []Value) Value { return List(elements...) }))

func drawColumn(t *rapid.T) int { return rapid.IntRange(0, 2).Draw(t, "column") }

func (m *model) filter(t *rapid.T) {
	column, before := drawColumn(t), len(m.rows)
	m.steps += fmt.Sprintf(" FILTER `exists(@%s) && @%[1]s != 1`", modelColumns[column])
	dropped := []Value{{}, Null(), Number(1), Number(math.NaN())} // NaN equals every number
	m.rows = slices.DeleteFunc(m.rows, func(row []Value) bool { return slices.Contains(dropped, row[column]) })
	m.total -= before - len(m.rows)
}

func (m *model) arrange(t *rapid.T) {
	columns := rapid.SliceOfN(rapid.IntRange(0, 2), 0, 2).Draw(t, "keys")
	descending := []bool{rapid.Bool().Draw(t, "descending"), rapid.Bool().Draw(t, "descending")}
	offset, count := rapid.IntRange(0, 3).Draw(t, "offset"), rapid.IntRange(1, 20).Draw(t, "count")
	m.steps += fmt.Sprintf(" SORTBY %d", 2*len(columns))
	for i, column := range columns {
		m.steps += " @" + modelColumns[column] + map[bool]string{false: " ASC", true: " DESC"}[descending[i]]
	}
	m.steps += fmt.Sprintf(" LIMIT %d %d", offset, count)
	for i, column := range slices.Backward(columns) {
		slices.SortStableFunc(m.rows, func(x, y []Value) int { return Compare(x[column], y[column], descending[i]) })
	}
	m.rows = m.rows[min(offset, len(m.rows)):min(offset+count, len(m.rows))]
}

// group groups by a and b, and reduces one column to c.
func (m *model) group(t *rapid.T) {
	name, column := rapid.SampledFrom(strings.Fields("COUNT COUNT_DISTINCT TOLIST SUM AVG MIN MAX")).Draw(t, "reducer"), drawColumn(t)
	argument := "1 @" + modelColumns[column]
	if name == "COUNT" {
		argument = "0"
	}
	m.steps += fmt.Sprintf(" GROUPBY 2 @a @b REDUCE %s %s AS c", name, argument)
	keysOf := func(v Value) []Value {
		if keys := slices.Collect(v.elements()); len(keys) > 0 {
			return keys
		}
		return []Value{Null()}
	}
	var order [][2]Value
	members := map[[2]Value][]Value{}
	for _, row := range m.rows {
		for _, a := range keysOf(row[0]) {
			for _, b := range keysOf(row[1]) {
				key := [2]Value{a, b}
				order, members[key] = append(order, key), append(members[key], row[column])
			}
		}
	}
	m.rows = nil
	for _, key := range distinct(order) {
		m.rows = append(m.rows, []Value{key[0], key[1], reduceAll(name, members[key])})
	}
	m.total = len(m.rows)
}

func distinct[T comparable](all []T) (first []T) {
	for _, v := range all {
		if !slices.Contains(first, v) {
			first = append(first, v)
		}
	}
	return first
}

func reduceAll(name string, values []Value) Value {
	sum, numbers, least, greatest := 0.0, 0.0, math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if n := v.float(); v.kind() == number {
			sum, numbers = sum+n, numbers+1
			if !math.IsNaN(n) {
				least, greatest = min(least, n), max(greatest, n)
			}
		}
	}
	if numbers == 0 {
		sum = math.NaN()
	}
	present := slices.DeleteFunc(distinct(values), func(v Value) bool { return v == Value{} || v == Null() })
	return map[string]Value{
		"COUNT": Number(float64(len(values))), "COUNT_DISTINCT": Number(float64(len(present))),
		"TOLIST": List(distinct(slices.Collect(List(values...).elements()))...),
		"SUM":    Number(sum), "AVG": Number(sum / numbers), "MIN": Number(least), "MAX": Number(greatest),
	}[name]
}

// drawModel draws rows and steps, and returns the rows with the model after the steps.
func drawModel(t *rapid.T) ([][]Value, model) {
	count := rapid.IntRange(0, 60).Draw(t, "rows")
	rows := rapid.SliceOfN(rapid.SliceOfN(drawValue, 3, 3), count, count).Draw(t, "values")
	m := model{rows: slices.Clone(rows), total: len(rows)}
	for i := range rapid.IntRange(1, 3).Draw(t, "parts") {
		if i > 0 {
			m.group(t)
		}
		for _, step := range []func(*rapid.T){m.filter, m.arrange, m.filter} {
			if rapid.Bool().Draw(t, "step") {
				step(t)
			}
		}
	}
	return rows, m
}

func (m *model) run(t *rapid.T, rows [][]Value) (*Plan, *Table) {
	p, err := parse(command(m.steps))
	if err != nil {
		t.Fatalf("%s: %v", m.steps, err)
	}
	table, err := p.Run(modelColumns, slices.Values(rows), plenty)
	if err != nil {
		t.Fatalf("%s: %v", m.steps, err)
	}
	return p, table
}

// The heap, the streaming and the encoded keys must not change a result, or its order.
func TestStepsAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 5 {
			rows, m := drawModel(t)
			_, got := m.run(t, rows)
			if !slices.EqualFunc(got.Rows, m.rows, slices.Equal) || got.Total != m.total {
				want := &Table{Columns: modelColumns, Rows: m.rows}
				t.Fatalf("%s:\n got %d, %s\nwant %d, %s", m.steps, got.Total, showRows(got), m.total, showRows(want))
			}
		}
	})
}

// If each leader sends only the rows that Head asks for, the result must be that of all rows. Otherwise a split would change it.
func TestTheHeadOfEachLeaderIsEnough(t *testing.T) {
	const leaders = 3
	rapid.Check(t, func(t *rapid.T) {
		for range 5 {
			rows, m := drawModel(t)
			p, want := m.run(t, rows)
			head, ok := p.Head()
			if !ok {
				continue
			}
			order := make([]int, len(rows))
			for i := range order {
				order[i] = i
			}
			for _, key := range slices.Backward(head.SortBy) {
				column := slices.Index(modelColumns, key.Property)
				slices.SortStableFunc(order, func(i, j int) int { return Compare(rows[i][column], rows[j][column], key.Descending) })
			}
			var taken [leaders]int
			sent := slices.Clone(rows)
			for _, i := range order {
				taken[i%leaders]++
				if taken[i%leaders] > head.Rows {
					sent[i] = nil
				}
			}
			sent = slices.DeleteFunc(sent, func(row []Value) bool { return row == nil })
			_, got := m.run(t, sent)
			if !p.Grouped() {
				got.Total += len(rows) - len(sent)
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%s:\n got %d, %s\nwant %d, %s", m.steps, got.Total, showRows(got), want.Total, showRows(want))
			}
		}
	})
}

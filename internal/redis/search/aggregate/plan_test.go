package aggregate

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

var (
	shopColumns = []string{"id", "city", "price", "tags"}
	shopRows    = [][]Value{
		{Text("a"), Text("Rome"), Number(30), texts("x", "y")},
		{Text("b"), Text("Oslo"), Number(10), texts("y")},
		{Text("c"), Text("Rome"), Number(10), List()},
		{Text("d"), {}, Number(20), texts("z", "x")},
		{Text("e"), Text("Oslo")},
	}
)

// Each case is a rule of Redis that applications rely on.
func TestSteps(t *testing.T) {
	for _, c := range []struct {
		steps string
		total int
		want  string
	}{
		{"LIMIT 3 9", 5, "id=d price=20 tags=[z,x]; id=e city=Oslo"},
		{"LIMIT 4 1 APPLY upper(@id) APPLY 1 AS city", 5, "id=e city=1 upper(@id)=E"},
		{"filter `@id == 'e'` apply NULL as price", 1, "id=e city=Oslo price=nil"},
		{"LIMIT 0 0", 5, ""},
		{"SORTBY 1 @id LIMIT 0 0", 5, ""},
		{"GROUPBY 1 @city", 3, "city=Rome; city=Oslo; city=nil"},
		{"GROUPBY 1 @city FILTER exists(@city) LIMIT 1 1", 2, "city=Oslo"},
		{"GROUPBY 0 REDUCE count 0 REDUCE Sum 1 price", 1, "__generated_aliascount=5 __generated_aliassumprice=70"},
		{"APPLY 1 AS ÄB GROUPBY 0 REDUCE COUNT_DISTINCT 1 @ÄB", 1, "__generated_aliascount_distinctÄb=1"},
		{"GROUPBY 0", 1, ""},
		{"FILTER 0 GROUPBY 0 REDUCE COUNT 0", 0, ""},
		{"GROUPBY 0 REDUCE AVG 1 @price AS a REDUCE MIN 1 @price AS l REDUCE MAX 1 @price AS h", 1, "a=17.5 l=10 h=30"},
		{"GROUPBY 0 REDUCE AVG 1 @id AS a REDUCE SUM 1 @id AS s REDUCE MIN 1 @id AS l REDUCE MAX 1 @tags AS h", 1, "a=nan s=nan l=inf h=-inf"},
		{"APPLY `case(@id == 'a', 0/0, '-2')` AS n GROUPBY 0 REDUCE MAX 1 @n AS h REDUCE SUM 1 @n AS s", 1, "h=-2 s=nan"},
		{"GROUPBY 0 REDUCE TOLIST 1 @tags AS t REDUCE TOLIST 1 @price AS p REDUCE COUNT_DISTINCT 1 @tags AS n", 1, "t=[x,y,z] p=[30,10,20] n=4"},
		{"GROUPBY 1 @tags REDUCE TOLIST 1 @id AS ids", 4, "tags=x ids=[a,d]; tags=y ids=[a,b]; tags=nil ids=[c,e]; tags=z ids=[d]"},
		{"LIMIT 0 1 APPLY split('1,2') AS n GROUPBY 2 @tags @n", 4, "tags=x n=1; tags=x n=2; tags=y n=1; tags=y n=2"},
		{"APPLY `case(@id < 'c', 0, case(@id < 'e', -0, '0'))` AS n GROUPBY 1 @n REDUCE COUNT 0 AS c", 2, "n=0 c=4; n=0 c=1"},
		{"GROUPBY 1 @city REDUCE COUNT 0 AS n GROUPBY 1 @n REDUCE TOLIST 1 @city AS c", 2, "n=2 c=[Rome,Oslo]; n=1 c=[nil]"},
		{"SORTBY 1 @price GROUPBY 0 REDUCE TOLIST 1 @id AS ids", 1, "ids=[b,c,d,a,e]"},
		{"SORTBY 2 @price DESC GROUPBY 0 REDUCE TOLIST 1 @id AS ids", 1, "ids=[a,d,b,c,e]"},
		{"SORTBY 4 @city desc @price asc GROUPBY 0 REDUCE TOLIST 1 @id AS ids", 1, "ids=[c,a,b,e,d]"},
		{"GROUPBY 1 @city SORTBY 1 @city", 3, "city=nil; city=Oslo; city=Rome"},
		{"GROUPBY 1 @id SORTBY 2 @id DESC MAX 2", 5, "id=e; id=d"},
		{"GROUPBY 1 @id SORTBY 2 @id DESC MAX 1 LIMIT 1 2", 5, "id=d; id=c"},
		{"GROUPBY 1 @id LIMIT 1 3 SORTBY 2 @id DESC MAX 2", 5, "id=d; id=c"},
		{"GROUPBY 1 @id LIMIT 0 1 SORTBY 2 @id DESC", 5, "id=e"},
		{"GROUPBY 1 @id LIMIT 0 1 LIMIT 3 9223372036854775807", 5, "id=d; id=e"},
		{"GROUPBY 1 @id SORTBY 1 @id FILTER `@id != 'a'` LIMIT 0 2", 4, "id=b"},
		{"GROUPBY 1 @id SORTBY 0 MAX 1", 5, "id=a"},
		{"SORTBY 1 @price MAX 2 GROUPBY 1 @id SORTBY 2 @id DESC", 2, "id=c; id=b"},
		// The router and the hybrid query of RedisVL.
		{
			"GROUPBY 1 @city REDUCE AVG 1 price AS distance SORTBY 1 @distance MAX 2 " +
				"FILTER `(@city == 'Rome' && @distance < 15.5) || (@city == 'Oslo' && @distance < 15.5)`",
			2, "city=Oslo distance=10",
		},
		{
			"FILTER exists(@price) APPLY `(2 - @price)/2` AS near APPLY `0.30000000000000004*1 + 0.7*@near` AS score SORTBY 2 @score DESC MAX 1",
			4, "id=b city=Oslo price=10 tags=[y] near=-4 score=-2.5",
		},
	} {
		table, err := mustParse(t, c.steps).Run(shopColumns, slices.Values(shopRows), plenty)
		if err != nil {
			t.Errorf("%s: %v", c.steps, err)
		} else if got := showRows(table); got != c.want || table.Total != c.total {
			t.Errorf("%s:\n got %d, %s\nwant %d, %s", c.steps, table.Total, got, c.total, c.want)
		}
	}
}

// Applications that were written for Redis expect ten rows after a bare SORTBY, and all rows without one.
func TestDefaultNumberOfRows(t *testing.T) {
	for steps, want := range map[string]int{
		"": 25, "GROUPBY 1 @n": 25, "SORTBY 0": 25, "SORTBY 1 @n": 10, "SORTBY 1 @n MAX 0": 10, "SORTBY 1 @n GROUPBY 1 @n": 10,
		"SORTBY 1 @n MAX 20": 20, "SORTBY 1 @n LIMIT 0 20": 20, "LIMIT 0 20 SORTBY 1 @n": 20,
	} {
		table, err := mustParse(t, steps).Run(countingColumns, counting(25, ""), plenty)
		if err != nil {
			t.Fatal(err)
		}
		if len(table.Rows) != want {
			t.Errorf("%s: got %d rows, want %d", steps, len(table.Rows), want)
		}
	}
}

// A step that is wrong must be refused with its cause, before any leader is asked.
func TestErrorsOfSteps(t *testing.T) {
	const noArgument = ": Expected an argument, but none provided"
	half := "FILTER " + strings.Repeat("1+", maxOperands/2) + "1 "
	for _, c := range [][2]string{
		{"APPLY", "Bad arguments for APPLY/FILTER" + noArgument},
		{"FILTER", "Bad arguments for APPLY/FILTER" + noArgument},
		{"APPLY 1 AS", "Bad arguments for AS" + noArgument},
		{"GROUPBY 9223372036854775807 @a", "Bad arguments for GROUPBY" + noArgument},
		{"GROUPBY @a", "Bad arguments for GROUPBY: Could not convert argument to expected type"},
		{"GROUPBY -1", "Bad arguments for GROUPBY: Value is outside acceptable bounds"},
		{"GROUPBY 1 a", "Bad arguments for GROUPBY: Unknown property `a`. Did you mean `@a`?"},
		{"GROUPBY 2 @a @a", "Property `a` specified more than once"},
		{"GROUPBY 1 @a REDUCE COUNT 0 AS a", "Property `a` specified more than once"},
		{"GROUPBY 0 REDUCE", "Bad arguments for REDUCE" + noArgument},
		{"GROUPBY 0 REDUCE COUNT", "Bad arguments for COUNT" + noArgument},
		{"GROUPBY 0 REDUCE COUNT 1 @a", "Count accepts 0 values only"},
		{"GROUPBY 0 REDUCE SUM 0", "Missing arguments for SUM"},
		{"GROUPBY 0 REDUCE SUM 2 @a @b", "Bad arguments for SUM: it takes one property"},
		{"GROUPBY 0 REDUCE HLL 1 @a", "No such reducer: HLL. Supported are AVG, COUNT, COUNT_DISTINCT, COUNT_DISTINCTISH, FIRST_VALUE, MAX, MIN, QUANTILE, STDDEV, SUM, TOLIST"},
		{"GROUPBY 0 REDUCE QUANTILE 1 @a", "Bad arguments for QUANTILE: Expected an argument, but none provided"},
		{"GROUPBY 0 REDUCE QUANTILE 2 @a 50", "Percentage must be between 0.0 and 1.0"},
		{"GROUPBY 0 REDUCE QUANTILE 2 @a nan", "Percentage must be between 0.0 and 1.0"},
		{"GROUPBY 0 REDUCE FIRST_VALUE 2 @a BY", "Missing arguments for FIRST_VALUE"},
		{"GROUPBY 0 REDUCE FIRST_VALUE 4 @a BY @a UP", "Bad arguments for FIRST_VALUE: Unknown argument `UP`"},
		{"GROUPBY 1 @a FILTER @b", "Property `b` not loaded nor in pipeline"},
		{"GROUPBY 1 @a SORTBY 1 @b", "Property `b` not loaded nor in schema"},
		{"GROUPBY 1 @a GROUPBY 0 REDUCE MAX 1 @b", "No such property `b`"},
		{"SORTBY 2 @a", "Bad arguments for SORTBY" + noArgument},
		{"SORTBY 1 a", "MISSING ASC or DESC after sort field (a)"},
		{"SORTBY 1 DESC", "Bad arguments for SORTBY: DESC must follow a property"},
		{"SORTBY 1 @a MAX x", "Bad arguments for MAX: Could not convert argument to expected type"},
		{"SORTBY 1 @a FILTER 1 SORTBY 1 @b", "Multiple SORTBY steps are not allowed. Sort multiple fields in a single step"},
		{"LIMIT 1", "LIMIT requires two arguments"},
		{"LIMIT 0 -1", "LIMIT needs two numeric arguments"},
		{"LIMIT 1 0", "The `offset` of the LIMIT must be 0 when `num` is 0"},
		{"SORTBY 9" + strings.Repeat(" @a", 9), "Cannot sort by more than 8 fields"},
		{"GROUPBY 65" + strings.Repeat(" @a", 65), "Cannot group by more than 64 properties"},
		{"GROUPBY 0" + strings.Repeat(" REDUCE COUNT 0", 257), "GROUPBY cannot have more than 256 reducers"},
		{strings.Repeat("FILTER 1 ", 65), "FT.AGGREGATE cannot have more than 64 steps"},
		{half + half, "Syntax error at offset 19998 near '1': the expressions have more than 20000 operands"},
	} {
		if _, err := parse(command(c[0])); err == nil || err.Error() != c[1] {
			t.Errorf("%.60s: got %v, want %s", c[0], err, c[1])
		}
	}
}

// Options such as LOAD and DIALECT stand between the steps. A step that took their words would make valid commands fail.
func TestAddTakesOneStep(t *testing.T) {
	for line, want := range map[string]int{
		"": 0, "LOAD 1 @a": 0, "REDUCE COUNT 0": 0, "APPLY 1 DIALECT 2": 2, "APPLY 1 AS a APPLY 2": 4, "FILTER 1 AS a": 2,
		"GROUPBY 1 @a REDUCE COUNT 0 AS n REDUCE MAX 1 @b WITHCURSOR": 12, "SORTBY 2 @a ASC MAX 1 LIMIT 0 1": 6, "LIMIT 0 1 PARAMS": 3,
	} {
		if used, err := new(Plan).Add(command(line)); err != nil || used != want {
			t.Errorf("%s: got %d, %v, want %d", line, used, err, want)
		}
	}
}

// The leaders send the columns of Inputs and the rows of Head. Too little makes the result wrong, and too much makes it slow.
func TestWhatAPlanNeeds(t *testing.T) {
	for _, c := range []struct {
		steps, inputs string
		head          *Head
	}{
		{"", "", nil},
		{"APPLY @a+@b AS a APPLY @a AS c FILTER @c>@d SORTBY 2 @e @b", "a b d e", nil},
		{"APPLY 1 AS a GROUPBY 2 @a @b REDUCE COUNT 0 AS n REDUCE SUM 1 c AS s SORTBY 2 @n @s", "b c", nil},
		{"LIMIT 5 20 GROUPBY 1 @a LIMIT 0 1", "a", &Head{Rows: 25, Offset: 5}},
		{"LIMIT 0 0", "", &Head{}},
		{"SORTBY 3 @a DESC @b", "a b", &Head{Rows: 10, SortBy: []SortKey{{"a", true}, {"b", false}}}},
		{"SORTBY 1 @a APPLY @b LIMIT 1 2", "a b", &Head{Rows: 3, Offset: 1, SortBy: []SortKey{{"a", false}}}},
	} {
		p := mustParse(t, c.steps)
		if got := strings.Join(p.Inputs(), " "); got != c.inputs {
			t.Errorf("%s: got the inputs %q, want %q", c.steps, got, c.inputs)
		}
		if head, ok := p.Head(); ok != (c.head != nil) || ok && !reflect.DeepEqual(head, *c.head) {
			t.Errorf("%s: got the head %v, %v, want %v", c.steps, head, ok, c.head)
		}
		if p.Grouped() != strings.Contains(c.steps, "GROUPBY") {
			t.Errorf("%s: Grouped is %v", c.steps, p.Grouped())
		}
		if inputs := p.Inputs(); len(inputs) > 0 && p.Check(inputs[1:]) == nil {
			t.Errorf("%s: Check accepts columns without %s", c.steps, inputs[0])
		}
	}
}

// No steps may crash a node, give a reply beyond the room, or give different results for the same rows.
func FuzzPlan(f *testing.F) {
	f.Fuzz(func(t *testing.T, line string) {
		p, err := parse(command(line))
		if err != nil {
			return
		}
		b := budget{room: 1 << 16, work: 1 << 16}
		table, err := p.runWithin(shopColumns, slices.Values(shopRows), b)
		again, errAgain := p.runWithin(shopColumns, slices.Values(shopRows), b)
		if err != errAgain || !reflect.DeepEqual(table, again) {
			t.Fatalf("got %v, %v, and then %v, %v", table, err, again, errAgain)
		}
		if err != nil {
			return
		}
		replyBytes := 0
		for i, row := range table.Rows {
			reply := table.AppendRow(nil, i)
			replyBytes += len(reply)
			if len(row) != len(table.Columns) || parseReply(reply).Kind != '%' {
				t.Fatalf("the row %q does not fit the columns %q", reply, table.Columns)
			}
		}
		if replyBytes > table.Size || table.Size > b.room || table.Total < len(table.Rows) {
			t.Fatalf("%d rows with %d bytes have the total %d and the size %d", len(table.Rows), replyBytes, table.Total, table.Size)
		}
	})
}

package lua

// The syntax tree of a program. The parser resolves the names, so the tree refers to variables and not to their names.
//
// The line of a node is the one that Lua 5.1 reports for an error in its evaluation. In expressions over several lines,
// this may be the line of the token that follows.

// expression is a node with a value.
type expression interface{}

type (
	constant struct{ value Value }
	// varargs is "...".
	varargs struct{}
	// local is a variable of the same function.
	local struct{ v *variable }
	// upvalue is a variable of an enclosing function.
	upvalue struct {
		index int
		name  string
	}
	global struct {
		name string
		line int
	}
	index struct {
		table, key expression
		line       int
	}
	// call is the call of a function, or of a method if method is not empty.
	call struct {
		function  expression
		method    string
		arguments []expression
		line      int
		selfLine  int // line of the method's name
	}
	closure struct{ f *function }
	unary   struct {
		op      token
		operand expression
		line    int
	}
	binary struct {
		op          token
		left, right expression
		line        int
	}
	// logical is "and" or "or".
	logical struct {
		or          bool
		left, right expression
	}
	// concat is a sequence of operands of "..".
	concat struct {
		operands []expression
		line     int
	}
	// single is an expression in parentheses, which has exactly one value.
	single      struct{ e expression }
	constructor struct {
		items       []item
		array, hash int // number of items without and with a key
		line        int
	}
)

// item is an element of a table constructor. key is nil for an element of the array.
type item struct {
	key, value expression
	line       int
}

// variable is a local variable.
type variable struct {
	name string
	// captured is set if an inner function refers to the variable. Then it lives in a cell.
	captured bool
	register uint8
}

// capture says where a new function finds one of its upvalues.
type capture struct {
	local *variable // of the enclosing function, or nil
	index int       // otherwise: index among the upvalues of the enclosing function
	name  string
}

// function is the definition of a function.
type function struct {
	name     string // of the text
	line     int    // where the definition begins; 0 for the whole text
	lastLine int
	params   []*variable
	vararg   bool
	// arg is a variable of every function with varargs, except the whole text. If the function does not use "...",
	// needsArg is set, and the variable holds the varargs as a table.
	arg      *variable
	needsArg bool
	captures []capture
	body     []statement
}

// statement is a node without a value.
type statement interface{}

type (
	// assign is an assignment to one or more variables.
	assign struct {
		targets, values []expression
		line            int
	}
	// declare is "local a, b = ...".
	declare struct {
		variables []*variable
		values    []expression
		line      int
	}
	// declareFunction is "local function f".
	declareFunction struct {
		v    *variable
		f    *function
		line int
	}
	callStatement struct{ c *call }
	block         struct{ body []statement }
	branch        struct {
		conditions []expression
		bodies     [][]statement // one more than conditions if there is an "else"
	}
	whileLoop struct {
		condition expression
		body      []statement
		line      int
	}
	repeatLoop struct {
		condition expression
		body      []statement
	}
	numericFor struct {
		v                  *variable
		start, limit, step expression
		body               []statement
		line               int
	}
	genericFor struct {
		variables []*variable
		values    []expression
		body      []statement
		line      int
	}
	breakStatement  struct{ line int }
	returnStatement struct {
		values []expression
		line   int
	}
)

package lua

import "unsafe"

// Kind is the type of a Value.
type Kind uint8

// The types of Lua. Coroutines have the kind Thread. The only userdata is Null.
const (
	Nil Kind = iota
	Boolean
	Number
	String
	TableKind
	FunctionKind
	Thread
	Userdata
	// kindCell is the kind of a cell. Only registers hold cells, and no program sees one.
	kindCell
)

// String returns the name that the function type returns.
func (k Kind) String() string {
	return [...]string{"nil", "boolean", "number", "string", "table", "function", "thread", "userdata", "variable"}[k]
}

// Value is a Lua value. The zero Value is nil.
type Value struct {
	// of is nil for nil, and points to numberObject for a number, trueObject or falseObject for a boolean. Otherwise it is
	// the header of the value, which begins the stringObject, Table, Function, thread or cell.
	of  *object
	num float64 // the number, or 0
}

// object is the header of every value that is not a number.
type object struct {
	kind   Kind
	hashed bool   // hash is set
	frozen bool   // the object is shared by all States; a Table cannot be modified
	hash   uint32 // of the content of a string; for others a serial number (see State.identify)
}

// stringObject is a string. It never changes, except for the cached hash.
type stringObject struct {
	object
	s string
}

// cell holds a local variable that a function refers to after the end of its block.
type cell struct {
	object
	v Value
}

var (
	numberObject = object{kind: Number}
	trueObject   = object{kind: Boolean, hashed: true, hash: 1}
	falseObject  = object{kind: Boolean, hashed: true}
)

// Null is a value that stands for nothing, but that a table can contain, unlike nil.
var Null = Value{of: &object{kind: Userdata, hashed: true, frozen: true}}

// Bool returns a boolean.
func Bool(b bool) Value {
	if b {
		return Value{of: &trueObject}
	}
	return Value{of: &falseObject}
}

// Num returns a number.
func Num(n float64) Value { return Value{&numberObject, n} }

// Constant returns a string that all States may share. It does not count as memory of a program.
func Constant(s string) Value {
	o := &stringObject{object{kind: String, hashed: true, frozen: true, hash: hashOf(s)}, s}
	return Value{of: &o.object}
}

// Kind returns the type of the value.
func (v Value) Kind() Kind {
	if v.of == nil {
		return Nil
	}
	return v.of.kind
}

// IsNil reports whether the value is nil.
func (v Value) IsNil() bool { return v.of == nil }

// Truth reports whether the value counts as true in a condition: all do except nil and false.
func (v Value) Truth() bool { return v.of != nil && v.of != &falseObject }

// Number returns the number, or 0 if the value is no number.
func (v Value) Number() float64 { return v.num }

// Str returns the string, or "" if the value is no string.
func (v Value) Str() string {
	if v.isString() {
		return v.str().s
	}
	return ""
}

// Bytes returns the characters of a string. They must not be modified.
func (v Value) Bytes() []byte {
	s := v.Str()
	return unsafe.Slice(unsafe.StringData(s), len(s))
}

// IsText reports whether the value is a string or a number.
func (v Value) IsText() bool { return v.isString() || v.isNumber() }

// Text returns a string, or a number as text. It returns "" for other values.
func (v Value) Text() string {
	if v.isNumber() {
		return FormatNumber(v.num)
	}
	return v.Str()
}

// Table returns the table, or nil if the value is none.
func (v Value) Table() *Table {
	if v.isTable() {
		return v.table()
	}
	return nil
}

func (v Value) isNumber() bool   { return v.of == &numberObject }
func (v Value) isString() bool   { return v.of != nil && v.of.kind == String }
func (v Value) isTable() bool    { return v.of != nil && v.of.kind == TableKind }
func (v Value) isFunction() bool { return v.of != nil && v.of.kind == FunctionKind }

// The next functions return the object behind a value of the right kind. The header is its first field, so both have the
// same address. This saves a pointer in every string and an access to memory for every table.

func (v Value) str() *stringObject  { return (*stringObject)(unsafe.Pointer(v.of)) }
func (v Value) table() *Table       { return (*Table)(unsafe.Pointer(v.of)) }
func (v Value) function() *Function { return (*Function)(unsafe.Pointer(v.of)) }
func (v Value) thread() *thread     { return (*thread)(unsafe.Pointer(v.of)) }
func (v Value) cell() *cell         { return (*cell)(unsafe.Pointer(v.of)) }

// Value returns the table as a Value.
func (t *Table) Value() Value { return Value{of: &t.object} }

// Value returns the function as a Value.
func (f *Function) Value() Value { return Value{of: &f.object} }

// rawEqual reports whether two values are equal without metamethods.
func rawEqual(a, b Value) bool {
	if a.of == b.of {
		return a.num == b.num
	}
	return a.isString() && b.isString() && a.str().s == b.str().s
}

// hashOf returns the hash that Redis' Lua uses for a string. The order in which pairs visits a table depends on it, so
// programs see the same order as in Redis.
func hashOf(s string) uint32 {
	h := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		h ^= h<<5 + h>>2 + uint32(s[i])
	}
	return h
}

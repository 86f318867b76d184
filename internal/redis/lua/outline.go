package lua

// Use is a place in the text of a program that names a global variable.
type Use struct {
	Global string
	// Part is set if the place only reads an element of the variable, or its length. Field is the element's key if that is a literal string.
	Part  bool
	Field string
	// Called is set if the place calls that element, with these Arguments.
	Called    bool
	Arguments []Operand
	// Assigned is set if the place changes the variable or one of its elements.
	Assigned bool
}

// Operand is what the text of a program tells about an argument. It may tell nothing.
type Operand struct {
	// Text is set for a literal string.
	Text string
	// ElementOf names a global variable if the argument is an element of it with a literal number as key, or a local variable that
	// is declared as such an element and never assigned.
	ElementOf string
	// Several is set if the argument may stand for any number of values.
	Several bool
}

// Outline returns all uses of global variables in a program, or false if it is invalid.
func Outline(text string) (uses []Use, ok bool) {
	defer func() {
		if recover() != nil {
			uses, ok = nil, false
		}
	}()
	f := parse("", text)
	o := outline{elements: map[*variable]string{}, assigned: map[*variable]bool{}}
	for range 2 { // an assignment may follow a use
		o.uses = nil
		o.function(f)
	}
	return o.uses, true
}

// outline walks a syntax tree.
type outline struct {
	uses     []Use
	elements map[*variable]string // Operand.ElementOf at the declaration
	assigned map[*variable]bool
	upvalues []*variable // of the current function
}

func (o *outline) function(f *function) {
	outer := o.upvalues
	o.upvalues = nil
	for _, c := range f.captures {
		if c.local == nil {
			c.local = outer[c.index]
		}
		o.upvalues = append(o.upvalues, c.local)
	}
	o.statements(f.body)
	o.upvalues = outer
}

func (o *outline) statements(list []statement) {
	for _, s := range list {
		switch s := s.(type) {
		case *assign:
			for _, target := range s.targets {
				o.target(target)
			}
			o.expressions(s.values...)
		case *declare:
			for i := range min(len(s.variables), len(s.values)) {
				o.elements[s.variables[i]] = o.operand(s.values[i]).ElementOf
			}
			o.expressions(s.values...)
		case *declareFunction:
			o.function(s.f)
		case *callStatement:
			o.expressions(s.c)
		case *block:
			o.statements(s.body)
		case *branch:
			o.expressions(s.conditions...)
			for _, body := range s.bodies {
				o.statements(body)
			}
		case *whileLoop:
			o.expressions(s.condition)
			o.statements(s.body)
		case *repeatLoop:
			o.statements(s.body)
			o.expressions(s.condition)
		case *numericFor:
			o.expressions(s.start, s.limit, s.step)
			o.statements(s.body)
		case *genericFor:
			o.expressions(s.values...)
			o.statements(s.body)
		case *returnStatement:
			o.expressions(s.values...)
		case *breakStatement:
		default:
			panic("lua: an unknown statement")
		}
	}
}

// target walks the left side of an assignment.
func (o *outline) target(e expression) {
	if v := o.variable(e); v != nil {
		o.assigned[v] = true
		return
	}
	if i, ok := e.(*index); ok {
		o.expressions(i.key)
		e = i.table
	}
	if g, ok := e.(*global); ok {
		o.uses = append(o.uses, Use{Global: g.name, Assigned: true})
		return
	}
	o.expressions(e)
}

func (o *outline) expressions(list ...expression) {
	for _, e := range list {
		switch e := e.(type) {
		case *global:
			o.uses = append(o.uses, Use{Global: e.name})
		case *index:
			o.part(e.table, Use{Field: o.operand(e.key).Text})
			o.expressions(e.key)
		case *call:
			o.call(e)
		case *closure:
			o.function(e.f)
		case *unary:
			if e.op == '#' {
				o.part(e.operand, Use{})
			} else {
				o.expressions(e.operand)
			}
		case *binary:
			o.expressions(e.left, e.right)
		case *logical:
			o.expressions(e.left, e.right)
		case *concat:
			o.expressions(e.operands...)
		case *single:
			o.expressions(e.e)
		case *constructor:
			for _, item := range e.items {
				o.expressions(item.key, item.value)
			}
		case nil, *constant, *varargs, *local, *upvalue:
		default:
			panic("lua: an unknown expression")
		}
	}
}

// part walks an expression of which only a part is read.
func (o *outline) part(e expression, u Use) {
	if g, ok := e.(*global); ok {
		u.Global, u.Part = g.name, true
		o.uses = append(o.uses, u)
		return
	}
	o.expressions(e)
}

func (o *outline) call(c *call) {
	if i, ok := c.function.(*index); ok && c.method == "" {
		u := Use{Field: o.operand(i.key).Text, Called: true}
		for n, e := range c.arguments {
			a := o.operand(e)
			a.Several = a.Several && n == len(c.arguments)-1
			u.Arguments = append(u.Arguments, a)
		}
		o.part(i.table, u)
		o.expressions(i.key)
	} else {
		o.expressions(c.function)
	}
	o.expressions(c.arguments...)
}

// variable returns the local variable that an expression names, or nil.
func (o *outline) variable(e expression) *variable {
	switch e := e.(type) {
	case *local:
		return e.v
	case *upvalue:
		return o.upvalues[e.index]
	}
	return nil
}

func (o *outline) operand(e expression) Operand {
	if v := o.variable(e); v != nil && !o.assigned[v] {
		return Operand{ElementOf: o.elements[v]}
	}
	switch e := e.(type) {
	case *constant:
		if e.value.isString() {
			return Operand{Text: e.value.Str()}
		}
	case *index:
		g, _ := e.table.(*global)
		if key, ok := e.key.(*constant); ok && g != nil && key.value.isNumber() {
			return Operand{ElementOf: g.name}
		}
	case *call, *varargs:
		return Operand{Several: true}
	}
	return Operand{}
}

package lua

// opcode is an operation of the virtual machine.
type opcode uint8

// The instructions. R is a register of the function, K a constant, U an upvalue. a, b, c and x are the operands. A cell
// holds a variable that inner functions use; its register refers to it.
const (
	opMove        opcode = iota // R[a] = R[b]
	opConstant                  // R[a] = K[x]
	opNil                       // R[a] ... R[b] = nil
	opBool                      // R[a] = (b != 0); skip the next instruction if c != 0
	opGlobal                    // R[a] = global K[x]
	opSetGlobal                 // global K[x] = R[a]
	opIndex                     // R[a] = R[b][R[c]]
	opField                     // R[a] = R[b][K[x]], a string
	opElement                   // R[a] = R[b][x]
	opSetIndex                  // R[a][R[b]] = R[c]
	opSetField                  // R[a][K[x]] = R[c], a string
	opNewTable                  // R[a] = {} with room for b array elements and c others, as encoded by roundSize
	opSetList                   // R[a][x+i] = R[a+i] for i = 1 ... b; if b is 0, up to the end of an open list
	opSelf                      // R[a+1] = R[b]; R[a] = R[b][K[x]]
	opAdd                       // R[a] = R[b] + R[c]; the other operators follow in the same order
	opSubtract                  //
	opMultiply                  //
	opDivide                    //
	opModulo                    //
	opPower                     //
	opAddConstant               // R[a] = R[b] + K[x]; if c != 0, the program says R[b] - (-K[x])
	opNegate                    // R[a] = -R[b]
	opNot                       // R[a] = not R[b]
	opLength                    // R[a] = #R[b]
	opConcat                    // R[a] = R[b] .. ... .. R[c]
	opJump                      // go to x
	opJumpIf                    // go to x if R[a] is true
	opJumpUnless                // go to x if R[a] is false
	opEqual                     // go to x if (R[b] == R[c]) == (a != 0)
	opEqualK                    // go to x if (R[b] == K[c]) == (a != 0)
	opLess                      // go to x if (R[b] < R[c]) == (a != 0)
	opLessEqual                 // go to x if (R[b] <= R[c]) == (a != 0)
	opCall                      // R[a], ... = R[a](R[a+1], ...); b-1 arguments, c-1 results; 0: an open list
	opTailCall                  // return R[a](R[a+1], ...); b as in opCall
	opReturn                    // return R[a], ...; b-1 values; 0: an open list
	opForPrepare                // check the control values R[a] ... R[a+2] of a loop, go to x
	opForLoop                   // R[a] += R[a+2]; if it is not beyond R[a+1]: R[a+3] = R[a], go to x
	opForEach                   // R[a+3], ... = R[a](R[a+1], R[a+2]), c results; if R[a+3] is not nil: R[a+2] = R[a+3], go to x
	opClosure                   // R[a] = the function with index x
	opVarargs                   // R[a], ... = varargs; b-1 values; 0: an open list
	opCell                      // R[a] = a new cell with the value of R[a]
	opGetCell                   // R[a] = the value in the cell R[b]
	opSetCell                   // the value in the cell R[a] = R[b]
	opGetUpvalue                // R[a] = U[x]
	opSetUpvalue                // U[x] = R[a]
)

// instruction is one step of the virtual machine.
type instruction struct {
	op      opcode
	a, b, c uint8
	x       int32
}

// proto is a compiled function. It is immutable and may be shared.
type proto struct {
	source    string
	line      int // 0 for the whole text
	code      []instruction
	lines     []int32 // line of each instruction
	constants []Value
	protos    []*proto
	captures  []cellSource
	params    uint8
	registers int
	vararg    bool
	needsArg  bool // the register after the parameters gets a table with the varargs
	names     []operandName
}

// cellSource says where a new function finds the cell of an upvalue: in a register of the function that creates it, or
// among its upvalues.
type cellSource struct {
	register bool
	index    uint8
}

// operandName describes the value in a register at an instruction, for error messages.
type operandName struct {
	pc       int32
	register uint8
	description
}

// description is the origin of a value: its kind ("local", "global", "field", "method", "upvalue") and name.
type description struct{ kind, name string }

// describe returns the description of a register at an instruction.
func (p *proto) describe(pc int, register uint8) description {
	for i := len(p.names) - 1; i >= 0; i-- {
		if n := &p.names[i]; int(n.pc) == pc && n.register == register {
			return n.description
		}
	}
	return description{}
}

// calleeAt returns the description of the function that the instruction calls.
func (p *proto) calleeAt(pc int) description {
	if i := p.code[pc]; i.op == opCall || i.op == opTailCall || i.op == opForEach {
		return p.describe(pc, i.a)
	}
	return description{}
}

// place returns the beginning of an error message about a line.
func (p *proto) place(line int) string { return place(p.source, line, 60) }

// roundSize encodes the size of a table in a byte with three significant bits, rounded up. The size of a new table
// determines the order of its keys, so it is the same as in Lua 5.1.
func roundSize(n int) uint8 {
	e := 0
	for n >= 16 {
		n = (n + 1) >> 1
		e++
	}
	if n < 8 {
		return uint8(n)
	}
	return uint8((e+1)<<3 | (n - 8))
}

// sizeOf decodes the result of roundSize.
func sizeOf(b uint8) int {
	if b>>3 == 0 {
		return int(b)
	}
	return (int(b&7) + 8) << (b>>3 - 1)
}

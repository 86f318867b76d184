package lua

import (
	"errors"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

var testGlobals = sync.OnceValue(func() *Table {
	g := NewGlobals()
	g.Share()
	return g
})

// runProgram runs a program and returns its result and the number of steps that it took.
func runProgram(t *testing.T, text string, l Limits) (v Value, steps int64, err error) {
	t.Helper()
	p, err := Compile("@test", text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	s := NewState(testGlobals(), l)
	defer s.Close()
	v, err = s.Run(p.Function())
	if v.isString() { // neither a value nor an error outlives its State
		v = Constant(v.Str())
	}
	if e, failed := errors.AsType[*Error](err); failed {
		e.Value = Constant(e.Error())
	}
	return v, l.Steps - s.StepsLeft(), err
}

// One client's script must not stop the others: every program ends within its limits. Each of these
// would take much longer, or much more memory, if its work were not counted.
func TestProgramsEndWithinTheirLimits(t *testing.T) {
	for _, text := range short.First(4, []string{
		`while true do end`,
		`repeat until false`,
		`local function f() return f() end f()`,
		`local function f() pcall(f) f() end while true do pcall(f) end`,
		`while true do pcall(function() while true do end end) end`,
		`local s = 'x' while true do s = s .. s end`,
		`local t = {} while true do t[#t + 1] = 'x' .. #t end`,
		`local t = {} t[1e6] = 1 t[1e6] = nil while true do local n = #t end`,
		`return ('x'):rep(1e9)`,
		`return ('x'):rep(2e9):rep(2e9)`,
		`local s = ('x'):rep(1e6) while true do s:upper() end`,
		`local s = ('x'):rep(1e6) while true do s:find('y', 1, true) end`,
		`local s = ('a'):rep(1e5) s:find(('a-'):rep(20) .. 'b')`,
		`local s = ('a'):rep(1e5) s:find('.-.-.-.-b')`,
		`('a'):rep(1e6):gsub('', ('%0'):rep(1e5))`,
		`('a'):rep(1e6):gsub('(a*)', ('%1'):rep(1e6))`,
		`local a, b = ('x'):rep(1e7) .. 'a', ('x'):rep(1e7) .. 'b' while true do local c = a == b or a < b end`,
		`local s = ('x'):rep(1e6) local t = {} while true do t[s .. #t] = 1 end`,
		`local t = {} for i = 1, 1e6 do t[i] = -i end while true do table.sort(t) end`,
		`local t = {} for i = 1, 2e4 do t[i] = i end while true do table.insert(t, 1, 0) end`,
		`local t = {} for i = 1, 1e5 do t[i] = 'x' end while true do table.concat(t) end`,
		`local t = {} for i = 1, 1e5 do t['k' .. i] = i end for i = 1, 1e5 do t['k' .. i] = nil end while true do next(t) end`,
		`while true do string.format('%99.99f', 1e300) end`,
		`while true do loadstring(('x = 1 '):rep(1000)) end`,
		`while true do coroutine.create(function() end) end`,
		`local t = {} for i = 1, 7000 do t[i] = i end while true do local a = {unpack(t)} end`,
		`while true do math.sin(1e300) end`,
		`local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k + 1] end return t[1]`,
	}) {
		l := Limits{Steps: 2_000_000, Bytes: 32 << 20}
		start := processorTime(t)
		_, steps, err := runProgram(t, text, l)
		t.Logf("%3d ns for a step, %v: %.60s", (processorTime(t)-start).Nanoseconds()/max(steps, 1), err, text)
		var failure *Error
		if !errors.Is(err, ErrSteps) && !errors.Is(err, ErrMemory) && !errors.As(err, &failure) {
			t.Errorf("%s: %v", text, err)
		}
		_, again, _ := runProgram(t, text, l)
		if steps != again {
			t.Errorf("%s took %d steps, then %d: replicas would end it at different places", text, steps, again)
		}
	}
}

// processorTime returns the time that this process has used.
func processorTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Addresses differ between replicas, so programs must not see any.
func TestNoAddressIsVisible(t *testing.T) {
	const text = `local t, f = {}, function() end
		local r = {tostring(t), tostring(f), tostring(print), tostring(coroutine.create(f)), tostring(string.rep), tostring(t)}
		local set = {} for i = 1, 50 do set[{}] = i set[function() return i end] = -i end
		for k, v in pairs(set) do r[#r + 1] = v end
		return table.concat(r, ' ')`
	first, _, err := runProgram(t, text, Limits{Steps: 1e6, Bytes: 1e6})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if again, _, _ := runProgram(t, text, Limits{Steps: 1e6, Bytes: 1e6}); again.Str() != first.Str() {
			t.Fatalf("%s\nand then %s", first.Str(), again.Str())
		}
	}
}

// A read on one replica can be ended by its operator.
func TestInterrupt(t *testing.T) {
	calls := 0
	l := Limits{Steps: 1e9, Bytes: 1 << 20, Interrupt: func() bool { calls++; return calls == 3 }}
	if _, _, err := runProgram(t, `while true do pcall(error) end`, l); !errors.Is(err, ErrInterrupted) {
		t.Fatal(err)
	}
}

// Deeply nested input must be refused, because a stack overflow would end the process on every replica.
func TestNestedSyntaxIsRefused(t *testing.T) {
	const n = 1 << 20
	for _, text := range []string{
		"return " + strings.Repeat("(", n), "return " + strings.Repeat("{", n), "return " + strings.Repeat("- ", n) + "1",
		strings.Repeat("do ", n), "return 1" + strings.Repeat("^1", n), "return 1" + strings.Repeat("..1", n),
		strings.Repeat("if x then ", n), "return " + strings.Repeat("function() return ", n), "x" + strings.Repeat(",x", n) + "=1",
	} {
		if _, err := Compile("@test", text); err == nil {
			t.Errorf("%.30s... is accepted", text)
		}
	}
}

func BenchmarkFibonacci(b *testing.B) {
	benchmark(b, `local function f(n) if n < 2 then return n end return f(n - 1) + f(n - 2) end return f(20)`)
}

func BenchmarkLoop(b *testing.B) {
	benchmark(b, `local s = 0 for i = 1, 10000 do s = s + i % 7 end return s`)
}

func BenchmarkTables(b *testing.B) {
	benchmark(b, `local t = {} for i = 1, 1000 do t[i] = i end for i = 1, 1000 do t['k' .. i] = i end local s = 0 for k, v in pairs(t) do s = s + v end return s`)
}

func BenchmarkShort(b *testing.B) { benchmark(b, `local x = 1 return x + 1`) }

func benchmark(b *testing.B, text string) {
	p, err := Compile("@test", text)
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	steps := int64(0)
	for b.Loop() {
		s := NewState(testGlobals(), Limits{Steps: 1e9, Bytes: 1 << 30})
		if _, err := s.Run(p.Function()); err != nil {
			b.Fatal(err)
		}
		steps = 1e9 - s.StepsLeft()
		s.Close()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(steps), "ns/step")
}

package script

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Library is a compiled library of functions, from FUNCTION LOAD. It is immutable.
//
// The text of a library is executed before each call of a function. So its variables begin with the same values on every
// replica, and keep none from one call to the next.
type Library struct {
	Name      string
	Functions []Function // sorted by name
	code      *lua.Program
	loadsIn   int64 // bytes that are known to suffice for registering the functions
}

// Function is a function of a library.
type Function struct {
	Name, Description string
	Flags             Flags
	callback          lua.Value // valid during the run that has registered it
}

// Names returns the names of the flags.
func (f Flags) Names() (names []string) {
	for i, name := range flagNames {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// ParseLibrary returns the name of the library with this text, and the length of the first line. The error is the text of an
// error reply.
func ParseLibrary(text string) (name string, header int, err error) {
	if !strings.HasPrefix(text, "#!") {
		return "", 0, errors.New("ERR Missing library metadata")
	}
	line, _, found := strings.Cut(text, "\n")
	if !found {
		return "", 0, errors.New("ERR Invalid library metadata")
	}
	first := "" // it begins with #!
	for word := range strings.FieldsSeq(line) {
		if first == "" {
			first = word
			continue
		}
		if len(word) < 5 || !strings.EqualFold(word[:5], "name=") {
			return "", 0, fmt.Errorf("ERR Invalid metadata value given: %s", word)
		}
		if name != "" {
			return "", 0, errors.New("ERR Invalid metadata value, name argument was given multiple times")
		}
		name = word[5:]
		if !isName(name) {
			return "", 0, errName
		}
	}
	switch engine := first[2:]; {
	case name == "":
		return "", 0, errors.New("ERR Library name was not given")
	case !strings.EqualFold(engine, "lua"):
		return "", 0, fmt.Errorf("ERR Engine '%s' not found", engine)
	}
	return name, len(line), nil
}

var errName = errors.New("ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long")

func isName(s string) bool {
	return s != "" && strings.IndexFunc(s, func(r rune) bool {
		return r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	}) < 0
}

// Function returns the function with this name, or nil.
func (l *Library) Function(name string) *Function {
	i := slices.IndexFunc(l.Functions, func(f Function) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return &l.Functions[i]
}

// CompileLibrary compiles the text of a library, whose functions may depend on the version. The error is the text of an error reply.
func CompileLibrary(text []byte, v resp.RedisVersion) (*Library, error) {
	return CompileLibraryAs(DigestOf(text), text, v)
}

// CompileLibraryAs is like CompileLibrary, for a text with a known digest.
func CompileLibraryAs(d Digest, text []byte, v resp.RedisVersion) (*Library, error) {
	return CompileLibraryWithin(d, text, v, DefaultLimits.Bytes)
}

// CompileLibraryWithin is like CompileLibraryAs, but the text may allocate only so many bytes while it registers its functions. Beyond
// that, the error wraps lua.ErrMemory. The result is the same whether the node has compiled the library before or not.
func CompileLibraryWithin(d Digest, text []byte, v resp.RedisVersion, bytes int64) (*Library, error) {
	if l := libraries[v].find(d); l != nil && l.loadsIn <= bytes {
		return l, nil
	}
	if len(text) > MaxText {
		return nil, fmt.Errorf("ERR a library of %d bytes is over the limit of %d bytes", len(text), MaxText)
	}
	name, header, err := ParseLibrary(string(text))
	if err != nil {
		return nil, err
	}
	code, err := lua.Compile("@user_function", string(text[header:]))
	if err != nil {
		return nil, fmt.Errorf("ERR Error compiling function: %w", err)
	}
	l := &Library{Name: strings.Clone(name), code: code, loadsIn: bytes}
	r := Run{Limits: DefaultLimits, Host: noHost{}, Version: v}
	r.Limits.Bytes, r.Limits.Large = bytes, &largeLibrary
	s := lua.NewState(globals[r.Version].load, r.Limits)
	defer s.Close()
	if err := r.load(s, l); err != nil {
		if errors.Is(err, lua.ErrMemory) {
			return nil, fmt.Errorf("ERR Error registering functions: %w", err)
		}
		message := err.Error()
		var failure *lua.Error
		if errors.As(err, &failure) {
			message = messageOf(failure)
		}
		return nil, fmt.Errorf("ERR Error registering functions: %s", message)
	}
	if len(r.functions) == 0 {
		return nil, errors.New("ERR No functions registered")
	}
	l.Functions = r.functions
	for i, f := range l.Functions { // a name or a description may be a part of a long string, which must not stay
		l.Functions[i] = Function{Name: strings.Clone(f.Name), Description: strings.Clone(f.Description), Flags: f.Flags}
	}
	slices.SortFunc(l.Functions, func(a, b Function) int { return cmp.Compare(a.Name, b.Name) })
	libraries[v].add(d, l, code.Size()+len(text)+l.FunctionsSize())
	return l, nil
}

// functionBytes is about the memory for a Function, without its name and description.
const functionBytes = 64

// FunctionsSize returns about the memory for Functions in bytes. A short text can compute many functions with long descriptions.
func (l *Library) FunctionsSize() (bytes int) {
	for _, f := range l.Functions {
		bytes += len(f.Name) + len(f.Description) + functionBytes
	}
	return bytes
}

// largeLibrary is lua.Limits.Large while a library registers its functions. All tablets of a node may load it at once.
var largeLibrary sync.Mutex

// noHost is the Host of a library while it registers its functions. It is not asked for commands.
type noHost struct{}

func (noHost) Call(Command, []byte) ([]byte, int64, error) {
	panic("script: a library calls a command")
}
func (noHost) Exists([][]byte) bool { return false }
func (noHost) Allows([][]byte) bool { return false }
func (noHost) Log(int, string)      {}

// load executes the text of a library, which registers its functions.
func (r *Run) load(s *lua.State, l *Library) error {
	s.Host, r.functions, r.names, r.loading = r, nil, nil, true
	s.Freeze()
	_, err := s.Run(l.code.Function())
	r.names, r.loading = nil, false
	return err
}

// Call executes a function of a library and appends its reply to out. Errors are those of Execute.
func (r *Run) Call(l *Library, name string, out []byte) (reply []byte, err error) {
	return r.guard(out, func() ([]byte, error) {
		s := lua.NewState(globals[r.Version].load, r.Limits)
		defer r.end(s)
		r.begin(s)
		r.code, r.called = l.code, name
		if err := r.load(s, l); err != nil {
			return r.fail(err, name, out)
		}
		i := slices.IndexFunc(r.functions, func(f Function) bool { return f.Name == name })
		if i < 0 {
			return resp.AppendError(out, "ERR Function not found"), nil // it depends on something that has changed
		}
		s.SetGlobals(globals[r.Version].function)
		s.Freeze()
		v, err := s.Call(r.functions[i].callback, array(s, r.Keys), array(s, r.Args))
		if err != nil {
			return r.fail(err, name, out)
		}
		return r.finish(s, v, out)
	})
}

func newLoadGlobals(v resp.RedisVersion) *lua.Table {
	api := lua.Library("redis", map[string]lua.Native{"register_function": registerFunction, "log": logLine})
	api.SetAll(redisConstants(v))
	api.SetMetatable(missingVariable)
	g := lua.Library("globals", nil)
	g.SetAll(map[string]lua.Value{"redis": api.Value()})
	g.SetMetatable(missingVariable)
	g.Share()
	return g
}

// registerFunction is redis.register_function(name, callback), or the same with named arguments in a table.
func registerFunction(c lua.Call) int {
	r, f := runOf(c), Function{}
	problem := ""
	switch {
	case !r.loading:
		problem = "redis.register_function can only be called on FUNCTION LOAD command"
	case c.Len() == 1:
		f, problem = namedFunction(c)
	case c.Len() == 2:
		switch {
		case !c.Arg(1).IsText():
			problem = "first argument to redis.register_function must be a string"
		case c.Arg(2).Kind() != lua.FunctionKind:
			problem = "second argument to redis.register_function must be a function"
		default:
			f.Name, f.callback = c.String(1), c.Arg(2)
		}
	default:
		problem = "wrong number of arguments to redis.register_function"
	}
	compiling := r.called == "" // a call registers the same names again, so they need no check
	switch {
	case problem != "":
	case compiling && !isName(f.Name):
		problem = strings.TrimPrefix(errName.Error(), "ERR ")
	case compiling && r.hasFunction(f.Name):
		problem = "Function already exists in the library"
	default:
		c.State().Allocate(len(f.Name) + len(f.Description) + functionBytes)
		if compiling || f.Name == r.called {
			r.functions = append(r.functions, f)
		}
		return 0
	}
	return fail(c, true, problem)
}

// fewFunctions is the number of functions from which a map finds a name faster than a search.
const fewFunctions = 32

// hasFunction reports whether the library has registered a name.
func (r *Run) hasFunction(name string) bool {
	if len(r.functions) < fewFunctions {
		return slices.ContainsFunc(r.functions, func(f Function) bool { return f.Name == name })
	}
	if r.names == nil {
		r.names = map[string]bool{}
	}
	for _, f := range r.functions[len(r.names):] {
		r.names[f.Name] = true
	}
	return r.names[name]
}

// namedFunction reads the arguments of registerFunction from a table.
func namedFunction(c lua.Call) (f Function, problem string) {
	t := c.Arg(1).Table()
	if t == nil {
		return f, "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."
	}
	named := false
	for k, v := t.Next(lua.Value{}); !k.IsNil(); k, v = t.Next(k) {
		if !k.IsText() {
			return f, "named argument key given to redis.register_function is not a string"
		}
		switch key := strings.ToLower(k.Text()); {
		case key == "function_name" && v.IsText():
			f.Name, named = v.Text(), true
		case key == "description" && v.IsText():
			f.Description = v.Text()
		case key == "function_name" || key == "description":
			return f, key + " argument given to redis.register_function must be a string"
		case key == "callback" && v.Kind() == lua.FunctionKind:
			f.callback = v
		case key == "callback":
			return f, "callback argument given to redis.register_function must be a function"
		case key == "flags" && v.Table() != nil:
			for i := 1; !v.Table().Index(i).IsNil(); i++ {
				flag, ok := flagOf(strings.ToLower(v.Table().Index(i).Text()))
				if !ok {
					return f, "unknown flag given"
				}
				f.Flags |= flag
			}
		case key == "flags":
			return f, "flags argument to redis.register_function must be a table representing function flags"
		default:
			return f, "unknown argument given to redis.register_function"
		}
	}
	switch {
	case !named:
		return f, "redis.register_function must get a function name argument"
	case f.callback.IsNil():
		return f, "redis.register_function must get a callback argument"
	}
	return f, ""
}

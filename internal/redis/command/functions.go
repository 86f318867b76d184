package command

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// Every tablet has all libraries of functions, so that it can execute any function. The tablet with slot 0 decides about
// changes, and counts them. The coordinator changes all tablets together. In format 1 the front end copies the result to the other
// tablets, which ignore what is older than they have.
//
// View.Libraries holds the count under "v"; the text of each library under "l" and its name; and for each function, under "f"
// and its name in lower case: the SHA1 of the library, the length of the library's name (1 byte), both names.
const (
	libraryCount   = 'v'
	libraryText    = 'l'
	libraryOf      = 'f'
	maxLibraryName = 255
	// maxLibraries bounds the size of all libraries in bytes, because a split of the tablet copies them.
	maxLibraries = 4 << 20
)

const (
	errNoFunction = "ERR Function not found"
	errNoLibrary  = "ERR Library not found"
)

// catalog is the set of libraries while a command uses it.
type catalog struct{ v eval.View }

func under(kind byte, name string) []byte { return append([]byte{kind}, name...) }

// texts returns the texts of all libraries in the order of their names.
func (c catalog) texts() (texts [][]byte) {
	c.v.Libraries().Scan([]byte{libraryText}, []byte{libraryText + 1}, func(_, text []byte) bool {
		texts = append(texts, bytes.Clone(text))
		return true
	})
	return texts
}

func (c catalog) count() uint64 {
	b, ok := c.v.Libraries().Get([]byte{libraryCount})
	if !ok {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

func (c catalog) setCount(n uint64) {
	c.v.Libraries().Put([]byte{libraryCount}, binary.BigEndian.AppendUint64(nil, n))
}

// clear removes all libraries, but not the count.
func (c catalog) clear() {
	c.v.Libraries().DeleteRange([]byte{libraryOf}, []byte{libraryOf + 1})
	c.v.Libraries().DeleteRange([]byte{libraryText}, []byte{libraryText + 1})
}

// FunctionRef tells where a function is defined.
type FunctionRef struct {
	// Digest is that of the library.
	Digest            script.Digest
	library, function string
}

// FindFunction looks up a function, whose name ignores case.
func FindFunction(v eval.View, name []byte) (f FunctionRef, found bool) {
	ref, found := v.Libraries().Get(under(libraryOf, string(bytes.ToLower(name))))
	if found {
		n := copy(f.Digest[:], ref)
		f.library, f.function = string(ref[n+1:n+1+int(ref[n])]), string(ref[n+1+int(ref[n]):])
	}
	return f, found
}

// Text returns the text of the function's library.
func (f *FunctionRef) Text(v eval.View) []byte {
	text, _ := v.Libraries().Get(under(libraryText, f.library))
	return text
}

// find returns a function and its library.
func (c catalog) find(name []byte) (*script.Library, *script.Function) {
	ref, ok := FindFunction(c.v, name)
	if !ok {
		return nil, nil
	}
	d, text := ref.Digest, ref.Text(c.v)
	c.v.CountCompilation(d, len(text))
	l, err := script.CompileLibraryAs(d, text, versionOfScripts(c.v))
	if err != nil {
		return nil, nil
	}
	return l, l.Function(ref.function)
}

// add stores a library. problem is the text of an error, after which the command must undo its changes.
func (c catalog) add(text []byte, replace bool) (l *script.Library, problem string) {
	name, _, err := script.ParseLibrary(string(text))
	switch {
	case err != nil:
		return nil, err.Error()
	case len(name) > maxLibraryName:
		return nil, fmt.Sprintf("ERR the name of the library has more than %d characters", maxLibraryName)
	}
	if _, exists := c.v.Libraries().Get(under(libraryText, name)); exists && !replace {
		return nil, fmt.Sprintf("ERR Library '%s' already exists", name)
	}
	c.remove(name)
	d := script.DigestOf(text)
	l, err = c.compileNew(d, text)
	if err != nil {
		return nil, err.Error()
	}
	for _, f := range l.Functions {
		key := under(libraryOf, string(bytes.ToLower([]byte(f.Name))))
		if _, exists := c.v.Libraries().Get(key); exists {
			return nil, fmt.Sprintf("ERR Function %s already exists", f.Name)
		}
		ref := append(append(d[:len(d):len(d)], byte(len(l.Name))), l.Name...)
		c.v.Libraries().Put(key, append(ref, f.Name...))
	}
	c.v.Libraries().Put(under(libraryText, l.Name), text)
	return l, ""
}

// compileNew compiles a library that is about to be stored. Stored ones keep script.DefaultLimits, so that they can be listed and removed
// after eval.MemoryLimit was lowered.
func (c catalog) compileNew(d script.Digest, text []byte) (*script.Library, error) {
	memory, bytes := c.v.Memory(), script.DefaultLimits.Bytes
	memory.Need(int(bytes))
	if c.v.Format().Has(format.LibraryMemory) && memory.Limit > 0 && !memory.Copying {
		bytes = min(bytes, int64(memory.Limit))
	}
	l, err := script.CompileLibraryWithin(d, text, versionOfScripts(c.v), bytes)
	if errors.Is(err, lua.ErrMemory) && bytes < script.DefaultLimits.Bytes {
		return nil, fmt.Errorf("%w: it allocates more than %d MiB (CONFIG SET %s)", err, bytes>>20, eval.MemoryLimit)
	}
	return l, err
}

// remove deletes a library and its functions, and reports whether it was there.
func (c catalog) remove(name string) bool {
	text, exists := c.v.Libraries().Get(under(libraryText, name))
	if !exists {
		return false
	}
	// The library may have registered other functions under an earlier version, whose names another library may have now.
	newest, d := versionOfScripts(c.v), script.DigestOf(text)
	for version := range newest + 1 {
		l, err := script.CompileLibraryAs(d, text, version)
		if err != nil {
			continue
		}
		for _, f := range l.Functions {
			key := under(libraryOf, string(bytes.ToLower([]byte(f.Name))))
			if newest == resp.Redis72 || c.refersTo(key, d) {
				c.v.Libraries().Delete(key)
			}
		}
	}
	c.v.Libraries().Delete(under(libraryText, name))
	return true
}

// refersTo reports whether the key of a function names the library with a digest.
func (c catalog) refersTo(key []byte, d script.Digest) bool {
	ref, _ := c.v.Libraries().Get(key)
	return bytes.HasPrefix(ref, d[:])
}

// change makes a change of the libraries, which counts if it succeeds and is undone otherwise.
func change(v eval.View, out []byte, fn func(c catalog, out []byte) (reply []byte, problem string)) []byte {
	undo, c := v.Savepoint(), catalog{v}
	reply, problem := fn(c, out)
	if problem == "" {
		size := 0
		for _, text := range c.texts() {
			size += len(text)
		}
		if size > maxLibraries {
			problem = fmt.Sprintf("ERR the libraries would take more than %d bytes", maxLibraries)
		}
	}
	if problem != "" {
		undo()
		return resp.AppendError(out, problem)
	}
	c.setCount(c.count() + 1)
	return reply
}

// evalFunctionLoad implements FUNCTION LOAD [REPLACE] text.
func evalFunctionLoad(v eval.View, args [][]byte, out []byte) []byte {
	replace := false
	for _, option := range args[2 : len(args)-1] {
		if !eval.EqualFold(option, "replace") {
			return resp.AppendError(out, fmt.Sprintf("ERR Unknown option given: %s", cut(option, shownName)))
		}
		replace = true
	}
	return change(v, out, func(c catalog, out []byte) ([]byte, string) {
		l, problem := c.add(args[len(args)-1], replace)
		if problem != "" {
			return nil, problem
		}
		return resp.AppendBulk(out, l.Name), ""
	})
}

// evalFunctionDelete implements FUNCTION DELETE name.
func evalFunctionDelete(v eval.View, args [][]byte, out []byte) []byte {
	return change(v, out, func(c catalog, out []byte) ([]byte, string) {
		if !c.remove(string(args[2])) {
			return nil, errNoLibrary
		}
		return resp.AppendOK(out), ""
	})
}

// evalFunctionFlush implements FUNCTION FLUSH [ASYNC|SYNC].
func evalFunctionFlush(v eval.View, args [][]byte, out []byte) []byte {
	switch {
	case len(args) > 3:
		return resp.AppendError(out, "ERR unknown subcommand or wrong number of arguments for 'flush'. Try FUNCTION HELP.")
	case len(args) == 3 && !eval.EqualFold(args[2], "sync") && !eval.EqualFold(args[2], "async"):
		return resp.AppendError(out, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	return change(v, out, func(c catalog, out []byte) ([]byte, string) {
		c.clear()
		return resp.AppendOK(out), ""
	})
}

// evalFunctionRestore implements FUNCTION RESTORE payload [FLUSH|APPEND|REPLACE].
func evalFunctionRestore(v eval.View, args [][]byte, out []byte) []byte {
	replace, flush := false, false
	switch {
	case len(args) > 4:
		return resp.AppendError(out, "ERR unknown subcommand or wrong number of arguments for 'restore'. Try FUNCTION HELP.")
	case len(args) == 3 || eval.EqualFold(args[3], "append"):
	case eval.EqualFold(args[3], "replace"):
		replace = true
	case eval.EqualFold(args[3], "flush"):
		flush = true
	default:
		return resp.AppendError(out, "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	}
	return change(v, out, func(c catalog, out []byte) ([]byte, string) {
		if flush {
			c.clear()
		}
		return resp.AppendOK(out), c.restore(args[2], replace)
	})
}

func (c catalog) restore(payload []byte, replace bool) (problem string) {
	texts, err := rdb.ParseLibraries(payload, maxLibraries)
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return errChecksum
	case err != nil:
		return "ERR given type is not a function"
	}
	for _, text := range texts {
		if _, problem = c.add(text, replace); problem != "" {
			return problem
		}
	}
	return ""
}

// evalFunctionDump implements FUNCTION DUMP.
func evalFunctionDump(v eval.View, _ [][]byte, out []byte) []byte {
	return resp.AppendBulk(out, rdb.AppendLibraries(nil, catalog{v}.texts()))
}

// listCopies is how often FUNCTION LIST holds the description of a function: in a list that grows, and in the reply.
const listCopies = 3

// evalFunctionList implements FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE].
func evalFunctionList(v eval.View, args [][]byte, out []byte) []byte {
	var pattern []byte
	code := false
	for i := 2; i < len(args); i++ {
		switch {
		case !code && eval.EqualFold(args[i], "withcode"):
			code = true
		case pattern == nil && eval.EqualFold(args[i], "libraryname") && i+1 == len(args):
			return resp.AppendError(out, "ERR library name argument was not given")
		case pattern == nil && eval.EqualFold(args[i], "libraryname"):
			i++
			pattern = args[i]
		default:
			return resp.AppendError(out, fmt.Sprintf("ERR Unknown argument %s", cut(args[i], shownName)))
		}
	}
	if len(pattern) > eval.MaxPattern {
		return resp.AppendError(out, eval.PatternTooLong(pattern))
	}
	n := 0
	var list []byte
	for _, text := range (catalog{v}).texts() {
		l, err := script.CompileLibrary(text, versionOfScripts(v))
		if err != nil || pattern != nil && !eval.Match(bytes.ToLower(pattern), bytes.ToLower([]byte(l.Name))) {
			continue
		}
		n++
		if !code {
			text = nil
		}
		v.Hold(listCopies * l.FunctionsSize())
		list = appendLibrary(list, l, text)
	}
	return append(resp.AppendArray(out, n), list...)
}

// appendLibrary appends the description of a library, with its text if that is not nil.
func appendLibrary(out []byte, l *script.Library, text []byte) []byte {
	fields := 3
	if text != nil {
		fields++
	}
	out = resp.AppendMap(out, fields)
	out = resp.AppendBulk(resp.AppendBulk(out, "library_name"), l.Name)
	out = resp.AppendBulk(resp.AppendBulk(out, "engine"), engine)
	out = resp.AppendArray(resp.AppendBulk(out, "functions"), len(l.Functions))
	for _, f := range l.Functions {
		out = resp.AppendMap(out, 3)
		out = resp.AppendBulk(resp.AppendBulk(out, "name"), f.Name)
		out = resp.AppendBulk(out, "description")
		if f.Description == "" {
			out = resp.AppendNull(out)
		} else {
			out = resp.AppendBulk(out, f.Description)
		}
		names := f.Flags.Names()
		out = resp.AppendSet(resp.AppendBulk(out, "flags"), len(names))
		for _, name := range names {
			out = resp.AppendSimple(out, name)
		}
	}
	if text != nil {
		out = resp.AppendBulk(resp.AppendBulk(out, "library_code"), text)
	}
	return out
}

const engine = "LUA"

// evalFunctionStats implements FUNCTION STATS. While it is evaluated, no function is.
func evalFunctionStats(v eval.View, _ [][]byte, out []byte) []byte {
	texts, functions := catalog{v}.texts(), 0
	for _, text := range texts {
		if l, err := script.CompileLibrary(text, versionOfScripts(v)); err == nil {
			functions += len(l.Functions)
		}
	}
	out = resp.AppendMap(out, 2)
	out = resp.AppendNull(resp.AppendBulk(out, "running_script"))
	out = resp.AppendMap(resp.AppendBulk(out, "engines"), 1)
	out = resp.AppendMap(resp.AppendBulk(out, engine), 2)
	out = resp.AppendInt(resp.AppendBulk(out, "libraries_count"), int64(len(texts)))
	return resp.AppendInt(resp.AppendBulk(out, "functions_count"), int64(functions))
}

// evalFunction evaluates a subcommand of FUNCTION in the tablet that decides about it.
func evalFunction(v eval.View, args [][]byte, out []byte) []byte {
	s := Lookup([]byte("function")).Subcommand(args[1])
	if s == nil || s.Inside == nil || !s.CheckArity(len(args)) {
		return appendUnknown(out, args)
	}
	return s.Inside(v, args, out)
}

// The table refers to evalFunction, which refers to the table.
func init() {
	for _, name := range []string{"_function", "_functionread"} {
		Find([]byte(name)).Eval = evalFunction
	}
}

// evalLibraries returns the number of changes of the libraries, and their payload.
func evalLibraries(v eval.View, args [][]byte, out []byte) []byte {
	out = resp.AppendInt(resp.AppendArray(out, 2), int64(catalog{v}.count()))
	return evalFunctionDump(v, args, out)
}

// evalSetLibraries adopts the result of evalLibraries from another tablet, unless it is older than what the tablet has.
func evalSetLibraries(v eval.View, args [][]byte, out []byte) []byte {
	c := catalog{v}
	n, ok := resp.ParseInt(args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if uint64(n) > c.count() {
		c.clear()
		if problem := c.restore(args[2], false); problem != "" {
			return resp.AppendError(out, problem)
		}
		c.setCount(uint64(n))
	}
	return resp.AppendOK(out)
}

// callFunction executes a function.
func callFunction(v eval.View, args [][]byte, readOnly bool, out []byte) []byte {
	l, f := catalog{v}.find(args[1])
	if f == nil {
		return resp.AppendError(out, errNoFunction)
	}
	if _, ok := resp.ParseInt(args[2]); !ok {
		return resp.AppendError(out, "ERR Bad number of keys provided")
	}
	keys, rest, problem := scriptArgs(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return run(v, execution{
		name: f.Name, keys: keys, args: rest, flags: f.Flags | script.Declared, readOnly: readOnly,
		execute: func(r *script.Run, out []byte) ([]byte, error) { return r.Call(l, f.Name, out) },
	}, out)
}

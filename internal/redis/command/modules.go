package command

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Modules returns the modules of Redis whose commands a format has.
func Modules(f format.Number) (modules []*eval.Module) {
	for _, t := range types {
		if t.Module != nil && t.Since() <= f && !slices.ContainsFunc(modules, func(m *eval.Module) bool { return m.Name == t.Module.Name }) {
			modules = append(modules, t.Module)
		}
	}
	if f.Has(searchModule.Rule) {
		modules = append(modules, searchModule)
	}
	return modules
}

// AppendModules appends the reply to MODULE LIST.
func AppendModules(out []byte, f format.Number) []byte {
	modules := Modules(f)
	out = resp.AppendArray(out, len(modules))
	for _, m := range modules {
		out = resp.AppendBulk(resp.AppendBulk(resp.AppendMap(out, 4), "name"), m.Name)
		out = resp.AppendInt(resp.AppendBulk(out, "ver"), m.Version)
		out = resp.AppendBulk(resp.AppendBulk(out, "path"), "")
		out = resp.AppendArray(resp.AppendBulk(out, "args"), 0)
	}
	return out
}

// inModule reports whether a command belongs to the module with a name.
func inModule(s *eval.Spec, name []byte) bool {
	if eval.EqualFold(name, searchModule.Name) {
		return s.Group == searchGroup
	}
	t := findType(func(t *eval.Type) bool { return t.Module != nil && s.Group == t.Sections[0].Group })
	return t != nil && bytes.EqualFold(name, []byte(t.Module.Name))
}

// formatOfRestore is the OptionFormat of RESTORE: the first format with the type of the payload.
func formatOfRestore(args [][]byte) format.Number {
	kind := rdb.ModuleKindOf(args[3])
	if t := findType(func(t *eval.Type) bool { return t.Payload == kind }); t != nil {
		return t.Since()
	}
	return format.Oldest
}

// formatOfStore is the OptionFormat of QUORD.STORE: the first format with the type and the elements of the part.
func formatOfStore(args [][]byte) format.Number {
	if storesIfAbsent(args) {
		_, since := typeOfPart(args[4])
		return max(format.MissingKeys.Since, since)
	}
	if parts.TypeOf(args[3]) == parts.Stream {
		room := parts.Size // no backup has a part with more elements, and the tablet checks the format too
		p, err := parts.ParseWhile(bytes.Join(args[3:], nil), func() bool { room--; return room >= 0 })
		if err == nil && p.NeedsStreams3() {
			return format.Streams3.Since
		}
	}
	_, since := typeOfPart(args[3])
	return since
}

// typeOfPart returns the type of an encoded part, or nil. since is the first format with such parts.
func typeOfPart(encoded []byte) (t *eval.Type, since format.Number) {
	kind := parts.TypeOf(encoded)
	if kind == parts.Bitmap {
		return typeOf[record.String], format.LongBitmaps.Since
	}
	t = findType(func(t *eval.Type) bool { return t.Part == kind })
	if t == nil {
		return nil, format.Oldest
	}
	return t, t.Since()
}

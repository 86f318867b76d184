package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/knadh/koanf/providers/confmap"
	"github.com/knadh/koanf/providers/env/v2"
	"github.com/knadh/koanf/providers/posflag"
	"github.com/knadh/koanf/v2"
	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/base/duration"
)

const (
	envPrefix = "QUORD_"
	fileKey   = "config"
)

// rawValue is the unparsed value of a flag, so that values from all sources are parsed in the same way.
type rawValue struct {
	value string
	kind  string
	given bool // value is not the default
}

func (t *rawValue) String() string { return t.value }
func (t *rawValue) Type() string   { return t.kind }

// Set replaces the value, or adds to a list. An empty value empties the list.
func (t *rawValue) Set(v string) error {
	if t.isList() && t.given && t.value != "" && v != "" {
		earlier := strings.Split(t.value, ",")
		added := slices.DeleteFunc(strings.Split(v, ","), func(one string) bool { return slices.Contains(earlier, one) })
		v = joinList(append(earlier, added...))
	}
	t.value, t.given = v, true
	return nil
}

func (t *rawValue) isList() bool { return strings.HasSuffix(t.kind, ",...") }

// IsList reports whether all values of a repeated flag count.
func IsList(f *pflag.Flag) bool {
	if raw, ok := f.Value.(*rawValue); ok {
		return raw.isList()
	}
	_, ok := f.Value.(pflag.SliceValue)
	return ok
}

// Flags adds the flags of serve to fs.
func Flags(fs *pflag.FlagSet) {
	for _, s := range settings {
		usage := s.usage
		if s.unset != "" {
			usage += fmt.Sprintf(" (default %s)", s.unset)
		}
		f := fs.VarPF(&rawValue{value: s.def, kind: s.kind}, s.key, "", usage)
		if s.kind == "bool" {
			f.NoOptDefVal = "true"
		}
	}
	fs.Var(&rawValue{kind: "FILE"}, fileKey, "YAML file of the same settings, by the names of the flags")
}

// AcceptDays makes the flags of a duration in fs accept all that the settings do, such as 7d.
func AcceptDays(fs *pflag.FlagSet) {
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.Value = durationValue{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0" // otherwise the help text shows it as a default
			}
		}
	})
}

type durationValue struct{ pflag.Value }

func (v durationValue) Set(text string) error {
	d, err := duration.Parse(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}

// Load combines the parsed flags, the environment (in the format of os.Environ) and the file named by --config or
// QUORD_CONFIG. Its errors are *Error values, possibly joined.
func Load(fs *pflag.FlagSet, environ []string) (Serve, error) {
	return load(fs, environ, readFile)
}

func load(fs *pflag.FlagSet, environ []string, read func(string) ([]byte, error)) (Serve, error) {
	var errs []error
	k := koanf.New("\x00") // settings are not nested, so no key must be split
	from := map[string]string{}
	merge := func(source func(key string) string, p koanf.Provider) {
		layer := koanf.New("\x00")
		if err := errors.Join(layer.Load(p, nil), k.Merge(layer)); err != nil {
			errs = append(errs, err)
			return
		}
		for _, key := range layer.Keys() {
			from[key] = source(key)
		}
	}

	token := "" // QUORD_TOKEN
	file := fileName(fs, environ)
	if file != "" {
		values, err := readSettings(file, read)
		errs = append(errs, err)
		merge(func(string) string { return "file " + file }, confmap.Provider(values, ""))
	}
	merge(func(key string) string { return "environment " + envName(key) }, env.Provider("", env.Opt{
		Prefix:      envPrefix,
		EnvironFunc: func() []string { return environ },
		TransformFunc: func(name, value string) (string, any) {
			key := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, envPrefix)), "_", "-")
			switch {
			case name == tokenName:
				token = value
				return "", nil
			case key == fileKey || injected(name, value) || name == "QUORD_USER" || name == "QUORD_CACERT" || name == "QUORD_NODE" ||
				name == "QUORD_CLIENT_CERT" || name == "QUORD_CLIENT_KEY" ||
				slices.Contains(standaloneNames, name): // all but the first two are for the other verbs
				return "", nil
			case find(key) == nil || envName(key) != name:
				errs = append(errs, unknown(name, "environment", names(envName)))
				return "", nil
			}
			return key, value
		},
	}))
	merge(func(string) string { return "flag" }, posflag.ProviderWithFlag(fs, "\x00", k, func(f *pflag.Flag) (string, any) {
		if !f.Changed || find(f.Name) == nil {
			return "", nil
		}
		return f.Name, f.Value.String()
	}))

	if from["token-file"] == "flag" {
		token = ""
	}
	s, err := resolve(k, from, token, errs, read)
	if err == nil {
		s.Config = file
	}
	return s, err
}

// FromValues is like Load for the settings in values, by the names of their flags. Errors name source as their origin.
func FromValues(values map[string]string, source string) (Serve, error) {
	var errs []error
	k, from := koanf.New("\x00"), map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if find(key) == nil {
			errs = append(errs, unknown(key, source, names(func(key string) string { return key })))
			continue
		}
		errs, from[key] = append(errs, k.Set(key, values[key])), source
	}
	return resolve(k, from, "", errs, readFile)
}

// resolve parses and checks the settings in k. from has their sources, and errs the errors of reading them.
func resolve(k *koanf.Koanf, from map[string]string, token string, errs []error, read func(string) ([]byte, error)) (Serve, error) {
	var s Serve
	for _, one := range settings {
		value := one.def
		switch given := k.Exists(one.key); {
		case given:
			value = k.String(one.key)
		case one.unset != "":
			continue
		}
		if err := one.set(&s, value); err != nil {
			if one.secret {
				value = ""
			}
			errs = append(errs, &Error{Key: one.key, Value: value, Source: from[one.key], Want: err.Error()})
		}
	}
	if err := errors.Join(append(errs, s.loadToken(token, read))...); err != nil {
		return Serve{}, err
	}
	s.Machine = machineMemory(read)
	if !k.Exists("memory") {
		s.Memory = quarterOf(s.Machine)
	}
	if !k.Exists("search-memory") {
		s.SearchMemory = min(s.Memory/2, s.RoomForSearch())
	}
	if err := errors.Join(s.complete(k.Exists), s.Validate()); err != nil {
		return Serve{}, err
	}
	return s, nil
}

// fileName returns the file name from the flag or, without it, from the environment.
func fileName(fs *pflag.FlagSet, environ []string) string {
	if f := fs.Lookup(fileKey); f != nil && f.Changed {
		return f.Value.String()
	}
	name := ""
	for _, e := range environ {
		if v, ok := strings.CutPrefix(e, envName(fileKey)+"="); ok {
			name = v
		}
	}
	return name
}

// serviceLink matches the variables that Kubernetes sets in every container for each service of the namespace. For a service
// named "quord-client", these are QUORD_CLIENT_SERVICE_HOST, QUORD_CLIENT_PORT_6379_TCP_ADDR and others.
var serviceLink = regexp.MustCompile(`^QUORD_(PORT=|PORT_|SERVICE_|` +
	`\w+_(SERVICE_HOST=|SERVICE_PORT[=_]|PORT_\d+_(TCP|UDP|SCTP)[=_]|PORT=(tcp|udp|sctp)://))`)

// injected reports whether an orchestrator has set this variable.
func injected(name, value string) bool { return serviceLink.MatchString(name + "=" + value) }

// envName returns the environment variable of a setting.
func envName(key string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(key, "-", "_"))
}

func find(key string) *setting {
	for i := range settings {
		if settings[i].key == key {
			return &settings[i]
		}
	}
	return nil
}

func names(as func(key string) string) []string {
	list := make([]string, len(settings))
	for i, s := range settings {
		list[i] = as(s.key)
	}
	return list
}

func unknown(name, source string, allowed []string) error {
	want := "allowed are " + strings.Join(allowed, " ")
	if ours := InsteadOf(strings.TrimPrefix(name, envPrefix)); ours != "" {
		want = "this is a setting of Redis: " + ours
	} else if near := Nearest(name, allowed); near != "" {
		want += ": did you mean " + near + "?"
	}
	return &Error{Key: name, Source: source, Unknown: true, Want: want}
}

// AddrOf returns the address at which this machine reaches the node that runs with a file of settings and an environment. It may lack
// the port. AddrOf checks no other setting, because a client may lack the node's secrets.
func AddrOf(file string, environ []string) (string, error) {
	values, err := readSettings(file, readFile)
	if err != nil {
		return "", err
	}
	text := textOf("addr", values, environ)
	if err := setAddr(new(string), text); err != nil {
		return "", &Error{Key: "addr", Source: "file " + file, Want: err.Error()}
	}
	if strings.HasPrefix(text, ":") {
		text = "127.0.0.1" + text
	}
	return text, nil
}

// DirOf returns the directory of a node with a file of settings, which may be "", and an environment.
func DirOf(file string, environ []string) (dir string, err error) {
	var values map[string]any
	if file != "" {
		values, err = readSettings(file, readFile)
	}
	return textOf("dir", values, environ), err
}

// textOf returns the value of a setting in an environment, or else in the values of a file, or else its default.
func textOf(key string, values map[string]any, environ []string) string {
	text, given := values[key].(string)
	if !given {
		text = find(key).def
	}
	for _, variable := range environ {
		if value, is := strings.CutPrefix(variable, envName(key)+"="); is {
			text = value
		}
	}
	return text
}

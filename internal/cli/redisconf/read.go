package redisconf

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/quorddb/quord/internal/base/textfile"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	maxFile  = 4 << 20 // bytes of one file
	maxFiles = 1000    // files in all
	maxDepth = 16      // files that include each other
)

// directive is a line of redis.conf, or an option with its values.
type directive struct {
	name    string // in lower case
	values  []string
	where   string // for errors
	ofImage bool   // it comes from a variable or a file of an image (image.go)
}

const commandLine = "the command line"

// shownName matches the part of a name that an error may show. In `requirepass=x`, the rest is a password.
var shownName = regexp.MustCompile(`^[\w.-]{0,64}`)

func (d directive) errorf(format string, args ...any) error {
	return fmt.Errorf("%s (%s): %w", shownName.FindString(d.name), d.where, fmt.Errorf(format, args...))
}

// reader collects directives. It executes dir and include, because each depends on the ones before it.
type reader struct {
	dir          string // where relative paths begin: Redis changes its working directory at each dir
	hasDir       bool   // dir is not just the working directory
	ofImage      bool   // for the next directives
	list         []directive
	files, depth int
}

// path returns the path that a name in the settings stands for. "" stays "".
func (r *reader) path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(r.dir, name)
}

// ReadsStdin reports whether the arguments of redis-server ask for settings from the standard input.
func ReadsStdin(args []string) bool {
	return len(args) > 0 && (args[0] == "-" || args[len(args)-1] == "-")
}

// ReadText returns the content of a file of settings, or an error if it is too large for one.
func ReadText(in io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(in, maxFile+1))
	if len(b) > maxFile {
		return "", fmt.Errorf("want at most %d MiB of settings", maxFile>>20)
	}
	return string(b), err
}

func readFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return ReadText(f)
}

// read reads the file that the first argument names, then the text of the standard input, and then the options.
func (r *reader) read(args []string, stdin string) error {
	if len(args) > 0 && args[len(args)-1] == "-" {
		args = args[:len(args)-1]
	}
	switch {
	case len(args) == 0:
	case args[0] == "-":
		args = args[1:]
	case !strings.HasPrefix(args[0], "-"):
		if err := r.include(args[0]); err != nil {
			return err
		}
		args = args[1:]
	}
	if err := r.readLines(stdin, "the standard input"); err != nil {
		return err
	}
	return r.readOptions(args, commandLine)
}

// readOptions reads arguments such as --port 7000, or "--port 7000" as one. The first value of an option may begin with two dashes.
func (r *reader) readOptions(args []string, where string) error {
	for len(args) > 0 {
		option, isOption := strings.CutPrefix(args[0], "--")
		words, err := split(option)
		if err == nil && (!isOption || len(words) == 0) {
			err = errors.New("want the path of a redis.conf first, or options with two dashes such as --port 7000")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", where, err)
		}
		needsValue := !strings.EqualFold(option, "save") && !strings.EqualFold(option, "sentinel")
		for args = args[1:]; len(args) > 0 && (needsValue && len(words) == 1 || !strings.HasPrefix(args[0], "--")); args = args[1:] {
			words = append(words, args[0])
		}
		if err := r.add(words, where); err != nil {
			return err
		}
	}
	return nil
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func (r *reader) readLines(text, source string) error {
	text = textfile.Decode(text)
	if strings.Contains(text, "\x00") {
		return fmt.Errorf("%s has null bytes: want text in UTF-8", source)
	}
	for i, line := range strings.Split(lineEnds.Replace(text), "\n") {
		line = strings.Trim(line, " \t\v\f")
		if line == "" || line[0] == '#' {
			continue
		}
		where := fmt.Sprintf("%s, line %d", source, i+1)
		words, err := split(line)
		if err != nil {
			return fmt.Errorf("%s: %w", where, err)
		}
		if err := r.add(words, where); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) add(words []string, where string) error {
	d := directive{name: strings.ToLower(words[0]), values: words[1:], where: where, ofImage: r.ofImage}
	d.name = cmp.Or(aliases[d.name], d.name)
	switch {
	case d.name != "dir" && d.name != "include":
		r.list = append(r.list, d)
	case len(d.values) != 1 || d.values[0] == "":
		return d.errorf("want one path")
	case d.name == "dir":
		r.dir, r.hasDir = r.path(d.values[0]), true
	case r.depth == maxDepth:
		return d.errorf("the files include each other more than %d deep", maxDepth)
	default:
		return r.include(d.values[0])
	}
	return nil
}

// include reads a file, or all that match a pattern. A pattern need not match any.
func (r *reader) include(name string) error {
	paths, err := r.matching(name)
	if err != nil {
		return fmt.Errorf("include %s: %w", name, err)
	}
	r.depth++
	defer func() { r.depth-- }()
	for _, path := range paths {
		r.files++
		if r.files > maxFiles {
			return fmt.Errorf("%s: the settings have more than %d files", path, maxFiles)
		}
		text, err := readFile(path)
		if err != nil {
			return fmt.Errorf("read the settings in %s: %w", path, err)
		}
		if err := r.readLines(text, path); err != nil {
			return err
		}
	}
	return nil
}

// matching returns the paths that a name stands for. As in a shell, a wildcard matches no hidden file.
func (r *reader) matching(name string) (paths []string, _ error) {
	if !strings.ContainsAny(name, "*?[") {
		return []string{r.path(name)}, nil
	}
	pattern := r.path(strings.ReplaceAll(name, "[!", "[^"))
	if _, err := os.ReadDir(filepath.Dir(pattern)); errors.Is(err, os.ErrPermission) {
		return nil, err // Glob would find nothing, and the password may be there
	}
	all, err := filepath.Glob(pattern)
	for _, path := range all {
		if filepath.Base(path)[0] != '.' || filepath.Base(pattern)[0] == '.' {
			paths = append(paths, path)
		}
	}
	return paths, err
}

// split returns the words of a line, which has the quotes and escapes of an inline command.
func split(line string) (words []string, _ error) {
	line = "inline " + strings.ReplaceAll(line, "\n", " ") + "\n" // a * at the start would begin an array
	commands := resp.NewReader(strings.NewReader(line), resp.Limits{MaxInline: len(line)})
	for {
		c, complete, err := commands.Next()
		if complete && err == nil {
			for _, word := range c.Args[1:] {
				words = append(words, string(word))
			}
			return words, nil
		}
		if err != nil || commands.Fill() != nil {
			return nil, errors.New("unbalanced quotes: want a closing quote, with a space or the end of the line after it")
		}
	}
}

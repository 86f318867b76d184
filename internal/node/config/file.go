package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorddb/quord/internal/base/textfile"
)

// YAML gives a meaning to many characters of a password: `password: !abc` is an empty text with the tag abc. So the file is
// read as a tree with positions, and a value that YAML would not take as it is written is an error. No error repeats
// text of the file that could be a password, and that includes the errors of the parser.

// maxFile is the maximum size of the file of settings. A larger file is certainly a different one.
const maxFile = 1 << 20

const wantQuotes = "put the value into quotes, as in 'a!b#c'"

// readSettings reads the YAML file and returns its settings as they would be written on the command line.
func readSettings(file string, read func(string) ([]byte, error)) (map[string]any, error) {
	refuse := func(want string) (map[string]any, error) { return nil, &Error{Key: fileKey, Value: file, Want: want} }
	b, err := read(file)
	if err != nil {
		if pe := (*os.PathError)(nil); errors.As(err, &pe) {
			err = pe.Err
		}
		return refuse(err.Error() + ": want a YAML file that can be read")
	}
	if len(b) > maxFile {
		return refuse(fmt.Sprintf("want a file of at most %s, this has %d bytes", Size(maxFile), len(b)))
	}
	text := plainText(b)
	nodes, problem := parseYAML(text)
	if problem != "" {
		return refuse(cmp.Or(explainRedisConf(text), "want YAML lines such as `addr: 127.0.0.1:6379`: "+cmp.Or(pastedProblem(text), problem)))
	}
	var errs []error
	source, lines := "file "+file, strings.Split(text, "\n")
	values := make(map[string]any, len(nodes))
	for _, key := range slices.Sorted(maps.Keys(nodes)) {
		one, node := find(key), nodes[key]
		if one == nil {
			errs = append(errs, unknown(firstWord.FindString(key), source, names(func(key string) string { return key })))
			continue
		}
		value, want := flagText(one, &node)
		if want == "" && one.secret {
			want = checkSecret(&node, value, lines)
		}
		if want != "" {
			errs = append(errs, &Error{Key: key, Source: source, Want: want})
			continue
		}
		values[key] = value
	}
	return values, errors.Join(errs...)
}

// firstWord matches the part of an unknown key that an error may show. In `password=a: b`, the rest is a password.
var firstWord = regexp.MustCompile(`^[\pL\d_.-]*`)

// plainText returns a file as UTF-8 without a byte order mark, and with LF at the end of each line.
func plainText(b []byte) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(textfile.Decode(b)))
}

// parseYAML returns the values in a file by their keys, or else what is wrong with it.
func parseYAML(text string) (nodes map[string]yaml.Node, problem string) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF):
			return nodes, ""
		case err != nil:
			return nil, syntaxProblem(err)
		}
		root := document.Content[0]
		switch {
		case root.ShortTag() == "!!null":
		case root.Kind != yaml.MappingNode:
			return nil, fmt.Sprintf("line %d has no name with a colon and a space after it", root.Line)
		case nodes != nil:
			return nil, fmt.Sprintf("a second document begins in line %d; remove the --- before it", root.Line)
		default:
			if problem := repeatedKey(root); problem != "" {
				return nil, problem
			}
			if root.Decode(&nodes) != nil {
				return nil, "a key is not the name of a setting"
			}
		}
	}
}

// syntaxProblem describes an error of the parser. Only the one about an anchor quotes the file.
func syntaxProblem(err error) string {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.Contains(text, "anchor '") {
		text = "a value begins with *"
	}
	return text + "; if a value has special characters, " + wantQuotes
}

// pastedProblem describes the first trace of a web page in a file that is no YAML, or returns "".
func pastedProblem(text string) string {
	for i, line := range strings.Split(text, "\n") {
		switch {
		case strings.HasPrefix(line, "```"):
			return fmt.Sprintf("line %d is a fence of Markdown; remove it", i+1)
		case strings.Contains(line, ":\u00a0"), strings.HasPrefix(line, "\u00a0"):
			return fmt.Sprintf("line %d has a no-break space; type a plain one", i+1)
		}
	}
	return ""
}

// repeatedKey describes the first key that a map has twice, or returns "".
func repeatedKey(m *yaml.Node) string {
	seen := map[string]int{}
	for i := 0; i < len(m.Content); i += 2 {
		key := m.Content[i]
		if line, again := seen[key.Value]; again {
			return fmt.Sprintf("%s is set twice, in the lines %d and %d", firstWord.FindString(key.Value), line, key.Line)
		}
		seen[key.Value] = key.Line
	}
	return ""
}

// flagText returns a value of the file as it would be written on the command line, or else a description of the allowed
// values.
func flagText(one *setting, node *yaml.Node) (line, want string) {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	switch {
	case node.Kind == yaml.SequenceNode && one.key == "join":
		return listText(node)
	case node.Kind != yaml.ScalarNode:
		return "", "want one value, not a list or a map; if it begins with a bracket, " + wantQuotes
	case node.Style&yaml.TaggedStyle != 0 && !slices.Contains(standardTags, node.ShortTag()):
		return "", "YAML takes a word that begins with ! for a tag: " + wantQuotes
	case node.Value == "" && node.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) == 0, node.ShortTag() == "!!null":
		return "", `want a value; "" is the empty one. If it begins with one of ! & # | > or is ~ or null, ` + wantQuotes
	}
	var value any
	if node.Decode(&value) != nil {
		return "", "the value does not match its tag: " + wantQuotes
	}
	_, isText := value.(string)
	switch read := fmt.Sprint(value); {
	case isText || read == node.Value:
		return read, ""
	case one.kind == "MODE":
		return strings.TrimPrefix(node.Value, "0o"), "" // the decimal value would be other permissions
	case strings.Trim(node.Value, "0123456789") == "" && !one.isText():
		return node.Value, "" // YAML takes 0100 for an octal number
	case one.isText():
		return "", "want text: " + wantQuotes // YAML converts 007 to 7
	default:
		return read, ""
	}
}

var standardTags = []string{"!!str", "!!binary", "!!int", "!!float", "!!bool"}

// isText reports whether the value of a setting is any text, and no number.
func (s *setting) isText() bool {
	return slices.Contains([]string{"TEXT", "NAME", "DIR", "FILE", "HOST"}, s.kind)
}

func listText(list *yaml.Node) (line, want string) {
	var parts []string
	for _, node := range list.Content {
		var value any
		err := node.Decode(&value)
		text, _ := value.(string)
		if err != nil || text == "" {
			return "", "want a list of peer addresses host:port"
		}
		parts = append(parts, text)
	}
	return joinList(parts), ""
}

// checkSecret returns an instruction if a password is probably not the one that was meant, because nobody would notice.
func checkSecret(node *yaml.Node, value string, lines []string) (want string) {
	switch {
	case node.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 && strings.HasSuffix(value, "\n"):
		return "the value would end with a line break: " + wantQuotes
	case node.Kind != yaml.ScalarNode || node.Style != 0 || node.Line > len(lines):
		return ""
	case strings.HasPrefix(value, "“") || strings.HasPrefix(value, "‘") || strings.HasPrefix(value, "„"):
		return "typographic quotes would be part of the value: " + wantQuotes
	case strings.HasPrefix(value, "${") && strings.HasSuffix(value, "}"):
		return "variables are not replaced in this file: use the environment instead, or " + wantQuotes
	}
	line := []rune(lines[node.Line-1])
	rest, asWritten := strings.CutPrefix(string(line[min(node.Column-1, len(line)):]), value)
	comment, hasComment := strings.CutPrefix(strings.TrimSpace(rest), "#")
	switch {
	case !asWritten:
		return "YAML would not take the value as it is written: " + wantQuotes
	case hasComment && comment != "" && comment[0] != ' ':
		return "YAML takes a word that begins with # for a comment: " + wantQuotes + ", or write a space after the #"
	}
	return ""
}

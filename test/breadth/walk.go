package breadth

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
)

// BindWalk defines the flags of the group walk, and returns its measurement.
func BindWalk(flags *flag.FlagSet) func(context.Context, io.Writer) error {
	o := options{duration: 300 * time.Millisecond, rounds: 3, connections: 8}
	o.bind(flags)
	large := flags.Int("elements", 1000, "elements of a large value; a large string has 100 bytes for each")
	pipeline := flags.Int("pipeline", 8, "operations that a connection sends at once")
	return func(ctx context.Context, out io.Writer) error {
		if *large < smallElements || *large > maxRepeats || *pipeline < 1 {
			return fmt.Errorf("-elements %d must be from %d to %d, and -pipeline %d at least 1", *large, smallElements, maxRepeats, *pipeline)
		}
		fmt.Fprintf(out, "Values of %d and %d elements, pipelines of %d, ", smallElements, *large, *pipeline)
		rows, err := o.measure(ctx, walk(o.connections, *large, *pipeline), out)
		sortByShare(rows)
		writeTable(out, rows)
		return err
	}
}

const smallElements = 10

// walk returns two data sets for each family of inputs. A connection has 16 small values or one large value.
func walk(connections, large, pipeline int) (sets []dataSet) {
	for _, f := range inputs {
		sets = append(sets,
			f.dataSet("small", 16*connections, smallElements, 100, pipeline), f.dataSet("large", connections, large, 100*large, pipeline))
	}
	return sets
}

// family holds the inputs of commands that use the same data. In its templates, $N is the number of elements of a value, $H half of
// that, and $S the length of a string.
type family struct {
	of   string // names the data, if the commands do not
	fill string
	// operations has a line for each load. A command that adds or removes something is measured together with its opposite, so that
	// the value keeps its size. Commands before " => " prepare the load, and words after " # " join its name.
	operations string
}

func (f family) dataSet(size string, keys, elements, bytes, pipeline int) dataSet {
	sizes := strings.NewReplacer("$N", strconv.Itoa(elements), "$H", strconv.Itoa(elements/2), "$S", strconv.Itoa(bytes))
	set := dataSet{keys: keys, elements: elements, fill: "DEL a<k> b<k> c<k> ; " + sizes.Replace(f.fill), refill: true}
	for line := range strings.Lines(sizes.Replace(strings.TrimSpace(f.operations))) {
		l := load{pipeline: pipeline}
		operation, remark, _ := strings.Cut(strings.TrimSpace(line), " # ")
		if prepare, rest, ok := strings.Cut(operation, " => "); ok {
			l.prepare, operation = prepare, rest
		}
		names := commandsIn(operation)
		title := strings.ToUpper(strings.ReplaceAll(strings.Join(names, " + "), "|", " "))
		l.name = strings.TrimSpace(title+" "+remark) + ", " + strings.TrimSpace(size+" "+f.of)
		l.commands, l.mix = names, only(operation)
		set.loads = append(set.loads, l)
	}
	return set
}

// commandsIn returns the names that the commands of an operation have in the table of commands, each once.
func commandsIn(operation string) (names []string) {
	for text := range strings.SplitSeq(operation, " ; ") {
		words := strings.Fields(strings.ToLower(text))
		name := words[0]
		if s := command.Lookup([]byte(name)); s != nil && s.Subcommands != nil {
			name += "|" + words[1]
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

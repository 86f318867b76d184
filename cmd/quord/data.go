package main

import (
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/request"
)

// maxInput is the maximum size of a value that put reads from standard input. No node accepts a larger one.
const maxInput = 512 * config.MiB

// pair is the output of get --json. Without a value, it is one line of scan --json. Data that is not valid UTF-8 is
// encoded in base64 in the second field.
type pair struct {
	Key      *string `json:"key,omitempty"`
	KeyB64   []byte  `json:"key_base64,omitempty"`
	Value    *string `json:"value,omitempty"`
	ValueB64 []byte  `json:"value_base64,omitempty"`
}

func (p *pair) setKey(key string) {
	if utf8.ValidString(key) {
		p.Key = &key
	} else {
		p.KeyB64 = []byte(key)
	}
}

func (p *pair) setValue(value string) {
	if utf8.ValidString(value) {
		p.Value = &value
	} else {
		p.ValueB64 = []byte(value)
	}
}

func (a *app) get() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key",
		Long: "Print the value of a key, byte for byte. On a terminal a newline follows, and a value that is not plain text is quoted.\n" +
			"If the key does not exist, the exit code is 1.",
		Example: "  quord get greeting --db 3",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, 0, "the key's database, a `number`")
	level := cmd.Flags().String("level", "", "`level` of the read: "+request.LevelSyntax+" (default that of the keyspace)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkLevel(*level); err != nil {
			return err
		}
		data := t.data()
		defer data.Close()
		if *level != "" {
			if _, err := data.Do(cmd.Context(), t.database, "QUORD.LEVEL", *level); err != nil {
				return err
			}
		}
		reply, err := data.Do(cmd.Context(), t.database, "GET", args[0])
		if err != nil {
			return err
		}
		if reply == nil {
			return fmt.Errorf("no such key: %s", printable(args[0]))
		}
		value, ok := reply.(string)
		if !ok {
			return fmt.Errorf("%s answered GET with a %T", t.addr, reply)
		}
		if t.asJSON {
			var p pair
			p.setKey(args[0])
			p.setValue(value)
			return printJSON(a.out, p)
		}
		if isTerminal(a.out) {
			value = printable(value) + "\n"
		}
		_, err = io.WriteString(a.out, value)
		return err
	}
	return cmd
}

// checkLevel returns an error if the value of --level is not empty and no level.
func checkLevel(name string) error {
	if name == "" {
		return nil
	}
	if _, err := request.ParseLevel(name); err != nil {
		return usagef("--level: %v", err)
	}
	return nil
}

func (a *app) put() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "put KEY VALUE",
		Short:   "Store a value; - reads it from standard input",
		Example: "  quord put greeting hello\n  quord put logo - < logo.png",
		Args:    args(cobra.ExactArgs(2)),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, 0, "the key's database, a `number`")
	replicas := replicasFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var value any = args[1]
		size := len(args[1])
		if args[1] == "-" {
			b, err := io.ReadAll(io.LimitReader(a.in, int64(maxInput)+1))
			if err != nil {
				return fmt.Errorf("read standard input: %w", err)
			}
			if config.Size(len(b)) > maxInput {
				return fmt.Errorf("standard input is larger than %s, the most that a value can have", maxInput)
			}
			value, size = b, len(b)
		}
		data := t.data()
		defer data.Close()
		command := []any{"SET", args[0], value}
		if *replicas > 0 {
			command = []any{"QUORD.PUT", args[0], value, "W", *replicas}
		}
		reply, err := data.Do(cmd.Context(), t.database, command...)
		if err != nil {
			return err
		}
		if have, isCount := reply.(int64); isCount && have < int64(*replicas) {
			return fmt.Errorf("NOQUORUM %d of %d replicas have the write; it stands", have, *replicas)
		}
		if t.asJSON {
			return printJSON(a.out, struct {
				pair
				Bytes int `json:"bytes"`
			}{newPair(args[0]), size})
		}
		fmt.Fprintln(a.out, "OK")
		return nil
	}
	return cmd
}

// replicasFlag adds the flag of commands that write.
func replicasFlag(cmd *cobra.Command) *uint8 {
	return cmd.Flags().Uint8("w", 0, "wait until this `number` of replicas have the write on disk (0: a majority)")
}

func newPair(key string) (p pair) { p.setKey(key); return p }

// errEnough ends a scan at its --count.
var errEnough = errors.New("enough keys")

func (a *app) scan() *cobra.Command {
	var count int
	cmd := &cobra.Command{
		Use:   "scan",
		Short: "Print the keys, one a line",
		Long: "Print all keys of a database, one per line, in no particular order. A key that exists during the whole\n" +
			"scan is printed at least once; other keys may be missing. While nodes join or leave, a key may be printed twice.\n" +
			"With --json each line is an object, which supports binary keys. On a terminal, keys that are not plain text are quoted.",
		Example: "  quord scan --match 'user:*' --count 10",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, 0, "the keys' database, a `number`")
	patterns := matchFlag(cmd, "only keys")
	cmd.Flags().IntVar(&count, "count", 0, "print at most this `number` of keys (0: all)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if count < 0 {
			return usagef("--count %d: want 0 or more", count)
		}
		data := t.data()
		defer data.Close()
		match, printed := pattern.NewSet(*patterns...), 0
		err := data.Scan(cmd.Context(), t.database, match, func(keys []string) error {
			for _, key := range keys {
				if err := a.printKey(key, t.asJSON); err != nil {
					return err
				}
				if printed++; printed == count {
					return errEnough
				}
			}
			return nil
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		if err == nil {
			match.Warn(a.err)
		}
		return err
	}
	return cmd
}

func (a *app) printKey(key string, asJSON bool) error {
	if asJSON {
		return printJSON(a.out, newPair(key))
	}
	if isTerminal(a.out) {
		key = printable(key)
	}
	_, err := fmt.Fprintln(a.out, key)
	return err
}

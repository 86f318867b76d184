package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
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
		Long:  "Print the value of a key, byte for byte; a newline follows only on a terminal. If the key does not exist, the exit code is 1.",
		Args:  args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	level := cmd.Flags().String("level", "", "`level` of the read: "+request.LevelSyntax+" (default that of the keyspace)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkLevel(*level); err != nil {
			return err
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		if *level != "" {
			if _, err := c.Do(cmd.Context(), "QUORD.LEVEL", *level); err != nil {
				return err
			}
		}
		reply, err := c.Do(cmd.Context(), "GET", args[0])
		if errors.Is(err, client.ErrAbsent) {
			return fmt.Errorf("no such key: %s", printable(args[0]))
		}
		if err != nil {
			return err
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
			value += "\n"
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
		Use:   "put KEY VALUE",
		Short: "Store a value; - reads it from standard input",
		Args:  args(cobra.ExactArgs(2)),
	}
	t := a.targetFlags(cmd)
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
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		command := []any{"SET", args[0], value}
		if *replicas > 0 {
			command = []any{"QUORD.PUT", args[0], value, "W", *replicas}
		}
		reply, err := c.Do(cmd.Context(), command...)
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

// delBatch is the maximum number of keys in one DEL.
const delBatch = 1000

func (a *app) del() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "del KEY...",
		Short: "Delete keys",
		Args:  args(cobra.MinimumNArgs(1)),
	}
	t := a.targetFlags(cmd)
	replicas := replicasFlag(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show how many keys would be deleted")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		name, said := "DEL", "deleted"
		if dryRun {
			name, said = "EXISTS", "would delete"
			args = distinct(args) // EXISTS counts a repeated key several times
		}
		most, total := delBatch, int64(0)
		if *replicas > 0 && !dryRun {
			name, most = "QUORD.DEL", 1
		}
		for len(args) > 0 {
			batch := args[:min(most, len(args))]
			args = args[len(batch):]
			command := []any{name}
			for _, key := range batch {
				command = append(command, key)
			}
			if name == "QUORD.DEL" {
				command = append(command, "W", *replicas)
			}
			reply, err := c.Do(cmd.Context(), command...)
			if err != nil {
				if total > 0 {
					return fmt.Errorf("%s %s, then: %w", said, plural(total, "key"), err)
				}
				return err
			}
			n, ok := reply.(int64)
			if !ok {
				return fmt.Errorf("%s answered %s with a %T", t.addr, name, reply)
			}
			total += n
		}
		if t.asJSON {
			return printJSON(a.out, struct {
				Deleted int64 `json:"deleted"`
				DryRun  bool  `json:"dry_run"`
			}{total, dryRun})
		}
		fmt.Fprintf(a.out, "%s %s\n", said, plural(total, "key"))
		return nil
	}
	return cmd
}

func distinct(list []string) []string {
	seen := make(map[string]bool, len(list))
	var out []string
	for _, s := range list {
		if !seen[s] {
			seen[s] = true
			out = append(out, s)
		}
	}
	return out
}

// scanPage is the COUNT of each SCAN.
const scanPage = 1000

func (a *app) scan() *cobra.Command {
	var match string
	var count int
	cmd := &cobra.Command{
		Use:   "scan",
		Short: "Print the keys, one a line",
		Long: "Print all keys of the cluster, one per line, in no particular order. A key that exists during the whole\n" +
			"scan is printed at least once; other keys may be missing. While nodes join or leave, a key may be printed twice.\n" +
			"With --json each line is an object, which supports binary keys.",
		Args: args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().StringVar(&match, "match", "", "only keys that match this `pattern` (* ? [a-z] as in Redis)")
	cmd.Flags().IntVar(&count, "count", 0, "print at most this `number` of keys (0: all)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if count < 0 {
			return usagef("--count %d: want 0 or more", count)
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		printed := 0
		for cursor := "0"; ; {
			page := scanPage
			if count > 0 {
				page = min(page, count-printed)
			}
			command := []any{"SCAN", cursor, "COUNT", strconv.Itoa(page)}
			if match != "" {
				command = append(command, "MATCH", match)
			}
			reply, err := c.Do(cmd.Context(), command...)
			if err != nil {
				return err
			}
			next, keys, err := scanReply(reply)
			if err != nil {
				return fmt.Errorf("%s answered SCAN with something else than expected: %w", t.addr, err)
			}
			for _, key := range keys {
				if t.asJSON {
					err = printJSON(a.out, newPair(key))
				} else {
					_, err = fmt.Fprintln(a.out, key)
				}
				if err != nil {
					return err
				}
				printed++
				if printed == count {
					return nil
				}
			}
			cursor = next
			if cursor == "0" {
				return nil
			}
		}
	}
	return cmd
}

func scanReply(reply any) (cursor string, keys []string, err error) {
	list, ok := reply.([]any)
	if !ok || len(list) != 2 {
		return "", nil, errors.New("want a cursor and keys")
	}
	cursor, ok = list[0].(string)
	found, ok2 := list[1].([]any)
	if !ok || !ok2 {
		return "", nil, errors.New("want a cursor and keys")
	}
	for _, k := range found {
		key, ok := k.(string)
		if !ok {
			return "", nil, fmt.Errorf("a key that is a %T", k)
		}
		keys = append(keys, key)
	}
	return cursor, keys, nil
}

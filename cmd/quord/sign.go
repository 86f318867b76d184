package main

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/writerkey"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/spf13/cobra"
)

// shownVersion is a version in a ledger, with --json.
type shownVersion struct {
	Key    string `json:"key"`
	Leaf   int64  `json:"leaf"`
	Time   string `json:"time"`
	Writer string `json:"writer"`
	SHA256 string `json:"sha256"`
}

func showVersion(l *ledger.Leaf) shownVersion {
	at := time.UnixMilli(l.Time).UTC().Format("2006-01-02T15:04:05.000Z")
	return shownVersion{string(l.Key), l.Number, at, hex.EncodeToString(l.Writer[:]), hex.EncodeToString(l.Value[:])}
}

// askHistory sends QUORD.HISTORY, and returns the id of the ledger and the strings after it.
func askHistory(ctx context.Context, c *client.Client, args ...any) (id slot.LedgerID, rest []string, err error) {
	reply, err := c.Do(ctx, append([]any{"QUORD.HISTORY"}, args...)...)
	list, _ := reply.([]any)
	for _, item := range list {
		text, _ := item.(string)
		rest = append(rest, text)
	}
	if err == nil && (len(rest) == 0 || len(rest[0]) != len(id)) {
		err = fmt.Errorf("%s has answered with something else than a history", c.Addr)
	}
	if err != nil {
		return id, nil, err
	}
	copy(id[:], rest[0])
	return id, rest[1:], nil
}

// openFile opens a file, or the standard input for -.
func (a *app) openFile(name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(a.in), nil
	}
	return os.Open(name)
}

// readFile returns the content of a file of at most limit bytes.
func (a *app) readFile(name string, limit int) ([]byte, error) {
	f, err := a.openFile(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && len(b) > limit {
		err = fmt.Errorf("%s has more than %d bytes", name, limit)
	}
	return b, err
}

// maxSigned is more than any cluster takes as a value.
const maxSigned = 64 << 20

func (a *app) sign() *cobra.Command {
	var keyFile string
	cmd := &cobra.Command{
		Use:   "sign KEY FILE --key WRITER.key",
		Short: "Write a file as the next version of a key in a ledger",
		Long: "Sign a file, or the standard input for -, and write it as the next version of a key in a ledger.\n" +
			"It fails if another version is written at the same time. `quord ledger` makes ledgers and writers.",
		Example: "  quord sign invoice:7 bill.pdf --key writer.key",
		Args:    args(cobra.ExactArgs(2)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().StringVar(&keyFile, "key", "", "the `file` with the writer's private key")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if keyFile == "" {
			return usagef("--key is missing: want the file with the writer's private key; `quord ledger keygen` makes one")
		}
		writer, err := writerkey.Private(keyFile)
		if err != nil {
			return err
		}
		value, err := a.readFile(args[1], maxSigned)
		if err != nil {
			return err
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		leaf, err := appendVersion(cmd.Context(), c, writer, args[0], value)
		if err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"key": args[0], "leaf": leaf})
		}
		fmt.Fprintf(a.out, "%s is leaf %d\n", printable(args[0]), leaf)
		return nil
	}
	return cmd
}

// appendVersion signs and writes the next version of a key, and returns the number of its leaf.
func appendVersion(ctx context.Context, c *client.Client, writer ed25519.PrivateKey, key string, value []byte) (leaf any, err error) {
	id, latest, err := askHistory(ctx, c, key, "COUNT", 1)
	if err != nil {
		return nil, err
	}
	var previous ledger.Hash
	if len(latest) > 0 {
		l, err := ledger.DecodeLeaf([]byte(latest[0]))
		if err != nil {
			return nil, err
		}
		previous = l.Hash()
	}
	public := writer[ed25519.SeedSize:]
	return c.Do(ctx, "QUORD.APPEND", key, value, []byte(public), previous[:], ledger.Sign(writer, id, []byte(key), value, previous))
}

func (a *app) history() *cobra.Command {
	var value int64
	cmd := &cobra.Command{
		Use:     "history KEY",
		Short:   "The versions of a key in a ledger, the latest one first",
		Example: "  quord history invoice:7\n  quord history invoice:7 --value 12 > bill.pdf",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().Int64Var(&value, "value", 0, "print only the value of the version with this `leaf`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		if cmd.Flags().Changed("value") {
			_, pair, err := askHistory(cmd.Context(), c, args[0], "FROM", value, "COUNT", 1, "WITHVALUES")
			if err != nil || len(pair) != 2 {
				return cmp.Or(err, errNoVersions)
			}
			if isTerminal(a.out) {
				pair[1] = printable(pair[1]) + "\n"
			}
			_, err = io.WriteString(a.out, pair[1])
			return err
		}
		versions, err := allVersions(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"versions": versions})
		}
		rows := [][]string{{"LEAF", "TIME", "WRITER", "SHA-256"}}
		for _, v := range versions {
			rows = append(rows, []string{fmt.Sprint(v.Leaf), v.Time, v.Writer[:shortWriter], v.SHA256})
		}
		return table(a.out, rows)
	}
	return cmd
}

var errNoVersions = errors.New("the key has no version")

func allVersions(ctx context.Context, c *client.Client, key string) (versions []shownVersion, err error) {
	for args := []any{key}; ; {
		_, leaves, err := askHistory(ctx, c, args...)
		if err != nil || len(leaves) == 0 {
			return nil, cmp.Or(err, errNoVersions)
		}
		var l *ledger.Leaf
		for _, encoded := range leaves {
			if l, err = ledger.DecodeLeaf([]byte(encoded)); err != nil {
				return nil, err
			}
			versions = append(versions, showVersion(l))
		}
		if l.Before == 0 {
			return versions, nil
		}
		args = []any{key, "FROM", l.Before, "COUNT", 1000}
	}
}

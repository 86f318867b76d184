package main

import (
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/ledger"
)

func (a *app) readReceipt(name string) (*ledger.Receipt, error) {
	b, err := a.readFile(name, ledger.MaxReceipt)
	if err != nil {
		return nil, err
	}
	r, err := ledger.ParseReceipt(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

func (a *app) receipt() *cobra.Command {
	var leaf int64
	var against string
	cmd := &cobra.Command{
		Use:     "receipt KEY",
		Short:   "Print the proof that a ledger has a version of a key",
		Long:    "Print the receipt for a version of a key, as JSON. A majority of the replicas signs it. `quord verify` checks it.",
		Example: "  quord receipt invoice:7 > receipt.json",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().Int64Var(&leaf, "leaf", 0, "the `leaf` of the version (default the latest one)")
	cmd.Flags().StringVar(&against, "against", "", "also prove that the ledger still has all leaves of this older `receipt`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		command := []any{"QUORD.RECEIPT", args[0]}
		if cmd.Flags().Changed("leaf") {
			command = append(command, "LEAF", leaf)
		}
		if against != "" {
			older, err := a.readReceipt(against)
			if err != nil {
				return err
			}
			command = append(command, "SINCE", older.Size)
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		text, err := c.Do(cmd.Context(), command...)
		if err == nil {
			_, err = fmt.Fprintln(a.out, text)
		}
		return err
	}
	return cmd
}

func (a *app) verify() *cobra.Command {
	var cluster, against string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "verify RECEIPT FILE --cluster cluster.pub",
		Short: "Check a receipt for a file, without the cluster",
		Long: "Check that a writer has signed the file as a version of a key, and that the cluster has accepted it. It needs no network.\n" +
			"The exit code is 1 if the receipt does not prove that.",
		Example: "  quord verify receipt.json bill.pdf --cluster cluster.pub",
		Args:    args(cobra.ExactArgs(2)),
	}
	cmd.Flags().StringVar(&cluster, "cluster", "cluster.pub", "the `file` from quord ledger trust")
	cmd.Flags().StringVar(&against, "against", "", "also check that the ledger has not lost a leaf since this older `receipt`")
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		text, err := a.readFile(cluster, ledger.MaxTrust)
		if err != nil {
			return fmt.Errorf("--cluster: %w", err)
		}
		trust, err := ledger.ParseTrust(string(text))
		if err != nil {
			return fmt.Errorf("%s: %w", cluster, err)
		}
		p, err := a.verifyReceipts(trust, args[0], against)
		if err == nil {
			err = a.compareFile(args[1], p.Value)
		}
		if err != nil {
			return err
		}
		v := showVersion(p.Leaf)
		if asJSON {
			return printJSON(a.out, v)
		}
		fmt.Fprintf(a.out, "valid\nkey      %s\nleaf     %d of the ledger %s\ntime     %s\nwriter   %s\nsigned   by %s\n",
			printable(v.Key), v.Leaf, p.Ledger, v.Time, v.Writer, plural(int64(len(p.Signers)), "node"))
		return nil
	}
	return cmd
}

// verifyReceipts verifies the receipt in a file, and that it continues that in another one, unless against is empty.
func (a *app) verifyReceipts(trust *ledger.Trust, name, against string) (*ledger.Proven, error) {
	r, err := a.readReceipt(name)
	if err != nil {
		return nil, err
	}
	p, err := r.Verify(trust)
	if err != nil {
		return nil, fmt.Errorf("%s is not valid: %w", name, err)
	}
	if against == "" {
		return p, nil
	}
	older, err := a.readReceipt(against)
	if err != nil {
		return nil, err
	}
	if _, err := older.Verify(trust); err != nil {
		return nil, fmt.Errorf("%s is not valid: %w", against, err)
	}
	return p, r.Continues(older)
}

// compareFile returns an error unless a file has a hash.
func (a *app) compareFile(name string, want ledger.Hash) error {
	f, err := a.openFile(name)
	if err != nil {
		return err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return err
	}
	if got := ledger.Hash(h.Sum(nil)); got != want {
		return fmt.Errorf("%s is not the file of the receipt: its SHA-256 is %x, and the writer has signed %x", name, got[:], want[:])
	}
	return nil
}

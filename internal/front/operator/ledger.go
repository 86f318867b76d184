package operator

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// LedgerNode is the part of a Node for ledgers.
type LedgerNode interface {
	// AddLedger makes an empty prefix a ledger, unless it is this ledger already, and returns it. A zero id stands for any.
	AddLedger(ctx context.Context, l slot.Ledger) (slot.Ledger, error)
	// Trust returns what the verifier of a receipt has to know.
	Trust(ctx context.Context) (*ledger.Trust, error)
	// SignReceipt adds the signatures of at least a majority of the replicas to the receipt for a key.
	SignReceipt(ctx context.Context, key []byte, r *ledger.Receipt) error
}

const (
	usageLedger  = errSyntax + ": QUORD.LEDGER LIST | ADD prefix [id] | TRUST"
	usageReceipt = errSyntax + ": QUORD.RECEIPT key [LEAF number] [SINCE size]"
)

// quordLedger implements QUORD.LEDGER.
func (c call) quordLedger(args [][]byte, out []byte) []byte {
	if err := c.cfg.Node.Format().Require(format.Ledgers, "a ledger"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	switch {
	case len(args) == 2 && is(args[1], "list"):
		return withAdminTimeout(c, out, c.listLedgers)
	case len(args) == 2 && is(args[1], "trust"):
		t, err := c.cfg.Node.Trust(c.ctx)
		if err != nil {
			return c.AppendFailure(out, err)
		}
		return resp.AppendBulk(out, t.String())
	case len(args) < 3 || len(args) > 4 || !is(args[1], "add"):
		return resp.AppendError(out, usageLedger)
	case len(args[2]) == 0:
		return resp.AppendError(out, "ERR the prefix is empty: want at least one byte")
	}
	l := slot.Ledger{Prefix: string(args[2])}
	var err error
	if len(args) == 4 {
		err = l.ID.UnmarshalText(args[3])
	} else if note := patternNote(l.Prefix); note != "" {
		err = errors.New("a ledger cannot be removed, and " + note)
	}
	if err == nil {
		l, err = c.cfg.Node.AddLedger(c.cfg.Stopping, l) // it continues if the client disconnects
	}
	if err != nil {
		return c.AppendFailure(out, err)
	}
	return resp.AppendBulk(out, l.ID.String())
}

// askLedger sends a read to the tablet of its first argument. problem is the text of an error, or empty.
func (c call) askLedger(name string, args ...[]byte) (reply []byte, problem string) {
	cmd := request.NewCommand(slices.Insert(args, 0, []byte(name))...)
	reply, err := fanout.Reply(fanout.AimOne(c.cfg.NewHost(), func(slots *slot.Map) *request.Request {
		return fanout.AboutKeys(slots, slots.TabletOf(0, cmd.Args[1]), false, cmd)
	}))
	if err != nil {
		return nil, err.Error()
	}
	return reply, ""
}

func (c call) listLedgers(ctx context.Context) (admin.Ledgers, error) {
	list := admin.Ledgers{Ledgers: []admin.Ledger{}}
	t, err := c.cfg.Node.Trust(ctx)
	if err != nil {
		return list, err
	}
	for id, prefix := range t.Ledgers {
		reply, problem := c.askLedger("_writers", []byte(prefix))
		if problem != "" {
			return list, errors.New(problem)
		}
		_, rest, err := resp.Elements(reply)
		leaves, rest, err2 := resp.IntAt(rest)
		writers, _, err3 := resp.BulkAt(rest)
		if err := errors.Join(err, err2, err3); err != nil {
			return list, err
		}
		l := admin.Ledger{Prefix: prefix, ID: id.String(), Leaves: leaves, Writers: []string{}}
		for w := range slices.Chunk(writers, len(ledger.Writer{})) {
			l.Writers = append(l.Writers, hex.EncodeToString(w))
		}
		list.Ledgers = append(list.Ledgers, l)
	}
	slices.SortFunc(list.Ledgers, func(a, b admin.Ledger) int { return strings.Compare(a.Prefix, b.Prefix) })
	return list, nil
}

// quordReceipt implements QUORD.RECEIPT.
func (c call) quordReceipt(args [][]byte, out []byte) []byte {
	if err := c.cfg.Node.Format().Require(format.Ledgers, "a ledger"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	leaf, since := []byte("0"), []byte("0")
	for words := args[2:]; len(words) > 0; words = words[2:] {
		if len(words) == 1 {
			return resp.AppendError(out, usageReceipt)
		}
		switch n, ok := resp.ParseInt(words[1]); {
		case !ok || n < 1:
			return resp.AppendError(out, errNotInteger)
		case is(words[0], "leaf"):
			leaf = words[1]
		case is(words[0], "since"):
			since = words[1]
		default:
			return resp.AppendError(out, usageReceipt)
		}
	}
	reply, problem := c.askLedger("_proof", slices.Clone(args[1]), slices.Clone(leaf), slices.Clone(since))
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	encoded, err := c.sign(args[1], reply)
	if err != nil {
		return c.AppendFailure(out, err)
	}
	return resp.AppendBulk(out, encoded)
}

// sign returns the receipt in the reply of _proof with its signatures.
func (c call) sign(key, reply []byte) ([]byte, error) {
	encoded, _, err := resp.BulkAt(reply)
	if err != nil {
		return nil, err
	}
	r, err := ledger.ParseReceipt(encoded)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.cfg.Timeout)
	defer cancel()
	if err := c.cfg.Node.SignReceipt(ctx, key, r); err != nil {
		return nil, err
	}
	return json.MarshalIndent(r, "", "  ")
}

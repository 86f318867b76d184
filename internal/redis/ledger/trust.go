package ledger

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/base/textfile"
)

// Trust is what the verifier of a receipt has to know about a cluster: the file cluster.pub. People strike out lines of it, so it is text:
//
//	quord-cluster 1
//	signatures 2
//	ledger 8f0c... "invoice:"
//	node 5d41...
//
// Empty lines and those that begin with # do not count.
type Trust struct {
	// Signatures is the number of nodes that must have signed a receipt.
	Signatures int
	// Ledgers holds the prefixes by the ids.
	Ledgers map[slot.LedgerID]string
	// Nodes holds the present and the former members. An id is a hash of the node's public key.
	Nodes map[ident.NodeID]bool
}

const (
	trustHead = "quord-cluster 1"
	// MaxTrust bounds the size of the file in bytes.
	MaxTrust = 1 << 20
)

// String returns the file.
func (t *Trust) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nsignatures %d\n", trustHead, t.Signatures)
	for _, id := range slices.SortedFunc(maps.Keys(t.Ledgers), func(a, b slot.LedgerID) int { return slices.Compare(a[:], b[:]) }) {
		fmt.Fprintf(&b, "ledger %s %q\n", id, t.Ledgers[id])
	}
	b.WriteString("# Present and former members. Delete the line of a node whose key is stolen.\n")
	for _, id := range slices.SortedFunc(maps.Keys(t.Nodes), ident.NodeID.Compare) {
		fmt.Fprintf(&b, "node %s\n", id)
	}
	return b.String()
}

// ParseTrust decodes the file.
func ParseTrust(text string) (*Trust, error) {
	tooLong := len(text) > MaxTrust
	text = textfile.Decode(text)
	if tooLong || !utf8.ValidString(text) {
		return nil, fmt.Errorf("want at most %d bytes of UTF-8, as `quord ledger trust` writes them", MaxTrust)
	}
	t := &Trust{Ledgers: map[slot.LedgerID]string{}, Nodes: map[ident.NodeID]bool{}}
	begun := false
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	for i, line := range strings.Split(text, "\n") {
		var err error
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case begun:
			err = t.parseLine(line)
		case strings.Join(strings.Fields(line), " ") == trustHead:
			begun = true
		default:
			err = fmt.Errorf("want %q, as `quord ledger trust` writes it", trustHead)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if t.Signatures == 0 {
		return nil, errors.New("the line with the number of signatures is missing; `quord ledger trust` writes the file")
	}
	return t, nil
}

// cutWord returns the first word of a line, and the rest without spaces around it.
func cutWord(line string) (word, rest string) {
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return line[:i], strings.TrimSpace(line[i:])
	}
	return line, ""
}

func (t *Trust) parseLine(line string) error {
	switch kind, rest := cutWord(line); kind {
	case "signatures":
		n, err := strconv.Atoi(rest)
		if err != nil || n < 1 || t.Signatures != 0 {
			return errors.New("want one line with a number of signatures from 1")
		}
		t.Signatures = n
	case "node":
		id, err := ident.ParseNode(rest)
		if err != nil {
			return err
		}
		t.Nodes[id] = true
	case "ledger":
		var id slot.LedgerID
		name, quoted := cutWord(rest)
		prefix, err := strconv.Unquote(quoted)
		if err != nil || id.UnmarshalText([]byte(name)) != nil {
			return errors.New("want the id of a ledger, and its prefix in quotes")
		}
		t.Ledgers[id] = prefix
	default:
		return fmt.Errorf("%.40q: want signatures, ledger or node", kind)
	}
	return nil
}

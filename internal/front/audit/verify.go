package audit

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// Report describes a log whose lines have passed a Verifier.
type Report struct {
	// Nodes are the ids of the nodes that have signed. There are several if a new node has continued the file.
	Nodes []string `json:"nodes"`
	Lines uint64   `json:"lines"`
	// First is the serial of the first line: 1 unless earlier lines are elsewhere. Last and LastTime are those of the last signature.
	First    uint64 `json:"first_serial"`
	Last     uint64 `json:"last_serial"`
	LastTime string `json:"last_time"`
	// Unsigned are the lines that a node had not signed when it was killed.
	Unsigned []Range `json:"unsigned"`
	// Dropped is the number of events that the node could not write.
	Dropped uint64 `json:"dropped"`
}

// Range is a range of serials, with both ends.
type Range struct {
	First uint64 `json:"first_serial"`
	Last  uint64 `json:"last_serial"`
}

// Verifier checks the lines of a log in their order. The zero value is ready for the first line.
type Verifier struct {
	report     Report
	node       string // of the last line
	event      string // the kind of the last line that is no signature
	last       Link
	signatures []Link // the latest ones
	pending    uint64 // lines since the last signature
}

// keptSignatures is the number of signatures that a start may refer to. A node records a signature in its data directory after it has
// written the line, so a crash can leave an earlier one there.
const keptSignatures = 4

// Add checks the next line, which has no newline.
func (v *Verifier) Add(text []byte) error {
	l, err := decodeLine(text)
	if err != nil {
		return err
	}
	if v.report.Lines == 0 {
		v.report.First = l.Serial
	} else if err := v.checkLink(&l); err != nil {
		return err
	}
	if l.Kind == start && v.pending > 0 {
		v.report.Unsigned = append(v.report.Unsigned, Range{v.last.Serial - v.pending + 1, v.last.Serial})
		v.pending = 0
	}
	v.report.Lines++
	v.pending++
	v.node, v.last = l.Node, linkOf(l.Serial, text)
	switch l.Kind {
	case dropped:
		v.report.Dropped += l.Count
	case signature:
		return v.addSignature(&l, text)
	}
	v.event = l.Kind
	return nil
}

// checkLink checks that a line follows the one before.
func (v *Verifier) checkLink(l *Line) error {
	before := Link{l.Serial - 1, l.Previous}
	if head := l.LastSignature; l.Kind == start && head != nil && head.Serial >= v.report.First {
		if !slices.Contains(v.signatures, *head) {
			return fmt.Errorf("the node has signed up to serial %d before this start, and that signature is missing or changed", head.Serial)
		}
		if before == *head { // the node could not read the lines after it
			return nil
		}
	}
	switch {
	case before.Serial != v.last.Serial:
		return fmt.Errorf("serial %d follows serial %d: lines are missing, repeated or out of order", l.Serial, v.last.Serial)
	case before.Hash != v.last.Hash:
		return errors.New("the hash of the line before does not match: one of the two was changed")
	case l.Node != v.node && l.Kind != start:
		return errors.New("another node continues the log without a start")
	case l.Kind != start && l.Kind != signature && (v.event == stop || v.event == start && v.pending > 0):
		return errors.New("the line was added: a node writes no event after its stop, or before it has signed its start")
	}
	return nil
}

func (v *Verifier) addSignature(l *Line, text []byte) error {
	key, err := hex.DecodeString(l.Key)
	proof, err2 := hex.DecodeString(l.Signature)
	signed, canonical := bytes.CutSuffix(text, []byte(signatureField+hex.EncodeToString(proof)+`"}`))
	if err != nil || err2 != nil || !canonical || len(key) != ed25519.PublicKeySize ||
		!ed25519.Verify(key, append([]byte(signaturePrefix), signed...), proof) {
		return errors.New("the signature is wrong")
	}
	if ident.NodeOf(key).String() != l.Node {
		return errors.New("the signature is not by the key of the node")
	}
	if !slices.Contains(v.report.Nodes, l.Node) {
		v.report.Nodes = append(v.report.Nodes, l.Node)
	}
	v.signatures = append(v.signatures[max(len(v.signatures)+1-keptSignatures, 0):], v.last)
	v.report.Last, v.report.LastTime, v.pending = l.Serial, l.Time, 0
	return nil
}

// End returns the report. It is an error if the last line is no signature.
func (v *Verifier) End() (Report, error) {
	switch {
	case v.report.Lines == 0:
		return v.report, errors.New("there are no lines")
	case v.pending > 0:
		return v.report, fmt.Errorf("no signature follows the lines from serial %d to %d: they were changed or added, or the node was killed",
			v.last.Serial-v.pending+1, v.last.Serial)
	}
	v.report.Unsigned = append([]Range{}, v.report.Unsigned...)
	return v.report, nil
}

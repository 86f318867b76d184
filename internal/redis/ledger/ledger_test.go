package ledger_test

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/ledger"
)

func keyOf(n byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, ed25519.SeedSize))
}

func public(k ed25519.PrivateKey) []byte { return k[ed25519.SeedSize:] }

var (
	bob, eve = keyOf(1), keyOf(2)
	nodes    = []ed25519.PrivateKey{keyOf(3), keyOf(4), keyOf(5)}
	invoices = slot.Ledger{Prefix: "invoice:", ID: slot.LedgerID{7}}
)

func empty() *ledger.Ledger {
	return &ledger.Ledger{Ledger: invoices, Elements: new(memview.View).Libraries()}
}

// version returns the next version of a key.
func version(l *ledger.Ledger, writer ed25519.PrivateKey, key, value string) ledger.Leaf {
	v := ledger.Leaf{Writer: ledger.Writer(public(writer)), Key: []byte(key)}
	if n := l.Latest(v.Key); n > 0 {
		v.Previous = l.Leaf(n).Hash()
	}
	copy(v.Signature[:], ledger.Sign(writer, l.ID, v.Key, []byte(value), v.Previous))
	return v
}

// filled returns a ledger in which bob has written versions of three keys.
func filled(t testing.TB, versions int, value string) *ledger.Ledger {
	t.Helper()
	l := empty()
	_, err := l.SetWriter(ledger.Writer(public(bob)), ledger.Allow, 1000)
	for i := 0; i < versions && err == nil; i++ {
		_, err = l.Append(version(l, bob, fmt.Sprint("invoice:", i%3), value), []byte(value), 2000)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func trust() *ledger.Trust {
	t := &ledger.Trust{Signatures: 2, Ledgers: map[slot.LedgerID]string{invoices.ID: invoices.Prefix}, Nodes: map[ident.NodeID]bool{}}
	for _, n := range nodes {
		t.Nodes[ident.NodeOf(public(n))] = true
	}
	return t
}

func receipt(t testing.TB, l *ledger.Ledger, leaf, since int64, signers ...ed25519.PrivateKey) *ledger.Receipt {
	t.Helper()
	r, err := l.Prove(l.Leaf(leaf), since)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range signers {
		r.Signatures = append(r.Signatures, ledger.Signature{Key: public(k), Signature: ed25519.Sign(k, ledger.SignedRoot(r.Ledger, r.Size, r.Root))})
	}
	return r
}

func TestOnlyTheNextSignedVersionIsAppended(t *testing.T) {
	l := filled(t, 3, "first")
	second, rival := version(l, bob, "invoice:0", "second"), version(l, bob, "invoice:0", "rival")
	moved := second
	moved.Key = []byte("invoice:9")
	appendVersion := func(name string, v ledger.Leaf, value string, leaf int64, want error) {
		t.Helper()
		if n, err := l.Append(v, []byte(value), 3000); n != leaf || !errors.Is(err, want) {
			t.Errorf("%s: leaf %d, %v; want %d, %v", name, n, err, leaf, want)
		}
	}
	appendVersion("another value", second, "forged", 0, ledger.ErrSignature)
	appendVersion("another key", moved, "second", 0, ledger.ErrSignature)
	appendVersion("a stranger", version(l, eve, "invoice:0", "second"), "second", 0, ledger.ErrWriter)
	appendVersion("the next version", second, "second", 4, nil)
	appendVersion("its retry", second, "second", 4, nil)
	appendVersion("a rival", rival, "rival", 0, ledger.ErrPrevious)
	appendVersion("the third version", version(l, bob, "invoice:0", "first"), "first", 5, nil)
	appendVersion("a replay", second, "second", 0, ledger.ErrPrevious)
	if changed, err := l.SetWriter(ledger.Writer(public(bob)), ledger.Revoke, 4000); !changed || err != nil {
		t.Fatal(changed, err)
	}
	appendVersion("a revoked writer", version(l, bob, "invoice:0", "late"), "late", 0, ledger.ErrWriter)
	if l.Size() != 7 {
		t.Errorf("%d leaves, want 7", l.Size())
	}
}

// Every version has a valid receipt in a tree of any size, and no change of one bit of its content goes unnoticed.
func TestAnyChangeOfAReceiptIsFound(t *testing.T) {
	for size := int64(1); size < 10; size++ {
		l := filled(t, int(size), "v")
		for leaf := int64(1); leaf <= size; leaf++ {
			if p, err := receipt(t, l, leaf, 0, nodes...).Verify(trust()); err != nil || p.Number != leaf || len(p.Signers) != 3 {
				t.Fatalf("leaf %d of %d: %+v, %v", leaf, size, p, err)
			}
		}
	}
	r := receipt(t, filled(t, 4, "v"), 4, 0, nodes[:2]...)
	fields := [][]byte{r.Ledger[:], r.Root[:], r.Version.Leaf, r.Writer.Leaf, r.Version.Path[0][:], r.Writer.Path[1][:], r.Signatures[0].Key, r.Signatures[1].Signature}
	for n, field := range fields {
		for i := range field {
			field[i] ^= 1 << (i % 8)
			if _, err := r.Verify(trust()); err == nil {
				t.Errorf("a change of byte %d of field %d is not found", i, n)
			}
			field[i] ^= 1 << (i % 8)
		}
	}
	r.Size++
	if _, err := r.Verify(trust()); err == nil {
		t.Error("a change of the size is not found")
	}
}

func TestEachTrustedSignerCountsOnce(t *testing.T) {
	l := filled(t, 1, "v")
	for name, signers := range map[string][]ed25519.PrivateKey{"one signer twice": {nodes[0], nodes[0]}, "a stranger": {nodes[0], eve}, "nobody": nil} {
		if _, err := receipt(t, l, 1, 0, signers...).Verify(trust()); err == nil {
			t.Errorf("%s: the receipt is valid", name)
		}
	}
}

func TestLostLeavesAreFound(t *testing.T) {
	older := receipt(t, filled(t, 4, "v"), 1, 0)
	for name, c := range map[string]struct {
		newer *ledger.Receipt
		valid bool
	}{
		"the same tree":          {receipt(t, filled(t, 4, "v"), 2, 0), true},
		"a longer one":           {receipt(t, filled(t, 9, "v"), 2, older.Size), true},
		"without a proof":        {receipt(t, filled(t, 9, "v"), 2, 0), false},
		"a shorter one":          {receipt(t, filled(t, 3, "v"), 2, 0), false},
		"another of this size":   {receipt(t, filled(t, 4, "w"), 2, older.Size), false},
		"another that is longer": {receipt(t, filled(t, 9, "w"), 2, older.Size), false},
	} {
		if err := c.newer.Continues(older); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLoadOnlyContinues(t *testing.T) {
	from, to, other := filled(t, 7, "v"), filled(t, 2, "v"), filled(t, 2, "w")
	for n := range from.Size() {
		if err := to.Load(from.Leaf(n).Encode(), from.Value(n)); err != nil {
			t.Fatalf("leaf %d: %v", n, err)
		}
		if err := other.Load(from.Leaf(n).Encode(), from.Value(n)); (err == nil) != (n == 0) && n < 3 {
			t.Errorf("leaf %d in another history: %v", n, err)
		}
	}
	if err := receipt(t, to, 1, 0).Continues(receipt(t, from, 1, 0)); err != nil || to.Size() != from.Size() {
		t.Errorf("%d leaves: %v", to.Size(), err)
	}
	if err := empty().Load(from.Leaf(1).Encode(), from.Value(1)); err == nil {
		t.Error("a leaf is loaded after a gap")
	}
}

func TestTrustAsEditorsSaveIt(t *testing.T) {
	text := trust().String()
	wide := "\xfe\xff\x00" + strings.Join(strings.Split(text, ""), "\x00")
	for _, saved := range []string{text, "\ufeff" + text, wide, strings.ReplaceAll(text, "\n", " \r\n"), strings.ReplaceAll(text, " ", "\t"), "# ours\n\n" + strings.TrimSpace(text)} {
		if got, err := ledger.ParseTrust(saved); err != nil || !reflect.DeepEqual(got, trust()) {
			t.Errorf("%q: %+v, %v", saved, got, err)
		}
	}
	for _, bad := range []string{"", "quord-cluster 1\n", text + "signatures 1\n", text + "node 12\n", text + "nodes\n", strings.Replace(text, "signatures 2", "signatures 0", 1)} {
		if _, err := ledger.ParseTrust(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func FuzzTrust(f *testing.F) {
	f.Add(trust().String())
	f.Fuzz(func(t *testing.T, text string) {
		first, err := ledger.ParseTrust(text)
		if err != nil {
			return
		}
		if again, err := ledger.ParseTrust(first.String()); err != nil || !reflect.DeepEqual(first, again) {
			t.Fatalf("%+v has become %+v, %v", first, again, err)
		}
	})
}

// No other bytes prove another version.
func FuzzReceipt(f *testing.F) {
	r := receipt(f, filled(f, 4, "v"), 3, 2, nodes...)
	b, err := json.Marshal(r)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		other, err := ledger.ParseReceipt(b)
		if err != nil {
			return
		}
		if p, err := other.Verify(trust()); err == nil && (!bytes.Equal(p.Encode(), r.Version.Leaf) || other.Continues(r) != nil) {
			t.Fatalf("%s proves %+v", b, p.Leaf)
		}
	})
}

func FuzzLeaf(f *testing.F) {
	f.Add(filled(f, 1, "v").Leaf(1).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if l, err := ledger.DecodeLeaf(b); err == nil && !bytes.Equal(l.Encode(), b) {
			t.Fatalf("%x has become %x", b, l.Encode())
		}
	})
}

func BenchmarkAppend(b *testing.B) {
	l := filled(b, 0, "")
	for i := 0; b.Loop(); i++ {
		b.StopTimer()
		v := version(l, bob, fmt.Sprint("invoice:", i), "value")
		b.StartTimer()
		if _, err := l.Append(v, []byte("value"), 1); err != nil {
			b.Fatal(err)
		}
	}
}

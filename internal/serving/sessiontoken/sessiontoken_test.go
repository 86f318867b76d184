package sessiontoken

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
)

var cluster = ident.ClusterID{1, 2, 3}

// A token names every tablet, or says from which slot on they are missing. If one were forgotten, a client could read older data after
// it has changed the node.
func TestTokensAreComplete(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all []Position
		step := rapid.SampledFrom([]int{1, 16, 512}).Draw(t, "step")
		for first := rapid.IntRange(0, slot.Count).Draw(t, "first"); first < slot.Count; first += step {
			all = append(all, Position{uint32(first), rapid.Uint64Range(0, maxIndex).Draw(t, "index")})
		}
		text := Encode(cluster, 0, all)
		got, err := Decode(cluster, []byte(text))
		if err != nil || len(text) > MaxSize {
			t.Fatalf("%d bytes: %v", len(text), err)
		}
		n := len(got.Positions)
		if !slices.Equal(got.Positions, all[:n]) {
			t.Fatalf("got %v, want %v", got, all)
		}
		if n < len(all) && (int(got.Missing) != int(all[n].Tablet) || n < 600) || n == len(all) && got.Missing != slot.Count {
			t.Fatalf("%d of %d tablets, missing from slot %d", n, len(all), got.Missing)
		}
	})
}

// A token that was cut off, or comes from another cluster, is refused: its positions would have no meaning.
func TestForeignTokens(t *testing.T) {
	text := Encode(cluster, 0, []Position{{0, 7}, {8192, 300}})
	for _, bad := range []string{"", "x", "!", text[:len(text)-1], text + "A"} {
		if _, err := Decode(cluster, []byte(bad)); !errors.Is(err, ErrInvalid) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	if _, err := Decode(ident.ClusterID{9}, []byte(text)); !errors.Is(err, ErrInvalid) {
		t.Errorf("another cluster: %v", err)
	}
	if _, err := Decode(cluster, make([]byte, MaxSize+1)); err == nil {
		t.Error("a token of any length is accepted")
	}
}

// No bytes from a client lead to positions that a tablet cannot have.
func FuzzDecode(f *testing.F) {
	f.Add([]byte{0x80, 0x80, 1, 0, 7, 5, 9})
	f.Add([]byte{3, 0, 1, 1, 2})
	f.Fuzz(func(t *testing.T, body []byte) {
		b := binary.BigEndian.AppendUint32(slices.Clone(body), codec.KeyedChecksum(cluster[:], body))
		got, err := Decode(cluster, []byte(base64.RawURLEncoding.EncodeToString(b)))
		if err != nil {
			return
		}
		next := uint32(0)
		for _, p := range got.Positions {
			if p.Tablet < next || p.Tablet >= uint32(got.Missing) || p.Index > maxIndex {
				t.Fatalf("%+v", got)
			}
			next = p.Tablet + 1
		}
		if got.Missing > slot.Count {
			t.Fatalf("%+v", got)
		}
	})
}

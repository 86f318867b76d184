package jointoken

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
)

// A token that an operator copies between machines arrives unaltered, and any other text is refused.
func TestText(t *testing.T) {
	token := Token{1, 2, 0xab}
	if got, err := Parse(" " + token.Text() + "\n"); got != token || err != nil {
		t.Errorf("%s was parsed as %s, %v", token.Text(), got.Text(), err)
	}
	if name := fmt.Sprint(token); name != token.Verifier().ID() {
		t.Errorf("a log shows the token as %s", name)
	}
	var log strings.Builder
	slog.New(slog.NewJSONHandler(&log, nil)).Info("made a cluster", "join_token", token)
	if !strings.Contains(log.String(), `"join_token":"`+token.Verifier().ID()+`"`) {
		t.Errorf("a log in JSON shows the token as %s", &log)
	}
	digits := strings.TrimPrefix(token.Text(), prefix)
	for _, bad := range []string{"", digits, prefix, prefix + digits[1:], prefix + digits + "0", prefix + "x" + digits[1:], prefix + strings.Repeat("0", 32)} {
		if got, err := Parse(bad); err == nil || !got.IsZero() {
			t.Errorf("%q was accepted", bad)
		}
	}
	if _, err := Parse(Token{}.Text()); !errors.Is(err, ErrZero) {
		t.Errorf("a token of zeros has the right form, but is refused with: %v", err)
	}
}

// Only the text of the token proves it, and only on one connection. The cluster's part of it is not enough to join.
func TestProofs(t *testing.T) {
	token, other, self := Token{1}, Token{2}, ident.NodeID{1}
	v, binding, elsewhere := token.Verifier(), bytes.Repeat([]byte{7}, 32), bytes.Repeat([]byte{8}, 32)
	if read, err := ParseVerifier(v.Text()); err != nil || read.Text() != v.Text() || len(v.Text()) != 128 {
		t.Errorf("%s was read as %s, %v", v.Text(), read.Text(), err)
	}
	if _, err := ParseVerifier(v.Text()[1:]); err == nil {
		t.Error("a verifier that is too short was accepted")
	}
	introduction := token.Introduce(binding, self)
	if !bytes.Equal(KeyOf(introduction), v.Key) || !v.Valid() || !v.Introduced(binding, self, introduction) {
		t.Error("a valid introduction was refused")
	}
	for name, accepted := range map[string]bool{
		"another connection":           v.Introduced(elsewhere, self, introduction),
		"another node":                 v.Introduced(binding, ident.NodeID{2}, introduction),
		"another token":                v.Introduced(binding, self, other.Introduce(binding, self)),
		"another token under this key": v.Introduced(binding, self, append(bytes.Clone(v.Key), other.Introduce(binding, self)[32:]...)),
		"nothing":                      v.Introduced(binding, self, nil),
		"the public key":               v.Introduced(binding, self, v.Key),
		"an answer":                    v.Introduced(binding, self, v.Answer(binding)),
	} {
		if accepted {
			t.Errorf("accepted: %s", name)
		}
	}
	if !v.Answered(binding, v.Answer(binding)) || v.Answered(elsewhere, v.Answer(binding)) || v.Answered(binding, other.Verifier().Answer(binding)) || v.Answered(binding, nil) {
		t.Error("an answer is accepted exactly on its connection")
	}
	cluster, node := ident.ClusterID{3}, ident.NodeID{4}
	application := token.Apply(cluster, node)
	if !v.Applied(cluster, node, application) || v.Applied(cluster, ident.NodeID{5}, application) || v.Applied(ident.ClusterID{5}, node, application) ||
		v.Applied(cluster, node, other.Apply(cluster, node)) || v.Applied(cluster, node, nil) {
		t.Error("an application is accepted exactly for its node and cluster")
	}
}

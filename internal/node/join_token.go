package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/node/config"
)

// firstToken makes the first join token of a new cluster, and writes it to the data directory. If an earlier start was
// interrupted after that, it returns the token that is there.
func firstToken(dir string) (token jointoken.Token, err error) {
	path := filepath.Join(dir, config.TokenName)
	b, err := os.ReadFile(path)
	switch {
	case err == nil:
		token, err = jointoken.Parse(string(b))
	case errors.Is(err, fs.ErrNotExist):
		rand.Read(token[:]) //nolint:errcheck // never fails
		err = durable.WriteFile(path, []byte(token.Text()+"\n"))
	}
	if err != nil {
		return token, fmt.Errorf("the first join token, %s: %w", path, err)
	}
	return token, nil
}

// JoinTokens implements server.Backend.
func (b *backend) JoinTokens(ctx context.Context) (all admin.JoinTokens, err error) {
	all.Tokens = []admin.JoinToken{}
	if !b.node.worker.do(ctx, func(c *core.Core) {
		for _, t := range c.Membership().Registry().JoinTokens() {
			all.Tokens = append(all.Tokens, admin.JoinToken{ID: t.ID(), ExpiresMillis: t.Expires, UsesLeft: t.Left})
		}
	}) {
		err = errStopping
	}
	return all, err
}

// AddJoinToken implements server.Backend.
func (b *backend) AddJoinToken(ctx context.Context, v jointoken.Verifier, ttl time.Duration, uses int) error {
	return b.changeToken(ctx, registry.Command{AddJoinToken: &registry.AddJoinToken{Verifier: v, TTL: ttl, Uses: uses}}, v, true)
}

// RevokeJoinToken implements server.Backend.
func (b *backend) RevokeJoinToken(ctx context.Context, id string) (string, error) {
	var found []registry.JoinToken
	if !b.node.worker.do(ctx, func(c *core.Core) {
		for _, t := range c.Membership().Registry().JoinTokens() {
			if id != "" && strings.HasPrefix(t.ID(), strings.ToLower(id)) {
				found = append(found, t)
			}
		}
	}) {
		return "", errStopping
	}
	if len(found) != 1 {
		return "", fmt.Errorf("%d join tokens have an id that begins with %q: `quord token list` shows all", len(found), id)
	}
	v := found[0].Verifier
	return v.ID(), b.changeToken(ctx, registry.Command{RemoveJoinToken: &registry.RemoveJoinToken{Key: v.Key}}, v, false)
}

// changeToken adds or removes a join token.
func (b *backend) changeToken(ctx context.Context, change registry.Command, v jointoken.Verifier, added bool) error {
	return b.change(ctx, change, func(r *registry.Registry) bool { _, valid := r.JoinToken(v.Key); return valid == added })
}

package node

import (
	"context"
	"crypto/ed25519"
	"os"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/front/audit"
)

// auditHeadFile records the last signature of the audit log.
const auditHeadFile = "audit.head"

// openAudit opens the audit log, if the node has one.
func (n *Node) openAudit(key ed25519.PrivateKey) (err error) {
	if n.cfg.Audit == "" {
		return nil
	}
	cfg := audit.Config{Path: n.cfg.Audit, HeadFile: filepath.Join(n.cfg.Dir, auditHeadFile), Key: key, Start: []string{n.build.Version}, Log: n.log}
	if cfg.Path == "-" {
		cfg.Path, cfg.Stream = "", os.Stdout
	}
	if n.cfg.Rescue {
		cfg.Start = append(cfg.Start, "--rescue")
	}
	for _, user := range n.cfg.AuditWrites {
		cfg.Start = append(cfg.Start, "--audit-writes="+user)
	}
	n.audit, err = audit.Open(cfg)
	return err
}

func (n *Node) closeAudit() error {
	if n.audit == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return n.audit.Close(ctx)
}

// auditMembers records the nodes that have joined or gone between two registries. No client's command stands for a join.
func (n *Node) auditMembers(before, now *registry.Registry) {
	if n.audit == nil || before == nil {
		return
	}
	missing := func(of, in *registry.Registry, outcome string) {
		for _, m := range of.Members() {
			if _, there := in.Member(m.ID); !there {
				n.audit.Note(audit.Event{Kind: audit.Member, Address: m.Addresses.Peer, Args: []string{m.ID.String()}, Outcome: outcome})
			}
		}
	}
	missing(now, before, "JOINED")
	missing(before, now, "REMOVED")
}

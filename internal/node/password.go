package node

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/users"
)

// The password of the default user comes from the settings of a node, or from CONFIG SET. The later change wins, so a node has to
// notice that its setting differs from that of its previous start.

const passwordFile = "password.json"

// lastPassword is the content of passwordFile.
type lastPassword struct {
	// Hash is the slow hash of the password at the latest start that had one; "" means none.
	Hash string `json:"hash"`
	// Replaced are the hashes that the cluster had for the default user when the setting was changed.
	Replaced []string `json:"replaced,omitempty"`
}

// next returns the record for a start with a password, at which the cluster has some hashes. One of these replaces nothing, because
// programs may still use the others during a rotation.
func (last lastPassword) next(password string, ofCluster []string) lastPassword {
	matches := func(hash string) bool { return auth.HashLike(sha256.Sum256([]byte(password)), hash) == hash }
	switch {
	case password == "", last.Hash != "" && matches(last.Hash): // a start without a password, as with --rescue, is no change
		return last
	case slices.ContainsFunc(ofCluster, matches):
		ofCluster = nil
	}
	return lastPassword{Hash: auth.Hash(password), Replaced: ofCluster}
}

// replacedPasswords records the password of this start, and returns users.Config.Replaced. A problem with the file never stops the
// start. reg may be nil.
func (n *Node) replacedPasswords(reg *registry.Registry) []string {
	if n.standalone != nil { // it stores its users anew at every start
		return nil
	}
	var last lastPassword
	text, err := os.ReadFile(filepath.Join(n.cfg.Dir, passwordFile))
	if err == nil {
		err = json.Unmarshal(text, &last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn("this node cannot tell whether its password has changed, so a password of the cluster stays valid", "error", err)
	}
	var ofCluster []string
	if err == nil && reg != nil { // without a previous start, the setting has not changed
		ofCluster = users.DefaultPasswords(reg.Users(), reg.Parameters()["requirepass"])
	}
	now := last.next(n.cfg.Password, ofCluster)
	if n.cfg.Password == "" { // the node has no password to put in the place of others
		now.Replaced = nil
	}
	if err == nil && now.Hash == last.Hash {
		return now.Replaced
	}
	if len(now.Replaced) > 0 {
		n.log.Warn("the password of this node has changed, so it replaces that of the cluster here, until the next CONFIG SET requirepass")
	}
	text, _ = json.Marshal(now) // never fails for this type
	if err := durable.WriteFile(filepath.Join(n.cfg.Dir, passwordFile), text); err != nil {
		n.log.Warn("this node cannot record which password it was started with", "error", err)
	}
	return now.Replaced
}

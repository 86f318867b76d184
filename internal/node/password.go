package node

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/users"
)

// The password of the default user comes from the settings of a node, or from CONFIG SET. The later change wins, so a node has to
// notice that its setting differs from that of its previous start.

const passwordFile = "password.json"

// lastPassword is the content of passwordFile.
type lastPassword struct {
	// Hash is the slow hash of the password at the latest start; "" means none.
	Hash string `json:"hash"`
	// Replaced are the hashes that the cluster had for the default user when the setting was changed.
	Replaced []string `json:"replaced,omitempty"`
}

// next returns the record for a start with a password, at which the cluster has some hashes.
func (last lastPassword) next(password string, ofCluster []string) lastPassword {
	switch {
	case password == "":
		return lastPassword{}
	case last.Hash != "" && auth.HashLike(sha256.Sum256([]byte(password)), last.Hash) == last.Hash:
		return last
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
	if err == nil && now.Hash == last.Hash {
		return now.Replaced
	}
	if len(now.Replaced) > 0 {
		n.log.Warn("the password of this node has changed, so it replaces that of the cluster here, until the next CONFIG SET requirepass")
	}
	text, _ = json.Marshal(now) // never fails for this type
	if err := writeDurably(n.cfg.Dir, passwordFile, text); err != nil {
		n.log.Warn("this node cannot record which password it was started with", "error", err)
	}
	return now.Replaced
}

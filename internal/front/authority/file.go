package authority

import (
	"fmt"
	"path/filepath"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// File is the name of the file in a node's directory that has the certificate of the current authority, and then that of the next one.
const File = "cluster-authority.pem"

// Encode returns the contents of File. They include no key.
func Encode(all registry.Authorities) (text []byte) {
	for _, a := range []*registry.Authority{all.Current, all.Next} {
		if a != nil {
			text = append(text, Describe(a).Certificate...)
		}
	}
	return text
}

// Read returns the authorities in the File of a directory.
func Read(dir string) (admin.Authorities, error) {
	path := filepath.Join(dir, File)
	text, err := readFile("read the certificate", path)
	if err != nil {
		return admin.Authorities{}, err
	}
	all, err := parseBundle(text)
	if err != nil {
		return admin.Authorities{}, fmt.Errorf("%s: %w", path, err)
	}
	var found []admin.Authority
	for _, c := range all {
		found = append(found, Describe(&registry.Authority{Certificate: c.Raw}))
	}
	switch len(found) {
	case 1:
		return admin.Authorities{Current: found[0]}, nil
	case 2:
		return admin.Authorities{Current: found[0], Next: &found[1]}, nil
	}
	return admin.Authorities{}, fmt.Errorf("%s has %d certificates, want 1 or 2: the node writes it again when it starts", path, len(found))
}

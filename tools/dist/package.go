package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers the format
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

const packageRecipe = "deploy/package/nfpm.yaml"

// writePackage writes the package of a binary in a format of nfpm.
func (r *release) writePackage(b binary, format string) error {
	pages, err := manual()
	if err != nil {
		return err
	}
	licences, err := os.ReadFile(filepath.Join(b.dir, "LICENSES"))
	if err != nil {
		return err
	}
	if err := writeTree(b.dir+"-manual", append(pages, file{name: "copyright", content: licences})); err != nil {
		return err
	}
	variables := map[string]string{"VERSION": r.number(), "ARCH": b.arch, "BUILT": b.dir}
	recipe, err := nfpm.ParseFileWithEnvMapping(packageRecipe, func(name string) string { return variables[name] })
	if err != nil {
		return fmt.Errorf("%s: %w", packageRecipe, err)
	}
	info, err := recipe.Get(format)
	if err != nil {
		return fmt.Errorf("%s: %w", packageRecipe, err)
	}
	info.MTime = r.time
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(r.out, packager.ConventionalFileName(info)))
	if err != nil {
		return err
	}
	if err := errors.Join(packager.Package(info, f), f.Close()); err != nil {
		return fmt.Errorf("the %s for %s: %w", format, b.arch, err)
	}
	return nil
}

package node

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// filesError is an error of the node's key or store at a start.
type filesError struct{ error }

func (e filesError) Unwrap() error { return e.error }

// curable are the errors that leave the node's files usable.
var curable = []error{
	fs.ErrPermission, kv.ErrNoSpace, store.ErrInUse, store.ErrNewerFormat,
	syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM,
}

// IsUnusable reports whether an error of a node says that its files are damaged or incomplete.
func IsUnusable(err error) bool {
	is := func(target error) bool { return errors.Is(err, target) }
	return is(kv.ErrCorrupt) || errors.As(err, new(filesError)) && !slices.ContainsFunc(curable, is)
}

// LostItsFiles reports whether an error of a node says that its files were removed or replaced while it ran.
func LostItsFiles(err error) bool {
	return errors.Is(err, store.ErrDirGone) || errors.Is(err, store.ErrOverlaid)
}

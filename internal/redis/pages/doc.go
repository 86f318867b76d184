// Package pages keeps the elements of a large collection in B+ trees, whose pages are stored under keys of their own.
//
// A page is found by its number, with a point read of the store. No operation reads a range of the store, so none steps over
// deleted records: a collection with a long history costs as much as a new one. A page is searched and changed in the form in
// which it is stored, so nothing is decoded. Pages that change are kept in a Cache; all others come from the caches of the store.
//
//	Tree     elements by key, or by index
//	Builder  fills an empty tree, page by page
//	File     the pages of one collection that are in memory, with their changes
//	Journal  the changes of files, to undo them, and their size and checksum
//	Cache    the files that a node keeps for their next changes
//
// A replica keeps its files from command to command, and writes each changed page once, with the head of the tablet. If the page
// changes again and again, it writes only a recipe for it (stored.go).
//
// # Invariants
//
//   - The bytes and numbers of all pages follow from the operations alone. So do the counted work, and the sizes and the
//     checksum of a Journal. None depends on which pages are in memory, or on when they were written.
//   - After a Flush the store has all changes, and no byte that it has got changes. A file that is kept is only a cache.
//   - No page is empty. A page that shrinks below three quarters of its limit is merged with a neighbour if both fit into one.
//   - An element that exceeds the limit of a page has a leaf of its own, so changes of its neighbours do not copy it.
//   - An operation that needs a missing page does nothing. The Home reports the damage.
//
// # Format
//
// The key of a page is 'P' and its number (6 bytes, big endian). No number is used twice in a collection. Its value, with
// integers in little endian:
//
//	level (1 byte; 0 for a leaf)  number of cells (2)  for each cell, where it ends among the cells (4)  the cells
//
// A cell consists of the length of a key (uvarint), the key and a value. The cells of a leaf are elements. Above a leaf, the
// value is the number of a child (uvarint) and, in a counted tree, the number of elements below it (8 bytes). The key is a lower
// bound for the keys of these elements; that of the first cell has no meaning.
//
// The package is pure. One goroutine uses a Journal with its files and trees.
package pages

package lineage

// View describes the directory of Redis at one moment.
type View struct {
	// Key is the node's key, which is never rewritten. It is zero if there is none yet.
	Key File
	// Files has the files with data of Redis, by their names. Manifests and empty files have none.
	Files map[string]File
	// Loaded has the names of the files that Redis would load, and Data describes their content.
	Loaded []string
	Data   Data
	// Continues is set if Data begins with all of Record.Imported, as an append-only file that has grown.
	Continues bool
	// Left is set if the node has saved for the way back to Redis, and has not started since.
	Left bool
}

// File describes one file.
type File struct {
	// Digest identifies the content. It begins with the size, and has only that if the file cannot be read.
	Digest string `json:"digest"`
	// Own is set if the content has the mark of the node's latest save, or of a file that a client has fetched and no save has outdated.
	Own bool `json:"-"`
	// Loadable is set if Redis would load the file, with or without appendonly.
	Loadable bool `json:"-"`
	// Listed is set if the file has the size and the time that it had at the import. Releases before 0.7.0 have recorded only these.
	Listed bool `json:"-"`
}

// Data describes an RDB file, or all parts of an append-only file in their order.
type Data struct {
	Digest string `json:"digest"`
	Size   int64  `json:"size"`
	// Time is the Unix time in the first part, or 0 if it has none.
	Time int64 `json:"time"`
	// AppendOnly is set for an append-only file.
	AppendOnly bool `json:"append_only"`
	// ByRedis is set if a Redis has written some of it.
	ByRedis bool `json:"-"`
	// Empty is set if it has no key and no command, or is no file of Redis.
	Empty bool `json:"-"`
}

// Mark tells which writes a node has taken. Any other text, also none, means Written. So a mark is withdrawn without free space on the disk.
type Mark string

// The marks.
const (
	// Unwritten proves that the node has taken no write since its import.
	Unwritten Mark = "no write since the import\n"
	// Saved proves that it has taken none since its latest save.
	Saved Mark = "no write since the latest save\n"
	// Written proves nothing.
	Written Mark = ""
)

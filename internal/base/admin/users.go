package admin

// LoadedUsers names the users that the loading of a file has changed.
type LoadedUsers struct {
	Stored  []string `json:"stored"`
	Deleted []string `json:"deleted"`
}

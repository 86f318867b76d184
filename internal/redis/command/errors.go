package command

const (
	errDatabase = "ERR DB index is out of range"
	errSameKey  = "ERR source and destination objects are the same"
)

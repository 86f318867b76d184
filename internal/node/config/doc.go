// Package config reads the settings of a node from flags, the environment and a file, and validates them.
//
// It owns the names, defaults and limits of all settings of `quord serve`, which are declared in one table
// (settings.go). The flag --request-timeout, the variable QUORD_REQUEST_TIMEOUT and the YAML key request-timeout set
// the same setting. Precedence: flag, environment, file, default. An unknown name in the file or the environment is an
// error, like an invalid value. An *Error contains the setting, the value, its source and the allowed values. Load
// returns all errors together, so that the user can fix them at once.
//
// The package changes nothing. It reads only the file named by --config and, for the default of --memory, the memory
// size of the machine. The caller checks whether the data directory is empty, and Serve.Start returns how the node must
// start. Load is not safe for concurrent use with the same flags. A Serve is never changed after Load has returned it.
package config

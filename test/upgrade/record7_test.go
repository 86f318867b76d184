//go:build record

package upgrade

// addGainsOfFormat7 stores keys whose entries in the index of expiries are early, and lets the history note the cause of a removal.
func addGainsOfFormat7(w writer) {
	w.do("set", "renewed", "v", "pxat", farAway-1000)
	w.do("pexpireat", "renewed", farAway)
	w.do("set", "renewed:soon", "v", "px", 2000) // its entry is due in every later test
	w.do("pexpireat", "renewed:soon", farAway)
	w.do("hsetex", "renewed:fields", "px", 2000, "fields", 1, "f", 1)
	w.do("hpexpireat", "renewed:fields", farAway, "fields", 1, "f")
	w.do("set", "expired", "v", "px", 1)
}

// Package upgrade tests that the data and the clusters of earlier releases work with today's code.
//
// The ordinary tests open the committed directories in testdata: those of formats 1 to 7 must serve all their data, and that
// of format 0 must be refused and stay as it is. They also restore the backups of formats 2 to 7, and archives of changes.
// A standby and a promoted cluster of formats 5 to 7 must keep their roles, and a directory of `quord redis-server` its own data.
//
// The tests with the build tag soak need the history of the repository, from which they build the last release and that of format 0.
// They upgrade a cluster of each format node by node under load, go back, and raise the format; and they migrate a cluster of
// format 0. Package e2e runs the main job on an upgraded cluster, with the same tag.
//
// The recorded data never changes with the product. To record it again, with the code of its release:
//
//	test/upgrade/record.sh 7                                      the log that package statemachine replays
//	go -C test test -tags record -run RecordFormat7 ./upgrade     the directories, the backup and the archive
package upgrade

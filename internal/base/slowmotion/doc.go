// Package slowmotion shows on a small machine how much of a node's work can run at the same time.
//
// In a build with the tag slowmotion, each command sleeps for a millisecond in one Stage. The sleep stands for processor time but needs no
// core, so the rate of commands tells how many are in that stage at once. It shows neither contended cache lines nor bandwidth. In all other
// builds, the package compiles to nothing.
package slowmotion

// Stage is a part of a command's way.
type Stage string

// The stages, as the variable SLOWMOTION_STAGE names them.
const (
	Parsing    Stage = "parsing"
	LeaseRead  Stage = "read"
	Evaluation Stage = "evaluation"
)

//go:build !slowmotion

package slowmotion

// Stretch multiplies the limits beyond which work is moved off its loop.
const Stretch = 1

// Spend marks the place at which commands use the processor in a stage.
func Spend(Stage, int) {}

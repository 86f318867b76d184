//go:build slowmotion

package slowmotion

// Stretch multiplies the limits beyond which work is moved off its loop. A millisecond of sleep stands for a microsecond of work.
const Stretch = 1000

// Sleep is called by Spend. The shell sets it before a node starts.
var Sleep = func(Stage, int) {}

// Spend marks the place at which commands use the processor in a stage.
func Spend(s Stage, commands int) { Sleep(s, commands) }

package request

import "slices"

// Clone returns a copy of commands that shares no memory with them, and about its size in bytes.
func Clone(commands []Command) (copies []Command, size int) {
	count := 0
	for i := range commands {
		count += len(commands[i].Args)
		for _, arg := range commands[i].Args {
			size += len(arg)
		}
	}
	copies = slices.Clone(commands)
	text, args := make([]byte, 0, size), make([][]byte, 0, count)
	for i := range copies {
		first := len(args)
		for _, arg := range copies[i].Args {
			text = append(text, arg...)
			args = append(args, text[len(text)-len(arg):len(text):len(text)])
		}
		copies[i].Args = args[first:len(args):len(args)]
		copies[i].Decode()
	}
	const sliceBytes = 24
	return copies, size + count*sliceBytes
}

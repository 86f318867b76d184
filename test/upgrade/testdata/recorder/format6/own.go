package main

const releaseFormat, internalWrites = 6, internalWrites5

func (r *recorder) ownChapters() {
	r.chaptersOfFormat5()

	r.commandsOfFormat6()
	r.sketchChunks()
	r.longBitmaps()
	r.leadersKnowledge()
	r.shares()
	r.postponedExpiries()
	r.bitOps()
}

package main

func (r *recorder) chaptersOfFormat6() {
	r.chaptersOfFormat5()

	r.commandsOfFormat6()
	r.sketchChunks()
	r.longBitmaps()
	r.leadersKnowledge()
	r.shares()
	r.postponedExpiries()
	r.bitOps()
}

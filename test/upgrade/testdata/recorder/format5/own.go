package main

const releaseFormat, internalWrites = 5, internalWrites4 + " _role"

func (r *recorder) ownChapters() {
	r.chaptersOfFormat4()

	r.roles()
	r.popsAmongWrites()
	r.keptResults()
	r.divisibleBatches()
	r.receivers()
	r.waitingConsumers()
}

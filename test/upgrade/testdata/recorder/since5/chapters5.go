package main

const internalWrites5 = internalWrites4 + " _role"

func (r *recorder) chaptersOfFormat5() {
	r.chaptersOfFormat4()

	r.roles()
	r.popsAmongWrites()
	r.keptResults()
	r.divisibleBatches()
	r.receivers()
	r.waitingConsumers()
}

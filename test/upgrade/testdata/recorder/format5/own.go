package main

const releaseFormat, internalWrites = 5, internalWrites5

func (r *recorder) ownChapters() { r.chaptersOfFormat5() }

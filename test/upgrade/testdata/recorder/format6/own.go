package main

const releaseFormat, internalWrites = 6, internalWrites5

func (r *recorder) ownChapters() { r.chaptersOfFormat6() }

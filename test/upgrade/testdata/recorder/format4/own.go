package main

const releaseFormat, internalWrites = 4, internalWrites4

func (r *recorder) ownChapters() { r.chaptersOfFormat4() }

package tree

import "slices"

// chunkMax is the most elements in a chunk, which bounds how many one insert has to move. A million elements take a few
// thousand chunks.
const chunkMax = 256

// chunked is a sorted list, in chunks that are never empty. A position is a chunk and an index in it.
type chunked[T any] [][]T

func (l *chunked[T]) insert(chunk, at int, v T) {
	if len(*l) == 0 {
		*l = chunked[T]{{v}}
		return
	}
	c := (*l)[chunk]
	switch {
	case len(c) < chunkMax:
		(*l)[chunk] = slices.Insert(c, at, v)
	// The element goes after a full chunk. Begin a new chunk instead of splitting this one, so that elements that
	// arrive in ascending order fill their chunks completely.
	case at == len(c):
		*l = slices.Insert(*l, chunk+1, append(make([]T, 0, chunkMax), v))
	default:
		cut := chunkMax / 2
		if at > chunkMax*7/8 { // further elements will probably be inserted at about the same position
			cut = at
		}
		right := append(make([]T, 0, chunkMax), c[cut:]...)
		(*l)[chunk] = slices.Delete(c, cut, len(c))
		*l = slices.Insert(*l, chunk+1, right)
		if at > cut {
			chunk, at = chunk+1, at-cut
		}
		l.insert(chunk, at, v)
	}
}

func (l *chunked[T]) remove(chunk, at int) {
	c := slices.Delete((*l)[chunk], at, at+1)
	(*l)[chunk] = c
	if chunk > 0 && len((*l)[chunk-1])+len(c) <= chunkMax/2 { // merge small chunks
		(*l)[chunk-1] = append((*l)[chunk-1], c...)
		c = nil
	}
	if len(c) == 0 {
		*l = slices.Delete(*l, chunk, chunk+1)
	}
}

// from calls yield for the elements from a position on, until it returns false.
func (l chunked[T]) from(chunk, at int, yield func(T) bool) {
	for ; chunk < len(l); chunk, at = chunk+1, 0 {
		for _, v := range l[chunk][at:] {
			if !yield(v) {
				return
			}
		}
	}
}

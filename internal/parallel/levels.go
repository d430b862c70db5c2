package parallel

import "slices"

// Levels walks trees breadth first. It calls the function 'read' concurrently for batches of up to 'limit' paths, so
// that a slow link costs one round trip per batch, whatever the shape of the trees. It then calls the function 'visit'
// for each path of the batch, in order and in the caller's goroutine. That function returns the paths of the children.
func Levels[T any](
	roots []string,
	limit int,
	read func(path string) (T, error),
	visit func(path string, node T, err error) (children []string, _ error),
) error {
	pool := NewPool(limit)
	defer pool.Close()
	nodes, errs := make([]T, limit), make([]error, limit)
	for level := roots; len(level) > 0; {
		var next []string
		for batch := range slices.Chunk(level, limit) {
			pool.For(len(batch), func(i int) { nodes[i], errs[i] = read(batch[i]) })
			for i, path := range batch {
				children, err := visit(path, nodes[i], errs[i])
				if err != nil {
					return err
				}
				next = append(next, children...)
			}
		}
		level = next
	}
	return nil
}

package driftlock

import (
	"math/rand"
	"testing"
)

func TestAnOrderedSetAgreesWithASlice(t *testing.T) {
	for size := 1; size <= 4*unindexedMax; size++ {
		var set ordered[int]
		var model []int
		for random, step := rand.New(rand.NewSource(int64(size))), 0; step < 500; step++ {
			item := random.Intn(size)
			equal(t, set.has(item), among(item, model...))
			if random.Intn(2) == 0 {
				equal(t, set.remove(item), among(item, model...))
				model = without(model, item)
			} else if set.add(item); !among(item, model...) {
				model = append(model, item)
			}
			equal(t, join(set.all()), model)
			equal(t, set.size(), len(model))
		}
	}
}

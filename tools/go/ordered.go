package driftlock

import "container/list"

// An ordered is a set that keeps the order of insertion, so that a simulated run can be repeated.
// The zero value is empty.
type ordered[T comparable] struct {
	order  list.List
	places map[T]*list.Element
}

func (o *ordered[T]) size() int       { return len(o.places) }
func (o *ordered[T]) has(item T) bool { return o.places[item] != nil }
func (o *ordered[T]) first() T        { return o.order.Front().Value.(T) }

func (o *ordered[T]) add(item T) {
	if o.places == nil {
		o.places = map[T]*list.Element{}
	}
	if !o.has(item) {
		o.places[item] = o.order.PushBack(item)
	}
}

// remove returns whether the item was there.
func (o *ordered[T]) remove(item T) bool {
	place := o.places[item]
	if place != nil {
		o.order.Remove(place)
		delete(o.places, item)
	}
	return place != nil
}

// all returns a copy.
func (o *ordered[T]) all() []T {
	items := make([]T, 0, o.size())
	for place := o.order.Front(); place != nil; place = place.Next() {
		items = append(items, place.Value.(T))
	}
	return items
}

func indexOf[T comparable](items []T, item T) int {
	for i, each := range items {
		if each == item {
			return i
		}
	}
	return -1
}

func among[T comparable](item T, items ...T) bool { return indexOf(items, item) >= 0 }

// without returns a copy that lacks the item.
func without[T comparable](items []T, item T) (rest []T) {
	for _, each := range items {
		if each != item {
			rest = append(rest, each)
		}
	}
	return rest
}

func least(first int64, others ...int64) int64 {
	for _, each := range others {
		if each < first {
			first = each
		}
	}
	return first
}

func greater(a, b int64) int64 { return -least(-a, -b) }

package driftlock

const unindexedMax = 8 // to search so few items is quicker than to keep a map

type entry[T any] struct {
	item           T
	previous, next *entry[T]
}

// An ordered is a set that keeps the order of insertion, so that a simulated run can be repeated.
// The zero value is empty.
type ordered[T comparable] struct {
	front, back *entry[T]
	count       int
	index       map[T]*entry[T] // nil until it has had more than unindexedMax items
}

func (o *ordered[T]) size() int       { return o.count }
func (o *ordered[T]) has(item T) bool { return o.find(item) != nil }
func (o *ordered[T]) first() T        { return o.front.item }

func (o *ordered[T]) find(item T) *entry[T] {
	if o.index != nil {
		return o.index[item]
	}
	e := o.front
	for e != nil && e.item != item {
		e = e.next
	}
	return e
}

func (o *ordered[T]) add(item T) {
	if o.has(item) {
		return
	}
	e := &entry[T]{item: item, previous: o.back}
	if o.back == nil {
		o.front = e
	} else {
		o.back.next = e
	}
	if o.back, o.count = e, o.count+1; o.index == nil && o.count > unindexedMax {
		o.index, e = map[T]*entry[T]{}, o.front
	}
	for ; o.index != nil && e != nil; e = e.next {
		o.index[e.item] = e
	}
}

// remove returns whether the item was there.
func (o *ordered[T]) remove(item T) bool {
	e := o.find(item)
	if e == nil {
		return false
	}
	if e.previous == nil {
		o.front = e.next
	} else {
		e.previous.next = e.next
	}
	if e.next == nil {
		o.back = e.previous
	} else {
		e.next.previous = e.previous
	}
	o.count--
	delete(o.index, item)
	return true
}

// all returns a copy.
func (o *ordered[T]) all() []T {
	items := make([]T, 0, o.count)
	for e := o.front; e != nil; e = e.next {
		items = append(items, e.item)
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

// least and greater stand in for min and max, which Debian 12's Go 1.19 lacks.
func least[T ~int64](first T, others ...T) T {
	for _, each := range others {
		if each < first {
			first = each
		}
	}
	return first
}

func greater[T ~int64](a, b T) T { return -least(-a, -b) }

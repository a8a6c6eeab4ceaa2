package main

// acknowledged sums up the offsets that one queue gave to the sends of a turn. Responses may come in any order.
type acknowledged struct {
	first, end int
	messages   int
	// The sum of end² - first² over all responses. It shows a repeated offset even if a gap makes up for it.
	squares int
}

func (a *acknowledged) add(first, messages int) {
	end := first + messages
	if a.messages == 0 || first < a.first {
		a.first = first
	}
	a.end = max(a.end, end)
	a.messages += messages
	a.squares += end*end - first*first
}

func (a *acknowledged) checkConsecutive(queue int) {
	if a.first < 0 || a.messages != a.end-a.first || a.squares != a.end*a.end-a.first*a.first {
		fail("queue %d gave %d messages offsets from %d to %d, with gaps or repeats", queue, a.messages, a.first, a.end-1)
	}
}

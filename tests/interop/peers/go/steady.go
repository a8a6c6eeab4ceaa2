package main

import (
	"math"
	"runtime"
	"slices"
	"time"
)

const (
	// Due messages beyond these requests wait in the generator, and their latency counts on.
	steadyRequestsMax = 256
	// A server has fallen behind if a message lacks its response or its delivery so long after it was due.
	behindMax = 500 * time.Millisecond
	// The first messages of a turn are checked, but not measured: their connections are new.
	leadIn = 100 * time.Millisecond
	// A time that has not come.
	notYet = time.Duration(-1)
)

type steadyResult struct {
	// Acknowledged, with those of the lead-in.
	Messages int     `json:"messages"`
	Seconds  float64 `json:"seconds"`
	// Why the turn ended early, if it did. It then has no latencies.
	Failure string `json:"failure"`
	// In µs from when a message was due: until its response, until its delivery, and until the generator saw it due.
	Response       []float64 `json:"response"`
	Delivery       []float64 `json:"delivery"`
	Lateness       []float64 `json:"lateness"`
	GeneratorShare float64   `json:"generatorShare"`
}

// A message's times count from the start of the turn.
type message struct {
	noticed, responded, delivered time.Duration
	// Where its queue has it, as the response and as the delivery say.
	storedAt, deliveredFrom int
	isRefused               bool
}

// A producer sends to one queue. Message n belongs to queue n % load.queues.
type producer struct {
	connection *connection
	session    session
	// The next message to send.
	next int
	// For each slot: its first message, and how many it has.
	firsts, counts []int
	freeSlots      []int
}

type subscription struct {
	connection *connection
	consumer   consumer
	// The position of the last delivery.
	last int
}

// A steadyTurn is an open loop: messages are due at a fixed rate, whether or not earlier ones have a response.
type steadyTurn struct {
	*load
	began    time.Time
	interval time.Duration
	// When the last read returned.
	now           time.Duration
	producers     []*producer
	subscriptions []*subscription
	all           []message
	// The first message that is not due yet, and the first that lacks its response or its delivery.
	due, oldest int
	// Counts of messages.
	sent, stored, refused, delivered int
	failure                          string
}

func measureSteady(l *load, speaks protocol, withConsumers bool) steadyResult {
	// With a second processor, Go would wake a thread each time it preempts this loop.
	runtime.GOMAXPROCS(1)
	l.inFlight, l.numberStep = speaks.requestsMax, l.queues
	t := &steadyTurn{load: l, interval: time.Second / time.Duration(l.rate)}
	count := int((l.seconds + leadIn.Seconds()) * float64(l.rate))
	t.all = slices.Repeat([]message{{responded: notYet, delivered: notYet}}, count)

	alarm := newAlarm()
	for queue := range l.queues {
		c := dial(l.address)
		p := &producer{connection: c, session: speaks.open(l, c), next: queue}
		p.firsts, p.counts = make([]int, l.inFlight), make([]int, l.inFlight)
		for slot := range l.inFlight {
			p.freeSlots = append(p.freeSlots, slot)
		}
		t.producers = append(t.producers, p)
		alarm.watch(c.socket, queue)

		if withConsumers {
			c := dialWithBuffer(l.address, consumerBufferBytes)
			t.subscriptions = append(t.subscriptions, &subscription{c, speaks.openConsumer(l, c, queue), -1})
			c.flush()
			alarm.watch(c.socket, l.queues+queue)
		}
	}

	cpuBefore := cpuTime()
	t.began = time.Now()
	t.run(alarm)
	cpu := cpuTime() - cpuBefore
	t.checkPositions()

	result := steadyResult{Messages: t.stored, Seconds: t.now.Seconds(), Failure: t.failure}
	result.GeneratorShare = cpu.Seconds() / t.now.Seconds()
	if t.failure == "" {
		result.Response = t.percentiles(func(m message) time.Duration { return m.responded })
		result.Lateness = t.percentiles(func(m message) time.Duration { return m.noticed })
		if withConsumers {
			result.Delivery = t.percentiles(func(m message) time.Duration { return m.delivered })
		}
	}
	return result
}

func (t *steadyTurn) dueAt(number int) time.Duration { return time.Duration(number) * t.interval }

func (t *steadyTurn) run(alarm *alarm) {
	for alarmAt := notYet; !t.isOver(); {
		// Once no more messages will be due, the alarm only ends the wait for a silent server.
		wakeAt := t.dueAt(t.due) + patience
		if t.failure == "" && t.due < len(t.all) {
			wakeAt = t.dueAt(t.due)
		} else if time.Since(t.began) >= wakeAt {
			fail("%d sends got %d responses and %d deliveries", t.sent, t.stored+t.refused, t.delivered)
		}
		if wakeAt != alarmAt {
			alarm.set(wakeAt - time.Since(t.began))
			alarmAt = wakeAt
		}

		for _, event := range alarm.wait() {
			switch number := int(event.Fd); {
			case number >= t.queues:
				t.takeDeliveries(number - t.queues)
			case number != timerEvent:
				t.takeResponses(number)
			}
			t.sendDue()
		}
	}
}

func (t *steadyTurn) isOver() bool {
	hasSentAll := t.failure != "" || t.sent == len(t.all)
	hasDeliveredAll := t.subscriptions == nil || t.delivered >= t.stored
	return hasSentAll && t.stored+t.refused == t.sent && hasDeliveredAll
}

// sendDue sends the due messages that fit into the windows. It gives up on a server that has fallen behind.
func (t *steadyTurn) sendDue() {
	if t.failure != "" {
		return
	}
	now := time.Since(t.began)
	for t.oldest < t.due && t.isComplete(t.all[t.oldest]) {
		t.oldest++
	}
	if t.sent < len(t.all) && t.oldest < t.due && now-t.dueAt(t.oldest) > behindMax {
		t.failure = "falls behind"
		return
	}
	for ; t.due < len(t.all) && t.dueAt(t.due) <= now; t.due++ {
		t.all[t.due].noticed = now
	}

	for queue, p := range t.producers {
		for p.next < t.due && len(p.freeSlots) > 0 {
			slot := p.freeSlots[len(p.freeSlots)-1]
			p.freeSlots = p.freeSlots[:len(p.freeSlots)-1]
			waiting := (t.due - p.next + t.queues - 1) / t.queues
			t.nextNumber = p.next
			count := p.session.send(slot, queue, waiting)
			p.firsts[slot], p.counts[slot] = p.next, count
			p.next += count * t.queues
			t.sent += count
		}
		p.connection.flush()
	}
}

func (t *steadyTurn) isComplete(m message) bool {
	return m.responded != notYet && (t.subscriptions == nil || m.delivered != notYet)
}

func (t *steadyTurn) takeResponses(queue int) {
	p := t.producers[queue]
	p.connection.readMore()
	t.now = time.Since(t.began)
	for p.session.hasResponse() {
		response := p.session.receive()
		slot := response.slot
		if slot < 0 || slot >= len(p.counts) || p.counts[slot] == 0 {
			fail("a response to no request: %d", slot)
		}
		if response.isBusy {
			t.failure = "refuses as busy"
			t.refused += p.counts[slot]
		} else {
			expect("queue", response.queue, queue)
			expect("message count", response.messages, p.counts[slot])
			t.stored += p.counts[slot]
		}

		for index := range p.counts[slot] {
			m := &t.all[p.firsts[slot]+index*t.queues]
			m.responded, m.storedAt, m.isRefused = t.now, response.position+index, response.isBusy
		}
		p.counts[slot] = 0
		p.freeSlots = append(p.freeSlots, slot)
	}
}

func (t *steadyTurn) takeDeliveries(queue int) {
	s := t.subscriptions[queue]
	s.connection.readMore()
	t.now = time.Since(t.began)
	s.consumer.consume(func(position int, body []byte) {
		number := t.numberOf(body)
		switch {
		case number < 0 || number >= t.producers[queue].next || number%t.queues != queue:
			fail("queue %d delivered message %d, which was not sent to it", queue, number)
		case t.all[number].delivered != notYet:
			fail("message %d was delivered twice", number)
		case position <= s.last:
			fail("queue %d delivered position %d after %d", queue, position, s.last)
		}
		t.all[number].delivered, t.all[number].deliveredFrom = t.now, position
		s.last = position
		t.delivered++
	})
	s.connection.flush()
}

// checkPositions checks that the acknowledged messages, and no others, were delivered from where they were stored.
func (t *steadyTurn) checkPositions() {
	for queue := range t.acknowledged {
		t.acknowledged[queue].checkConsecutive(queue)
	}
	if t.subscriptions == nil {
		return
	}
	for number, m := range t.all {
		isStored := m.responded != notYet && !m.isRefused
		isDelivered := m.delivered != notYet
		if isStored != isDelivered {
			fail("message %d: acknowledged is %t, but delivered is %t", number, isStored, isDelivered)
		}
		if isStored && m.storedAt != m.deliveredFrom {
			fail("message %d was stored at %d, but delivered from %d", number, m.storedAt, m.deliveredFrom)
		}
	}
}

// percentiles returns the times from due until an event, in µs. The first is p50, and the others follow at 0.4, 0.5
// and up to 3 nines, which is p99.9.
func (t *steadyTurn) percentiles(event func(message) time.Duration) []float64 {
	var times []float64
	for number := min(int(leadIn/t.interval), len(t.all)-1); number < len(t.all); number++ {
		times = append(times, float64(event(t.all[number])-t.dueAt(number))/1e3)
	}
	slices.Sort(times)

	curve := []float64{times[len(times)/2]}
	for tenths := 4; tenths <= 30; tenths++ {
		share := 1 - math.Pow(10, -float64(tenths)/10)
		curve = append(curve, times[int(share*float64(len(times)))])
	}
	return curve
}

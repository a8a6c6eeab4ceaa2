package main

import (
	"slices"
	"syscall"
	"time"
)

type result struct {
	Messages  int     `json:"messages"`
	Seconds   float64 `json:"seconds"`
	P50Micros float64 `json:"p50Micros"`
	P99Micros float64 `json:"p99Micros"`
	// The share of one core that this program used. Near 1, it may have limited the rate.
	GeneratorShare float64 `json:"generatorShare"`
}

type request struct {
	sent  time.Duration
	queue int
	// Zero while the slot is free.
	messages int
}

// A window is the requests in flight on one connection.
type window struct {
	connection *connection
	session    session
	requests   []request
	freeSlots  []int
	// Messages in flight.
	messages int
}

// A turn is one run of a load.
type turn struct {
	*load
	began time.Time
	// When the last response was read, counted from `began`.
	now time.Duration
	// Requests: the sends so far, and all in flight.
	sends   int
	pending int
	// Messages.
	requested int
	answered  int
	// The next offset to pull from each queue.
	offsets   []int
	latencies []time.Duration
}

func measure(l *load, open func(*load, *connection) session) result {
	poller, err := syscall.EpollCreate1(0)
	check(err)

	windows := make([]*window, l.connections)
	for index := range windows {
		c := dial(l.address)
		w := &window{connection: c, session: open(l, c), requests: make([]request, l.inFlight)}
		for slot := range l.inFlight {
			w.freeSlots = append(w.freeSlots, slot)
		}
		windows[index] = w
		if len(windows) > 1 {
			event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(index)}
			check(syscall.EpollCtl(poller, syscall.EPOLL_CTL_ADD, c.socket, &event))
		}
	}

	// Touched now, so that no page fault falls into the measurement.
	latencies := slices.Repeat([]time.Duration{1}, max(l.messages, 1<<20))[:0]
	cpuBefore := cpuTime()
	t := turn{load: l, offsets: make([]int, l.queues), latencies: latencies, began: time.Now()}
	for _, w := range windows {
		t.now = time.Since(t.began)
		t.fill(w)
		w.connection.flush()
	}

	events := make([]syscall.EpollEvent, len(windows))
	for t.pending > 0 {
		if len(windows) == 1 {
			t.serve(windows[0])
			continue
		}
		ready := retry(func() (int, error) { return syscall.EpollWait(poller, events, int(patience.Milliseconds())) })
		if ready == 0 {
			fail("no response within %v", patience)
		}
		for _, event := range events[:ready] {
			if w := windows[event.Fd]; w.messages > 0 {
				t.serve(w)
			} else {
				check(syscall.Close(w.connection.socket))
			}
		}
	}
	cpu := cpuTime() - cpuBefore

	if t.answered == 0 {
		fail("no messages")
	}
	for queue := range l.acknowledged {
		l.acknowledged[queue].checkConsecutive(queue)
	}
	slices.Sort(t.latencies)
	percentile := func(percent int) float64 { return float64(t.latencies[len(t.latencies)*percent/100]) / 1e3 }
	return result{t.answered, t.now.Seconds(), percentile(50), percentile(99), cpu.Seconds() / t.now.Seconds()}
}

// serve takes the responses that have come, at least one, and replaces their requests.
func (t *turn) serve(w *window) {
	for more := true; more; more = w.messages > 0 && w.connection.in.Buffered() > 0 {
		response := w.session.receive()
		slot, messages := response.slot, response.messages
		if response.isBusy {
			fail("the server refused a send as busy")
		}
		t.now = time.Since(t.began)
		if slot < 0 || slot >= len(w.requests) || w.requests[slot].messages == 0 {
			fail("a response to no request: %d", slot)
		}
		expect("queue", response.queue, w.requests[slot].queue)
		// A pull may return fewer messages than it asks for. Only those count.
		asked := w.requests[slot].messages
		if t.pulls && 0 < messages && messages <= asked {
			t.offsets[slot] += messages
		} else if messages != asked {
			fail("a response with %d messages, not %d", messages, asked)
		}

		// Sends that were packed into one request each count.
		for range asked / t.batch {
			t.latencies = append(t.latencies, t.now-w.requests[slot].sent)
		}
		t.answered += messages
		t.pending--
		w.messages -= asked
		w.requests[slot] = request{}
		w.freeSlots = append(w.freeSlots, slot)
		t.fill(w)
	}
	w.connection.flush()
}

// fill starts requests until the window is full or the turn is over.
func (t *turn) fill(w *window) {
	for t.now.Seconds() < t.seconds {
		room := t.inFlight*t.batch - w.messages
		if !t.pulls {
			room = min(room, t.messages-t.requested)
		}
		if room < t.batch {
			return
		}

		slot := w.freeSlots[len(w.freeSlots)-1]
		w.freeSlots = w.freeSlots[:len(w.freeSlots)-1]
		queue := slot
		messages := t.batch
		if t.pulls {
			w.session.pull(queue, t.nextOffset(queue))
		} else {
			queue = t.sends % t.queues
			messages = w.session.send(slot, queue, room)
			t.sends++
		}
		w.requests[slot] = request{t.now, queue, messages}
		w.messages += messages
		t.requested += messages
		t.pending++
	}
}

func (t *turn) nextOffset(queue int) int {
	if t.offsets[queue]+t.batch > t.messages/t.queues {
		t.offsets[queue] = 0
	}
	return t.offsets[queue]
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

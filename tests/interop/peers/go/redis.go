package main

import (
	"bytes"
	"cmp"
	"fmt"
)

// redis speaks RESP 2. A queue is a stream, and a message is an entry with one field.
type redis struct {
	*load
	*connection
	// The slots in flight, in the order in which Redis answers.
	slots chan int
	// For each slot, the queue of its send.
	sentTo []int
	// For each queue: the whole XADD command, the start of XRANGE, and the id of the last entry added or pulled.
	adds    [][]byte
	ranges  []string
	lastIDs [][]byte
	// What follows the first id in XRANGE.
	rangeEnd string
}

func openRedis(l *load, c *connection) session {
	r := &redis{load: l, connection: c, slots: make(chan int, l.inFlight), lastIDs: make([][]byte, l.queues)}
	r.sentTo = make([]int, l.inFlight)
	r.rangeEnd = "\r\n" + bulk("+") + bulk("COUNT") + bulk(fmt.Sprint(l.batch))
	for queue := range l.queues {
		key := bulk(fmt.Sprintf("%s-%d", l.topic, queue))
		r.adds = append(r.adds, []byte("*5\r\n"+bulk("XADD")+key+bulk("*")+bulk("b")+bulk(string(l.body))))
		r.ranges = append(r.ranges, "*6\r\n"+bulk("XRANGE")+key)
	}
	return r
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// Redis has no command for a batch, so its clients pipeline one.
func (r *redis) send(slot, queue, _ int) int {
	r.slots <- slot
	r.sentTo[slot] = queue
	for range r.batch {
		r.putBytes(r.adds[queue])
	}
	return r.batch
}

func (r *redis) pull(queue, offset int) {
	r.slots <- queue
	if offset == 0 {
		r.lastIDs[queue] = []byte("0-0")
	}

	r.putText(r.ranges[queue])
	r.putText("$")
	r.putDecimal(1 + len(r.lastIDs[queue]))
	r.putText("\r\n(")
	r.putBytes(r.lastIDs[queue])
	r.putText(r.rangeEnd)
}

func (r *redis) receive() (slot, queue, messages int) {
	slot = <-r.slots
	if !r.pulls {
		for range r.batch {
			r.nextID(r.sentTo[slot])
		}
		return slot, r.sentTo[slot], r.batch
	}

	messages = r.length('*')
	for range messages {
		r.pair()
		r.nextID(slot)
		r.pair()
		r.bulkString() // the field's name
		r.checkBody(r.bulkString())
	}
	return slot, slot, messages
}

// nextID reads an entry's id, `milliseconds-sequence`. A stream has no offsets, but its ids must rise.
func (r *redis) nextID(queue int) {
	id := r.bulkString()
	millis, sequence, isID := bytes.Cut(id, []byte("-"))
	lastMillis, lastSequence, _ := bytes.Cut(r.lastIDs[queue], []byte("-"))
	if !isID || cmp.Or(compareDecimals(millis, lastMillis), compareDecimals(sequence, lastSequence)) <= 0 {
		fail("id %q after %q", id, r.lastIDs[queue])
	}
	r.lastIDs[queue] = append(r.lastIDs[queue][:0], id...)
}

func compareDecimals(a, b []byte) int { return cmp.Or(len(a)-len(b), bytes.Compare(a, b)) }

func (r *redis) length(kind byte) int {
	line := r.line()
	if len(line) == 0 || line[0] != kind {
		fail("refused: %.200q", line)
	}
	return decimal(line[1:])
}

func (r *redis) pair() {
	if length := r.length('*'); length != 2 {
		fail("an array of %d, not of 2", length)
	}
}

func (r *redis) bulkString() []byte {
	length := r.length('$')
	return r.take(length + 2)[:length]
}

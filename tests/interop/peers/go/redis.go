package main

import (
	"bytes"
	"fmt"
	"time"
)

// redis speaks RESP 2. A queue is a stream, and a message is an entry with one field.
type redis struct {
	*load
	*connection
	// The slots in flight, in the order in which Redis answers.
	slots chan int
	// For each slot, the queue of its send.
	sentTo []int
	// For each queue: XADD up to the body, the start of XRANGE, and the id of the last entry added or pulled.
	adds    [][]byte
	ranges  []string
	lastIDs [][]byte
	// What follows the first id in XRANGE.
	rangeEnd string
}

func openRedis(l *load, c *connection) session { return newRedis(l, c) }

func newRedis(l *load, c *connection) *redis {
	r := &redis{load: l, connection: c, slots: make(chan int, l.inFlight), lastIDs: make([][]byte, l.queues)}
	r.sentTo = make([]int, l.inFlight)
	r.rangeEnd = "\r\n" + bulk("+") + bulk("COUNT") + bulk(fmt.Sprint(l.batch))
	for queue := range l.queues {
		key := redisKey(l, queue)
		r.adds = append(r.adds, []byte("*5\r\n"+bulk("XADD")+key+bulk("*")+bulk("b")+fmt.Sprintf("$%d\r\n", len(l.body))))
		r.ranges = append(r.ranges, "*6\r\n"+bulk("XRANGE")+key)
	}
	return r
}

func redisKey(l *load, queue int) string { return bulk(fmt.Sprintf("%s-%d", l.topic, queue)) }

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// Redis has no command for a batch, so its clients pipeline one.
func (r *redis) send(slot, queue, _ int) int {
	r.slots <- slot
	r.sentTo[slot] = queue
	for range r.batch {
		r.putBytes(r.adds[queue])
		r.putBody(r.connection)
		r.putText("\r\n")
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

func (r *redis) receive() response {
	slot := <-r.slots
	if r.pulls {
		messages := r.readEntries(slot, func(_ int, body []byte) { r.checkBody(body) })
		return response{slot: slot, queue: slot, messages: messages}
	}

	queue := r.sentTo[slot]
	first := r.nextID(queue)
	for range r.batch - 1 {
		r.nextID(queue)
	}
	return response{slot: slot, queue: queue, messages: r.batch, position: first}
}

// readEntries checks and delivers an array of entries, and returns their number.
func (r *redis) readEntries(queue int, deliver func(int, []byte)) int {
	messages := r.length('*')
	for range messages {
		r.pair()
		position := r.nextID(queue)
		r.pair()
		r.bulkString() // the field's name
		deliver(position, r.bulkString())
	}
	return messages
}

// nextID reads an entry's id, and returns it as a number. A stream has no offsets, but its ids must rise.
func (r *redis) nextID(queue int) int {
	id := r.bulkString()
	position := idAsNumber(id)
	if last := r.lastIDs[queue]; len(last) > 0 && position <= idAsNumber(last) {
		fail("id %q after %q", id, last)
	}
	r.lastIDs[queue] = append(r.lastIDs[queue][:0], id...)
	return position
}

// An id is `milliseconds-sequence`.
func idAsNumber(id []byte) int { return decimal(id)<<20 + decimal(after(id, "-")) }

func (r *redis) hasResponse() bool {
	rest := r.buffered()
	for values := 1; values > 0; values-- {
		line, following, isWhole := bytes.Cut(rest, []byte("\r\n"))
		if !isWhole {
			return false
		}
		rest = following
		switch line[0] {
		case '*':
			values += decimal(line[1:])
		case '$':
			length := decimal(line[1:]) + 2
			if len(rest) < length {
				return false
			}
			rest = rest[length:]
		}
	}
	return true
}

func countRedis(l *load, c *connection, queue int) int {
	c.putText("*2\r\n" + bulk("XLEN") + redisKey(l, queue))
	return newRedis(l, c).length(':')
}

// redisConsumer waits with XREAD BLOCK.
type redisConsumer struct {
	*redis
	queue int
	// XREAD up to the id.
	command string
}

func openRedisConsumer(l *load, c *connection, queue int) consumer {
	command := "*8\r\n" + bulk("XREAD") + bulk("COUNT") + bulk("500") + bulk("BLOCK") + bulk("0") + bulk("STREAMS")
	r := &redisConsumer{newRedis(l, c), queue, command + redisKey(l, queue)}
	// Redis has the same clock. The id `$` would miss an entry that overtakes the first XREAD.
	r.lastIDs[queue] = fmt.Appendf(nil, "%d-0", time.Now().UnixMilli()-1)
	r.ask()
	return r
}

func (r *redisConsumer) ask() {
	r.putText(r.command)
	r.putText("$")
	r.putDecimal(len(r.lastIDs[r.queue]))
	r.putText("\r\n")
	r.putBytes(r.lastIDs[r.queue])
	r.putText("\r\n")
}

func (r *redisConsumer) consume(deliver func(int, []byte)) {
	for r.hasResponse() {
		expect("stream count", r.length('*'), 1)
		r.pair()
		expect("queue", decimal(r.bulkString()[len(r.topic)+1:]), r.queue)
		r.readEntries(r.queue, deliver)
		r.ask()
	}
}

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

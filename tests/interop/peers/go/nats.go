package main

import (
	"bytes"
	"fmt"
	"time"
)

// nats speaks to JetStream. A queue is a stream with one subject. Each slot has an inbox, and is its subscription's id.
type nats struct {
	*load
	*connection
	inboxes []string
	streams []string
	// What follows the inbox in a publication: the length and the body.
	payload []byte
	// For each slot, the acknowledgements or messages that have come.
	arrived []int
	// For each slot, the queue of its send or the offset of its pull.
	sentTo  []int
	offsets []int
	// The first line of the last message.
	head []byte
	// For each queue, the whole request for the next messages of its consumer.
	nexts []string
	// Creates consumers while pulls are in flight.
	admin *nats
}

func openNats(l *load, c *connection) session {
	n := greetNats(l, c)
	if l.pulls {
		n.admin = greetNats(l, dial(l.address))
	}
	return n
}

func greetNats(l *load, c *connection) *nats {
	n := &nats{load: l, connection: c, arrived: make([]int, l.inFlight), nexts: make([]string, l.queues)}
	n.sentTo = make([]int, l.inFlight)
	n.offsets = make([]int, l.inFlight)
	n.payload = fmt.Appendf(nil, " %d\r\n%s\r\n", len(l.body), l.body)
	for queue := range l.queues {
		n.streams = append(n.streams, fmt.Sprintf("%s-%d", l.topic, queue))
	}

	after(n.line(), "INFO ")
	n.putText(`CONNECT {"verbose":false,"pedantic":false,"protocol":1,"headers":true,"no_responders":true}` + "\r\n")
	unique := time.Now().UnixNano()
	for slot := range l.inFlight {
		n.inboxes = append(n.inboxes, fmt.Sprintf("_INBOX.%x.%d", unique, slot))
		n.putText(fmt.Sprintf("SUB %s %d\r\n", n.inboxes[slot], slot))
	}
	n.putText("PING\r\n")
	after(n.line(), "PONG")
	return n
}

func createNatsStreams(l *load) {
	n := greetNats(l, dial(l.address))
	for _, stream := range n.streams {
		n.call("STREAM.CREATE."+stream, fmt.Sprintf(`{"name":%q,"subjects":[%[1]q],"storage":"file"}`, stream))
	}
}

// call makes one request of the JetStream API, and waits for its success.
func (n *nats) call(subject, body string) {
	n.putText(apiRequest(subject, n.inboxes[0], body))
	if _, response := n.message(); bytes.Contains(response, []byte(`"error"`)) {
		fail("%s refused: %s", subject, response)
	}
}

func apiRequest(subject, inbox, body string) string {
	return fmt.Sprintf("PUB $JS.API.%s %s %d\r\n%s\r\n", subject, inbox, len(body), body)
}

// A batch is so many asynchronous publications, each with its own acknowledgement.
func (n *nats) send(slot, queue, _ int) int {
	n.sentTo[slot] = queue
	for range n.batch {
		n.putText("PUB ")
		n.putText(n.streams[queue])
		n.putText(" ")
		n.putText(n.inboxes[slot])
		n.putBytes(n.payload)
	}
	return n.batch
}

// A consumer cannot go back, so each pass over a stream has a new one. The server removes it when it is idle.
func (n *nats) pull(queue, offset int) {
	n.offsets[queue] = offset
	if offset == 0 {
		const create = `{"stream_name":%q,"config":{"name":%q,"deliver_policy":"all","ack_policy":"none","mem_storage":true}}`
		stream, consumer := n.streams[queue], fmt.Sprintf("c%x", time.Now().UnixNano())
		n.admin.call("CONSUMER.CREATE."+stream+"."+consumer, fmt.Sprintf(create, stream, consumer))
		next := fmt.Sprintf(`{"batch":%d}`, n.batch)
		n.nexts[queue] = apiRequest("CONSUMER.MSG.NEXT."+stream+"."+consumer, n.inboxes[queue], next)
	}
	n.putText(n.nexts[queue])
}

func (n *nats) receive() (int, int, int) {
	for {
		slot, payload := n.message()
		queue := slot
		if n.pulls {
			n.checkDelivery(queue, payload)
		} else {
			queue = n.sentTo[slot]
			n.checkAcknowledgement(queue, payload)
		}

		n.arrived[slot]++
		if n.arrived[slot] == n.batch {
			n.arrived[slot] = 0
			return slot, queue, n.batch
		}
	}
}

func (n *nats) checkAcknowledgement(queue int, payload []byte) {
	if bytes.Contains(payload, []byte(`"error"`)) {
		fail("refused: %s", payload)
	}
	expect("queue", n.queueOf(after(payload, `"stream":"`)), queue)
	n.acknowledged[queue].add(decimal(after(payload, `"seq":`))-1, 1)
}

// A delivery's reply subject begins with `$JS.ACK.stream.consumer.deliveries.sequence`. Sequences begin at 1.
func (n *nats) checkDelivery(queue int, payload []byte) {
	reply := after(n.head, "$JS.ACK.")
	expect("queue", n.queueOf(reply), queue)
	for range 3 {
		reply = after(reply, ".")
	}
	expect("offset", decimal(reply)-1, n.offsets[queue]+n.arrived[queue])
	n.checkBody(payload)
}

// queueOf reads the name of a stream that the text begins with.
func (n *nats) queueOf(text []byte) int { return decimal(text[len(n.topic)+1:]) }

// message reads up to the next `MSG subject subscription [reply] length` and its payload.
func (n *nats) message() (slot int, payload []byte) {
	for {
		line := n.line()
		switch {
		case bytes.HasPrefix(line, []byte("MSG ")):
			n.head = append(n.head[:0], line...)
			slot = decimal(after(line[len("MSG "):], " "))
			length := decimal(line[bytes.LastIndexByte(line, ' ')+1:])
			return slot, n.take(length + 2)[:length]
		case string(line) == "PING":
			n.putText("PONG\r\n")
		case bytes.HasPrefix(line, []byte("INFO ")):
		case bytes.HasPrefix(line, []byte("HMSG ")): // only a status has headers here
			fail("refused: %q", n.line())
		default:
			fail("refused: %.200q", line)
		}
	}
}

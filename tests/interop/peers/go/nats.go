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
	// Requests to the JetStream API so far.
	attempts int
	// The name of the connected server.
	server string
	// What stands between the inbox and the body in a publication.
	length string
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
	n.length = fmt.Sprintf(" %d\r\n", len(l.body))
	for queue := range l.queues {
		n.streams = append(n.streams, fmt.Sprintf("%s-%d", l.topic, queue))
	}

	name, _, _ := bytes.Cut(after(n.line(), `"server_name":"`), []byte(`"`))
	n.server = string(name)
	n.putText(`CONNECT {"verbose":false,"pedantic":false,"protocol":1,"headers":true,"no_responders":true}` + "\r\n")
	unique := time.Now().UnixNano()
	for slot := range l.inFlight {
		n.inboxes = append(n.inboxes, fmt.Sprintf("_INBOX.%x.%d", unique, slot))
		n.putText(fmt.Sprintf("SUB %s %d\r\n", n.inboxes[slot], slot))
	}
	n.putText("PING\r\n")
	for string(n.line()) != "PONG" {
		// A node of a cluster sends INFO again.
	}
	return n
}

// createNatsStreams creates the streams that are missing, and moves all leaders to the connected server.
func createNatsStreams(l *load) {
	const create = `{"name":%q,"subjects":[%[1]q],"storage":"file","num_replicas":%d}`
	n := greetNats(l, dial(l.address))
	for _, stream := range n.streams {
		n.call("STREAM.CREATE."+stream, fmt.Sprintf(create, stream, l.copies))
		for deadline := time.Now().Add(patience); !n.leads(n.call("STREAM.INFO."+stream, "")); {
			if time.Now().After(deadline) {
				fail("%s does not become the leader of %s", n.server, stream)
			}
			n.attempt("STREAM.LEADER.STEPDOWN."+stream, fmt.Sprintf(`{"placement":{"preferred":%q}}`, n.server))
			time.Sleep(300 * time.Millisecond)
		}
	}
}

// leads tells whether the connected server leads the stream or the consumer that a response describes.
func (n *nats) leads(info []byte) bool {
	return n.copies == 1 || bytes.Contains(info, fmt.Appendf(nil, `"leader":%q`, n.server))
}

// call makes a request of the JetStream API until it succeeds, and returns the response. During an election, a cluster
// refuses requests or drops them.
func (n *nats) call(subject, body string) []byte {
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		response := n.attempt(subject, body)
		if response != nil && !bytes.Contains(response, []byte(`"error"`)) {
			return response
		}
		if time.Now().After(deadline) {
			fail("%s did not succeed: %q", subject, response)
		}
	}
}

// attempt returns nil if no response comes in time. Each has its own inbox, so that a late response is dropped.
func (n *nats) attempt(subject, body string) []byte {
	n.attempts++
	subscription := n.inFlight + n.attempts
	inbox := fmt.Sprintf("%s.%d", n.inboxes[0], subscription)
	n.putText(fmt.Sprintf("SUB %s %d\r\n", inbox, subscription) + apiRequest(subject, inbox, body))
	defer n.putText(fmt.Sprintf("UNSUB %d\r\n", subscription))

	for n.hasResponse() || n.readWithin(3*time.Second) {
		if !n.hasResponse() {
			continue
		}
		if slot, response := n.message(); slot == subscription {
			return response
		}
	}
	return nil
}

// createConsumer returns the request for a consumer's next messages. The server removes a consumer when it is idle.
//
// A cluster places a consumer on any node of its stream. This tries until it is on the leader, which saves a hop.
func (n *nats) createConsumer(queue int, from, inbox string, batch int) string {
	const create = `{"stream_name":%q,"config":{"name":%q,"deliver_policy":%q,"ack_policy":"none","mem_storage":true}}`
	for range 100 {
		stream, name := n.streams[queue], fmt.Sprintf("c%x", time.Now().UnixNano())
		consumer := stream + "." + name
		if n.leads(n.call("CONSUMER.CREATE."+consumer, fmt.Sprintf(create, stream, name, from))) {
			return apiRequest("CONSUMER.MSG.NEXT."+consumer, inbox, fmt.Sprintf(`{"batch":%d}`, batch))
		}
		n.attempt("CONSUMER.DELETE."+consumer, "")
	}
	fail("no consumer is placed on %s", n.server)
	return ""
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
		n.putText(n.length)
		n.putBody(n.connection)
		n.putText("\r\n")
	}
	return n.batch
}

// A consumer cannot go back, so each pass over a stream has a new one.
func (n *nats) pull(queue, offset int) {
	n.offsets[queue] = offset
	if offset == 0 {
		n.nexts[queue] = n.admin.createConsumer(queue, "all", n.inboxes[queue], n.batch)
	}
	n.putText(n.nexts[queue])
}

func (n *nats) receive() response {
	for {
		slot, payload := n.message()
		queue, offset := slot, 0
		if n.pulls {
			expect("offset", n.deliveredOffset(queue), n.offsets[queue]+n.arrived[queue])
			n.checkBody(payload)
		} else if bytes.Contains(payload, []byte(`"error":{"code":429`)) {
			return response{slot: slot, isBusy: true}
		} else {
			queue = n.sentTo[slot]
			offset = n.acknowledgedOffset(queue, payload)
		}

		n.arrived[slot]++
		if n.arrived[slot] == n.batch {
			n.arrived[slot] = 0
			return response{slot: slot, queue: queue, messages: n.batch, position: offset + 1 - n.batch}
		}
	}
}

// An offset is a sequence less one, since sequences begin at 1.
func (n *nats) acknowledgedOffset(queue int, payload []byte) int {
	if bytes.Contains(payload, []byte(`"error"`)) {
		fail("refused: %s", payload)
	}
	expect("queue", n.queueOf(after(payload, `"stream":"`)), queue)
	offset := decimal(after(payload, `"seq":`)) - 1
	n.acknowledged[queue].add(offset, 1)
	return offset
}

// A delivery's reply subject begins with `$JS.ACK.stream.consumer.deliveries.sequence`.
func (n *nats) deliveredOffset(queue int) int {
	reply := after(n.head, "$JS.ACK.")
	expect("queue", n.queueOf(reply), queue)
	for range 3 {
		reply = after(reply, ".")
	}
	return decimal(reply) - 1
}

// natsConsumer asks ahead, like `Consume` of NATS's clients: for 500 messages, and for more when half have come.
// The server sends each message as soon as it has it.
type natsConsumer struct {
	*nats
	queue int
	// The request for natsRefill messages.
	next      string
	delivered int
}

const natsRefill = 250

func openNatsConsumer(l *load, c *connection, queue int) consumer {
	n := &natsConsumer{nats: greetNats(l, c), queue: queue}
	n.next = n.createConsumer(queue, "new", n.inboxes[0], natsRefill)
	n.putText(n.next + n.next)
	return n
}

func (n *natsConsumer) consume(deliver func(int, []byte)) {
	for n.hasResponse() {
		_, body := n.message()
		deliver(n.deliveredOffset(n.queue), body)
		if n.delivered++; n.delivered%natsRefill == 0 {
			n.putText(n.next)
		}
	}
}

// queueOf reads the name of a stream that the text begins with.
func (n *nats) queueOf(text []byte) int { return decimal(text[len(n.topic)+1:]) }

// message reads up to the next `MSG subject subscription [reply] length` and its payload.
func (n *nats) message() (slot int, payload []byte) {
	line := n.line()
	for ; !isNatsMessage(line); line = n.line() {
		n.handleControl(line)
	}
	n.head = append(n.head[:0], line...)
	slot = decimal(after(line[len("MSG "):], " "))
	length := natsPayloadBytes(line)
	return slot, n.take(length + 2)[:length]
}

func (n *nats) hasResponse() bool {
	for {
		line, rest, isWhole := bytes.Cut(n.buffered(), []byte("\r\n"))
		if !isWhole {
			return false
		}
		if isNatsMessage(line) {
			return len(rest) >= natsPayloadBytes(line)+2
		}
		n.handleControl(n.line())
	}
}

func isNatsMessage(line []byte) bool { return bytes.HasPrefix(line, []byte("MSG ")) }

func natsPayloadBytes(line []byte) int { return decimal(line[bytes.LastIndexByte(line, ' ')+1:]) }

func (n *nats) handleControl(line []byte) {
	switch {
	case string(line) == "PING":
		n.putText("PONG\r\n")
	case bytes.HasPrefix(line, []byte("INFO ")):
	case bytes.HasPrefix(line, []byte("HMSG ")): // only a status has headers here
		fail("refused: %q", n.line())
	default:
		fail("refused: %.200q", line)
	}
}

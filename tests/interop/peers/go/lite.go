package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"time"
)

const (
	liteSubscriptionCtl = 200071

	liteGroup      = "peers"
	namesOfAMember = 1000
	// A prime. Sends step through the names by it, so that neighbours in time are far apart in a broker's tables.
	nameStride = 2654435761
)

// lite is a producer and all members of one lite group, on one connection. Member m subscribes to the names from
// m * namesOfAMember on.
type lite struct {
	*rocketMQ
	sends int
	// For each name, the offset after the last one that was received.
	nextOffsets []int32
	// For each member, the messages that it has yet to receive.
	waiting []int
}

// serveLite takes one command a line from standard input, and prints a number when it has done it. It stays between
// the commands, since subscriptions may end with their connection, and since it checks offsets across a restart.
//
//	connect            opens a new connection
//	subscribe          sends each member's whole set
//	send COUNT         sends to the next names; as many sends as there are names reach each once
//	plain COUNT TOPIC  sends the same messages, without a name, to another topic
//	receive MAX        receives and acknowledges all that was sent, up to MAX at once; prints how many came again
func serveLite(l *load, names int) {
	members := (names + namesOfAMember - 1) / namesOfAMember
	g := lite{nextOffsets: make([]int32, names), waiting: make([]int, members)}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var command, topic string
		var count, repeated int
		// The later words are optional.
		_, _ = fmt.Sscan(lines.Text(), &command, &count, &topic)

		switch command {
		case "connect":
			g.rocketMQ = newRocketMQ(l, dial(l.address))
		case "subscribe":
			g.subscribe()
		case "send":
			g.pipeline(count, g.sendToNextName)
		case "plain":
			other := *l
			other.topic = topic
			plain := newRocketMQ(&other, g.connection)
			g.pipeline(count, func(number int) { plain.send(number, number%l.queues, 1) })
		case "receive":
			repeated = receiveAll(&g, count)
		default:
			fail("no such command: %q", lines.Text())
		}
		fmt.Println(repeated)
	}
}

// pipeline makes so many sends, with load.inFlight of them in flight.
func (g *lite) pipeline(count int, send func(number int)) {
	isAnswered := make([]bool, count)
	for sent, answered := 0, 0; answered < count; answered++ {
		for ; sent < min(count, answered+g.inFlight); sent++ {
			send(sent)
		}
		slot, header, _ := g.success()
		if slot >= sent || isAnswered[slot] {
			fail("a response to no request: %d", slot)
		}
		isAnswered[slot] = true
		expect("message count", countIDs(header), 1)
	}
}

func (g *lite) sendToNextName(slot int) {
	name := g.sends % len(g.nextOffsets) * nameStride % len(g.nextOffsets)
	g.sends++
	g.waiting[name/namesOfAMember]++
	g.liteTopic = appendName(g.liteTopic[:0], name)
	g.send(slot, name%g.queues, 1)
}

func (g *lite) subscribe() {
	for member := range g.waiting {
		frame := g.beginHeader(liteSubscriptionCtl)
		g.endHeader(frame, member)
		g.out = fmt.Appendf(g.out, `{"subscriptionSet":[{"action":"COMPLETE_ADD","clientId":"member-%d",`, member)
		g.out = fmt.Appendf(g.out, `"group":%q,"topic":%q,"version":%d,`, liteGroup, g.topic, time.Now().UnixMilli())
		separator := `"liteTopicSet":["`
		for name := member * namesOfAMember; name < min((member+1)*namesOfAMember, len(g.nextOffsets)); name++ {
			g.putText(separator)
			g.out = appendName(g.out, name)
			separator = `","`
		}
		g.putText(`"]}]}`)
		g.endLength(frame)

		slot, _, _ := g.success()
		expect("request number", slot, member)
	}
}

const namePrefix = "session-"

func appendName(text []byte, name int) []byte {
	return strconv.AppendInt(append(text, namePrefix...), int64(name), 10)
}

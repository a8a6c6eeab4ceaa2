package main

import (
	"fmt"
	"time"
)

const (
	ackMessage     = 200051
	popLiteMessage = 200070

	pollingTimeout = 210

	// After an empty response.
	restTime      = time.Millisecond
	invisibleTime = time.Minute
)

// An asking is a receive in flight.
type asking struct {
	member   int
	messages int
}

// A receiver asks for no more messages than a member is owed. It makes no long polls: Apache 5.5.1 can leave one
// unanswered.
type receiver struct {
	*lite
	batchMax int
	// The members that are owed more than they have asked for, each once.
	turns  []int
	queued []bool
	asked  []int
	// The requests in flight, by their slots.
	askings  map[int]asking
	acks     map[int]bool
	nextSlot int
	// Messages that are asked for, or whose ack is in flight.
	open     int
	repeated int
	// When a new message last came.
	progress time.Time
}

// receiveAll returns the number of messages that had been received before.
func receiveAll(g *lite, batchMax int) int {
	members := len(g.waiting)
	r := receiver{lite: g, batchMax: batchMax, queued: make([]bool, members), asked: make([]int, members)}
	r.askings, r.progress = map[int]asking{}, time.Now()
	r.acks = map[int]bool{}
	for member := range members {
		r.enqueue(member)
	}

	for r.open > 0 || len(r.turns) > 0 {
		for len(r.turns) > 0 && r.open < max(r.inFlight, 8*batchMax) {
			member := r.turns[0]
			r.turns, r.queued[member] = r.turns[1:], false
			r.ask(member)
		}
		if r.open > 0 {
			r.takeResponse()
		}
	}
	return r.repeated
}

func (r *receiver) enqueue(member int) {
	if !r.queued[member] && r.waiting[member] > r.asked[member] {
		r.turns, r.queued[member] = append(r.turns, member), true
	}
}

func (r *receiver) ask(member int) {
	messages := min(r.batchMax, r.waiting[member]-r.asked[member])
	r.nextSlot++
	r.askings[r.nextSlot] = asking{member, messages}
	r.asked[member] += messages
	r.open += messages
	r.enqueue(member)

	frame := r.beginHeader(popLiteMessage)
	r.out = fmt.Appendf(r.out, `"clientId":"member-%d","consumerGroup":%q,"topic":%q,`, member, liteGroup, r.topic)
	r.out = fmt.Appendf(r.out, `"maxMsgNum":"%d","invisibleTime":"%d",`, messages, invisibleTime.Milliseconds())
	r.out = fmt.Appendf(r.out, `"pollTime":"0","bornTime":"%d",`, time.Now().UnixMilli())
	r.putText(`"bname":"broker-a","attemptId":"`)
	r.putUniqueKey()
	r.putText(`"`)
	r.endHeader(frame, r.nextSlot)
	r.endLength(frame)
}

func (r *receiver) takeResponse() {
	code, slot, header, records := r.response()
	request, isReceive := r.askings[slot]
	if code != 0 && !(isReceive && code == pollingTimeout) {
		fail("refused: %s", header)
	}
	if !isReceive {
		if !r.acks[slot] {
			fail("a response to no request: %d", slot)
		}
		delete(r.acks, slot)
		r.open--
		return
	}

	delete(r.askings, slot)
	r.asked[request.member] -= request.messages
	r.open -= request.messages
	if len(records) == 0 {
		time.Sleep(restTime)
	}
	for ; len(records) > 0; records = records[int32At(records, 0):] {
		r.accept(request.member, header, records[:int32At(records, 0)])
	}
	if waited := time.Since(r.progress); waited > invisibleTime+patience {
		fail("member %d lacks %d messages after %v", request.member, r.waiting[request.member], waited)
	}
	r.enqueue(request.member)
}

// accept checks a record, and acknowledges it.
func (r *receiver) accept(member int, header, record []byte) {
	bodyEnd := recordBodyLengthAt + 4 + int32At(record, recordBodyLengthAt)
	r.checkBody(record[recordBodyLengthAt+4 : bodyEnd])
	name := decimal(after(record[bodyEnd:], "__LITE_TOPIC\x01"+namePrefix))
	offset := decimal(after(record[bodyEnd:], "INNER_MULTI_QUEUE_OFFSET\x01"))

	switch next := int(r.nextOffsets[name]); {
	case name/namesOfAMember != member:
		fail("member %d got name %d", member, name)
	case offset > next:
		fail("name %d went on at offset %d, not %d", name, offset, next)
	case offset < next:
		r.repeated++
	default:
		r.nextOffsets[name]++
		r.waiting[member]--
		r.progress = time.Now()
	}

	r.nextSlot++
	r.acks[r.nextSlot] = true
	r.open++
	field := func(name string) int { return decimal(after(header, `"`+name+`":"`)) }
	frame := r.beginHeader(ackMessage)
	r.out = fmt.Appendf(r.out, `"consumerGroup":%q,"topic":%q,"queueId":"0","offset":"%d",`, liteGroup, r.topic, offset)
	r.out = fmt.Appendf(r.out, `"extraInfo":"%d %d %d %d 0 broker-a 0 %[1]d",`,
		offset, field("popTime"), field("invisibleTime"), field("reviveQid"))
	r.putText(`"bname":"broker-a","liteTopic":"`)
	r.out = appendName(r.out, name)
	r.putText(`"`)
	r.endHeader(frame, r.nextSlot)
	r.endLength(frame)
}

package main

import (
	"bytes"
	"fmt"
	"time"
)

const (
	pullMessage      = 11
	getMaxOffset     = 30
	sendMessageV2    = 310
	sendBatchMessage = 320

	// Codes of responses.
	systemBusy      = 2
	notSupported    = 3
	pullNotFound    = 19
	pullRetryAtOnce = 20
	flowControl     = 215

	// Positions in a stored record with IPv4 addresses.
	recordQueueAt       = 12
	recordQueueOffsetAt = 20
	recordBodyLengthAt  = 84

	uniqueKeyLength = 32
)

// rocketMQ speaks the remoting protocol with JSON headers, and sends the fields that the Java client does.
type rocketMQ struct {
	*load
	*connection
	// Each message has a key of its own, which the broker indexes.
	uniqueKey []byte
	// Of each queue's pull in flight.
	offsets []int
	// Of the next send, or empty.
	liteTopic []byte
}

func openRocketMQ(l *load, c *connection) session { return newRocketMQ(l, c) }

func newRocketMQ(l *load, c *connection) *rocketMQ {
	key := fmt.Appendf(nil, "%016X%016d", time.Now().UnixNano(), 0)
	return &rocketMQ{load: l, connection: c, uniqueKey: key, offsets: make([]int, l.queues)}
}

func (r *rocketMQ) send(slot, queue, _ int) int {
	code, isBatch := sendMessageV2, "false"
	if r.batch > 1 {
		code, isBatch = sendBatchMessage, "true"
	}

	frame := r.beginHeader(code)
	r.putText(`"a":"peers","b":"`)
	r.putText(r.topic)
	r.putText(`","c":"TBW102","d":"4","e":"`)
	r.putDecimal(queue)
	r.putText(`","f":"0","g":"`)
	r.putDecimal(int(time.Now().UnixMilli()))
	r.putText(`","h":"0","i":"UNIQ_KEY\u0001`)
	r.putUniqueKey()
	if len(r.liteTopic) > 0 {
		r.putText(`\u0002__LITE_TOPIC\u0001`)
		r.putBytes(r.liteTopic)
	}
	r.putText(`\u0002WAIT\u0001true\u0002","j":"0","k":"false","m":"`)
	r.putText(isBatch)
	r.putText(`","n":"broker-a"`)
	r.endHeader(frame, slot)

	if r.batch == 1 {
		r.putBody(r.connection)
	} else {
		for range r.batch {
			r.putBatchItem()
		}
	}
	r.endLength(frame)
	return r.batch
}

func (r *rocketMQ) putBatchItem() {
	const beforeKey, afterKey = "UNIQ_KEY\x01", "\x02WAIT\x01true\x02"
	const propertiesLength = len(beforeKey) + uniqueKeyLength + len(afterKey)

	r.putInt32(22 + len(r.body) + propertiesLength)
	r.putInt32(0) // magic
	r.putInt32(0) // checksum
	r.putInt32(0) // flag
	r.putInt32(len(r.body))
	r.putBody(r.connection)
	r.putInt16(propertiesLength)
	r.putText(beforeKey)
	r.putUniqueKey()
	r.putText(afterKey)
}

// putUniqueKey counts up in the key's last digits.
func (r *rocketMQ) putUniqueKey() {
	at := uniqueKeyLength - 1
	for ; r.uniqueKey[at] == '9'; at-- {
		r.uniqueKey[at] = '0'
	}
	r.uniqueKey[at]++
	r.putBytes(r.uniqueKey)
}

func (r *rocketMQ) pull(queue, offset int) {
	r.offsets[queue] = offset
	r.putPull(queue, offset, r.batch, `"sysFlag":"4","suspendTimeoutMillis":"0"`)
}

func (r *rocketMQ) putPull(queue, offset, messages int, waiting string) {
	frame := r.beginHeader(pullMessage)
	r.putText(`"consumerGroup":"peers","topic":"`)
	r.putText(r.topic)
	r.putText(`","queueId":"`)
	r.putDecimal(queue)
	r.putText(`","queueOffset":"`)
	r.putDecimal(offset)
	r.putText(`","maxMsgNums":"`)
	r.putDecimal(messages)
	r.putText(`",`)
	r.putText(waiting)
	r.putText(`,"commitOffset":"0","subscription":"*","subVersion":"0",`)
	r.putText(`"expressionType":"TAG","bname":"broker-a"`)
	r.endHeader(frame, queue)
	r.endLength(frame)
}

func (r *rocketMQ) beginHeader(code int) (frame int) {
	frame = r.beginLength()
	r.beginLength()
	r.putText(`{"code":`)
	r.putDecimal(code)
	r.putText(`,"extFields":{`)
	return frame
}

func (r *rocketMQ) endHeader(frame, slot int) {
	r.putText(`},"flag":0,"language":"JAVA","opaque":`)
	r.putDecimal(slot)
	r.putText(`,"serializeTypeCurrentRPC":"JSON","version":479}`)
	r.endLength(frame + 4)
}

// response reads the next frame.
func (r *rocketMQ) response() (code, slot int, header, body []byte) {
	frame := r.frame()
	headerEnd := 4 + int32At(frame, 0)
	header, body = frame[4:headerEnd], frame[headerEnd:]
	return decimal(after(header, `"code":`)), decimal(after(header, `"opaque":`)), header, body
}

// success reads the next frame, which must not be a refusal.
func (r *rocketMQ) success() (slot int, header, body []byte) {
	code, slot, header, body := r.response()
	if code != 0 {
		fail("refused: %s", header)
	}
	return slot, header, body
}

func countIDs(header []byte) int {
	ids, _, _ := bytes.Cut(after(header, `"msgId":"`), []byte(`"`))
	return bytes.Count(ids, []byte(",")) + 1
}

func (r *rocketMQ) hasResponse() bool { return r.hasFrame() }

func (r *rocketMQ) receive() response {
	code, slot, header, records := r.response()
	switch {
	case code == systemBusy || code == flowControl:
		return response{slot: slot, isBusy: true}
	case code != 0:
		fail("refused: %s", header)
	case r.pulls:
		messages := readPulled(header, records, slot, r.offsets[slot], func(_ int, body []byte) { r.checkBody(body) })
		return response{slot: slot, queue: slot, messages: messages}
	}

	queue := decimal(after(header, `"queueId":"`))
	offset := decimal(after(header, `"queueOffset":"`))
	messages := countIDs(header)
	r.acknowledged[queue].add(offset, messages)
	return response{slot: slot, queue: queue, messages: messages, position: offset}
}

// readPulled checks and delivers the records of a pull from this offset, and returns their number.
func readPulled(header, records []byte, queue, offset int, deliver func(int, []byte)) (messages int) {
	for ; len(records) > 0; records = records[int32At(records, 0):] {
		expect("queue", int32At(records, recordQueueAt), queue)
		expect("offset", int64At(records, recordQueueOffsetAt), offset+messages)
		deliver(offset+messages, records[recordBodyLengthAt+4:][:int32At(records, recordBodyLengthAt)])
		messages++
	}
	expect("next offset", decimal(after(header, `"nextBeginOffset":"`)), offset+messages)
	return messages
}

func countRocketMQ(l *load, c *connection, queue int) int {
	r := newRocketMQ(l, c)
	frame := r.beginHeader(getMaxOffset)
	r.out = fmt.Appendf(r.out, `"topic":%q,"queueId":"%d"`, l.topic, queue)
	r.endHeader(frame, 0)
	r.endLength(frame)
	code, _, header, _ := r.response()
	if code != notSupported {
		return decimal(after(header, `"offset":"`))
	}

	// The probe knows only sends and pulls.
	r.pull(queue, 0)
	_, _, header, _ = r.response()
	return decimal(after(header, `"maxOffset":"`))
}

// rocketMQConsumer makes long-polling pulls, with the size and the time of the Java client's push consumer.
type rocketMQConsumer struct {
	*rocketMQ
	queue, offset int
}

func openRocketMQConsumer(l *load, c *connection, queue int) consumer {
	r := &rocketMQConsumer{newRocketMQ(l, c), queue, countRocketMQ(l, c, queue)}
	r.ask()
	return r
}

func (r *rocketMQConsumer) ask() {
	r.putPull(r.queue, r.offset, 32, `"sysFlag":"6","suspendTimeoutMillis":"15000"`)
}

func (r *rocketMQConsumer) consume(deliver func(int, []byte)) {
	for r.hasFrame() {
		code, slot, header, records := r.response()
		if code != 0 && code != pullNotFound && code != pullRetryAtOnce {
			fail("refused: %s", header)
		}
		expect("request number", slot, r.queue)
		r.offset += readPulled(header, records, r.queue, r.offset, deliver)
		r.ask()
	}
}

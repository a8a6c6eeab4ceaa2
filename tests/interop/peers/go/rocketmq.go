package main

import (
	"bytes"
	"fmt"
	"time"
)

const (
	pullMessage      = 11
	sendMessageV2    = 310
	sendBatchMessage = 320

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
		r.putBytes(r.body)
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
	r.putBytes(r.body)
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

	frame := r.beginHeader(pullMessage)
	r.putText(`"consumerGroup":"peers","topic":"`)
	r.putText(r.topic)
	r.putText(`","queueId":"`)
	r.putDecimal(queue)
	r.putText(`","queueOffset":"`)
	r.putDecimal(offset)
	r.putText(`","maxMsgNums":"`)
	r.putDecimal(r.batch)
	r.putText(`","sysFlag":"4","commitOffset":"0","suspendTimeoutMillis":"0","subscription":"*","subVersion":"0",`)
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

func (r *rocketMQ) receive() (slot, queue, messages int) {
	slot, header, records := r.success()
	if !r.pulls {
		queue = decimal(after(header, `"queueId":"`))
		messages = countIDs(header)
		r.acknowledged[queue].add(decimal(after(header, `"queueOffset":"`)), messages)
		return slot, queue, messages
	}

	for ; len(records) > 0; records = records[int32At(records, 0):] {
		expect("queue", int32At(records, recordQueueAt), slot)
		expect("offset", int64At(records, recordQueueOffsetAt), r.offsets[slot]+messages)
		r.checkBody(records[recordBodyLengthAt+4:][:int32At(records, recordBodyLengthAt)])
		messages++
	}
	expect("next offset", decimal(after(header, `"nextBeginOffset":"`)), r.offsets[slot]+messages)
	return slot, slot, messages
}

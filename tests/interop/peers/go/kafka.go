package main

import (
	"encoding/binary"
	"hash/crc32"
	"strconv"
	"time"
)

type kafkaAPI struct{ key, version int }

var (
	produceAPI      = kafkaAPI{0, 7}
	fetchAPI        = kafkaAPI{1, 4}
	listOffsetsAPI  = kafkaAPI{2, 1}
	createTopicsAPI = kafkaAPI{19, 4}
	deleteTopicsAPI = kafkaAPI{20, 3}

	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

const (
	// The producer's default `batch.size`.
	packedBytesMax = 16 << 10
	// The producer's default `max.in.flight.requests.per.connection`.
	kafkaRequestsMax = 5
	// The consumer's default `max.partition.fetch.bytes`.
	fetchBytesMax = 1 << 20

	// Positions in a record batch.
	batchLengthAt   = 8
	batchChecksumAt = 17
	batchCountAt    = 57
	batchRecordsAt  = 61
)

// kafka sends one uncompressed record batch of one partition with each request.
type kafka struct {
	*load
	*connection
	// For each record of the largest batch, what precedes its body. The records have recordsBytes in all.
	recordHeads  [][]byte
	recordsBytes int
	// For each slot: the number of messages sent, or the offset asked for.
	counts  []int
	offsets []int
}

func openKafka(l *load, c *connection) session {
	k := &kafka{load: l, connection: c}
	k.counts = make([]int, l.inFlight)
	k.offsets = make([]int, l.inFlight)

	for count := 0; ; count++ {
		head := encodeRecordHead(count, len(l.body))
		recordBytes := len(head) + len(l.body) + 1
		fits := batchRecordsAt+k.recordsBytes+recordBytes <= packedBytesMax
		if count >= l.batch && (l.batch > 1 || !fits) {
			return k
		}
		k.recordHeads = append(k.recordHeads, head)
		k.recordsBytes += recordBytes
	}
}

// A record is this head, the body, and one byte for the count of its headers.
func encodeRecordHead(offsetDelta, bodyBytes int) []byte {
	head := []byte{0, 0} // attributes, timestamp delta
	head = binary.AppendVarint(head, int64(offsetDelta))
	head = binary.AppendVarint(head, -1) // no key
	head = binary.AppendVarint(head, int64(bodyBytes))
	return append(binary.AppendVarint(nil, int64(len(head)+bodyBytes+1)), head...)
}

func (k *kafka) send(slot, queue, room int) int {
	count := min(room, len(k.recordHeads))
	k.counts[slot] = count

	frame := k.beginRequest(produceAPI, slot)
	k.putInt16(-1) // no transaction
	k.putInt16(-1) // acks=all
	k.putInt32(int(patience.Milliseconds()))
	k.putPartition(queue)
	batches := k.beginLength()
	k.putBatch(count)
	k.endLength(batches)
	k.endLength(frame)
	return count
}

func (k *kafka) putBatch(count int) {
	start := len(k.out)
	now := int(time.Now().UnixMilli())

	k.putInt64(0) // base offset
	length := k.beginLength()
	k.putInt32(-1)        // leader epoch
	k.putText("\x02")     // format
	k.putInt32(0)         // checksum, set below
	k.putInt16(0)         // attributes
	k.putInt32(count - 1) // last offset delta
	k.putInt64(now)       // first timestamp
	k.putInt64(now)       // largest timestamp
	k.putInt64(-1)        // producer id
	k.putInt16(-1)        // producer epoch
	k.putInt32(-1)        // base sequence
	k.putInt32(count)
	for _, head := range k.recordHeads[:count] {
		k.putBytes(head)
		k.putBody(k.connection)
		k.putText("\x00") // no headers
	}
	k.endLength(length)

	checksum := k.out[start+batchChecksumAt:]
	binary.BigEndian.PutUint32(checksum, crc32.Checksum(checksum[4:], castagnoli))
}

// A fetch is limited in bytes. The backlog was sent in batches of load.batch, so this asks for the size of one.
func (k *kafka) pull(queue, offset int) {
	k.offsets[queue] = offset
	k.putFetch(queue, offset, batchRecordsAt+k.recordsBytes)
}

func (k *kafka) putFetch(queue, offset, bytesMax int) {
	frame := k.beginRequest(fetchAPI, queue)
	k.putInt32(-1)  // not a replica
	k.putInt32(500) // longest wait in ms
	k.putInt32(1)   // fewest bytes
	k.putInt32(bytesMax)
	k.putText("\x00") // read uncommitted
	k.putPartition(queue)
	k.putInt64(offset)
	k.putInt32(bytesMax)
	k.endLength(frame)
}

func (k *kafka) hasResponse() bool { return k.hasFrame() }

func (k *kafka) receive() response {
	frame := k.frame()
	slot := int32At(frame, 0)
	if k.pulls {
		messages := k.readFetched(frame, k.offsets[slot], func(_ int, body []byte) { k.checkBody(body) })
		return response{slot: slot, queue: k.queueOf(frame[8:]), messages: messages}
	}

	// | error 2 | base offset 8 |
	partition := k.partitionOf(frame[4:])
	checkKafkaError(partition)
	queue := k.queueOf(frame[4:])
	offset := int64At(partition, 2)
	k.acknowledged[queue].add(offset, k.counts[slot])
	return response{slot: slot, queue: queue, messages: k.counts[slot], position: offset}
}

// readFetched checks and delivers the records of a fetch from this offset, and returns their number.
func (k *kafka) readFetched(frame []byte, offset int, deliver func(int, []byte)) (messages int) {
	// | error 2 | high watermark 8 | last stable offset 8 | aborted transactions: none, 4 | length 4 | batches |
	partition := k.partitionOf(frame[8:])
	checkKafkaError(partition)
	batches := partition[26:][:int32At(partition, 22)]

	// The limit of bytes may cut the last batch short.
	for len(batches) >= batchRecordsAt {
		batchBytes := batchLengthAt + 4 + int32At(batches, batchLengthAt)
		if batchBytes > len(batches) {
			break
		}
		first := messages
		expect("offset", int64At(batches, 0), offset+first)
		for records := batches[batchRecordsAt:batchBytes]; len(records) > 0; messages++ {
			length, lengthBytes := binary.Varint(records)
			end := lengthBytes + int(length)
			deliver(offset+messages, records[end-1-len(k.body):end-1]) // only the count of headers follows it
			records = records[end:]
		}
		expect("record count", int32At(batches, batchCountAt), messages-first)
		batches = batches[batchBytes:]
	}
	return messages
}

// kafkaConsumer fetches with the defaults of Kafka's consumer.
type kafkaConsumer struct {
	*kafka
	queue, offset int
}

func openKafkaConsumer(l *load, c *connection, queue int) consumer {
	k := &kafkaConsumer{&kafka{load: l, connection: c}, queue, countKafka(l, c, queue)}
	k.putFetch(queue, k.offset, fetchBytesMax)
	return k
}

func (k *kafkaConsumer) consume(deliver func(int, []byte)) {
	for k.hasFrame() {
		frame := k.frame()
		expect("queue", k.queueOf(frame[8:]), k.queue)
		k.offset += k.readFetched(frame, k.offset, deliver)
		k.putFetch(k.queue, k.offset, fetchBytesMax)
	}
}

// createKafkaTopic makes node 1 the leader of all partitions.
func createKafkaTopic(l *load) {
	k := &kafka{load: l, connection: dial(l.address)}
	frame := k.beginRequest(createTopicsAPI, 0)
	k.putInt32(1)
	k.putString(l.topic)
	k.putInt32(-1) // the assignments tell the partitions
	k.putInt16(-1) // and the replicas
	k.putInt32(l.queues)
	for queue := range l.queues {
		k.putInt32(queue)
		k.putInt32(l.copies)
		for node := range l.copies {
			k.putInt32(node + 1)
		}
	}

	settings := map[string]string{"min.insync.replicas": strconv.Itoa(l.copies/2 + 1)}
	if l.fsyncs {
		settings["flush.messages"] = "1"
	}
	k.putInt32(len(settings))
	for key, value := range settings {
		k.putString(key)
		k.putString(value)
	}
	k.putInt32(int(patience.Milliseconds()))
	k.putText("\x00") // not only a validation
	k.endLength(frame)
	checkKafkaError(k.topicOf(k.frame()[8:]))

	for queue := range l.queues {
		k.endOffset(queue, asConsumer)
	}
}

// The ids of replicas that are none. Only a leader responds to a consumer.
const (
	asConsumer = -1
	asDebugger = -2
)

func countKafka(l *load, c *connection, queue int) int {
	return (&kafka{load: l, connection: c}).endOffset(queue, asDebugger)
}

// endOffset waits for a new partition to open.
func (k *kafka) endOffset(queue, replica int) int {
	for deadline := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		frame := k.beginRequest(listOffsetsAPI, 0)
		k.putInt32(replica)
		k.putPartition(queue)
		k.putInt64(-1) // the latest offset
		k.endLength(frame)

		// | error 2 | timestamp 8 | offset 8 |
		if partition := k.partitionOf(k.frame()[4:]); int16At(partition, 0) == 0 || time.Now().After(deadline) {
			checkKafkaError(partition)
			return int64At(partition, 10)
		}
	}
}

func deleteKafkaTopic(l *load) {
	k := &kafka{load: l, connection: dial(l.address)}
	frame := k.beginRequest(deleteTopicsAPI, 0)
	k.putInt32(1)
	k.putString(l.topic)
	k.putInt32(int(patience.Milliseconds()))
	k.endLength(frame)
	checkKafkaError(k.topicOf(k.frame()[8:]))
}

func (k *kafka) beginRequest(api kafkaAPI, slot int) (frame int) {
	frame = k.beginLength()
	k.putInt16(api.key)
	k.putInt16(api.version)
	k.putInt32(slot)
	k.putString("peers")
	return frame
}

func (k *kafka) putString(text string) {
	k.putInt16(len(text))
	k.putText(text)
}

// putPartition begins a list of one topic with one partition.
func (k *kafka) putPartition(queue int) {
	k.putInt32(1)
	k.putString(k.topic)
	k.putInt32(1)
	k.putInt32(queue)
}

// topicOf returns what follows the name in a list of one topic.
func (k *kafka) topicOf(topics []byte) []byte { return topics[4+2+len(k.topic):] }

// queueOf returns the partition's number in a list of one topic with one partition.
func (k *kafka) queueOf(topics []byte) int { return int32At(k.topicOf(topics), 4) }

// partitionOf returns what follows the partition's number in a list of one topic with one partition.
func (k *kafka) partitionOf(topics []byte) []byte { return k.topicOf(topics)[4+4:] }

func checkKafkaError(code []byte) {
	if int16At(code, 0) != 0 {
		fail("refused with error code %d", int16At(code, 0))
	}
}

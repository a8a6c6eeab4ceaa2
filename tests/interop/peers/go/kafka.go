package main

import (
	"encoding/binary"
	"hash/crc32"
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

	// Positions in a record batch.
	batchLengthAt   = 8
	batchChecksumAt = 17
	batchCountAt    = 57
	batchRecordsAt  = 61
)

// kafka sends and fetches one uncompressed record batch of one partition with each request.
type kafka struct {
	*load
	*connection
	// The encoded records of the largest batch. The first n of them end at ends[n].
	records []byte
	ends    []int
	// For each slot: the number of messages sent, or the offset asked for.
	counts  []int
	offsets []int
}

func openKafka(l *load, c *connection) session {
	k := &kafka{load: l, connection: c, ends: []int{0}}
	k.counts = make([]int, l.inFlight)
	k.offsets = make([]int, l.inFlight)

	for count := 0; ; count++ {
		record := encodeRecord(count, l.body)
		fits := batchRecordsAt+len(k.records)+len(record) <= packedBytesMax
		if count >= l.batch && (l.batch > 1 || !fits) {
			return k
		}
		k.records = append(k.records, record...)
		k.ends = append(k.ends, len(k.records))
	}
}

func encodeRecord(offsetDelta int, body []byte) []byte {
	record := []byte{0, 0} // attributes, timestamp delta
	record = binary.AppendVarint(record, int64(offsetDelta))
	record = binary.AppendVarint(record, -1) // no key
	record = binary.AppendVarint(record, int64(len(body)))
	record = append(record, body...)
	record = append(record, 0) // no headers
	return append(binary.AppendVarint(nil, int64(len(record))), record...)
}

func (k *kafka) send(slot, queue, room int) int {
	count := min(room, len(k.ends)-1)
	k.counts[slot] = count

	frame := k.beginRequest(produceAPI, slot)
	k.putInt16(-1) // no transaction
	k.putInt16(1)  // acks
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
	k.putBytes(k.records[:k.ends[count]])
	k.endLength(length)

	checksum := k.out[start+batchChecksumAt:]
	binary.BigEndian.PutUint32(checksum, crc32.Checksum(checksum[4:], castagnoli))
}

// A fetch is limited in bytes. The backlog was sent in batches of load.batch, so this asks for the size of one.
func (k *kafka) pull(queue, offset int) {
	k.offsets[queue] = offset
	batchBytes := batchRecordsAt + len(k.records)

	frame := k.beginRequest(fetchAPI, queue)
	k.putInt32(-1)  // not a replica
	k.putInt32(500) // longest wait in ms
	k.putInt32(1)   // fewest bytes
	k.putInt32(batchBytes)
	k.putText("\x00") // read uncommitted
	k.putPartition(queue)
	k.putInt64(offset)
	k.putInt32(batchBytes)
	k.endLength(frame)
}

func (k *kafka) receive() (slot, queue, messages int) {
	frame := k.frame()
	slot = int32At(frame, 0)
	if !k.pulls {
		// | error 2 | base offset 8 |
		partition := k.partitionOf(frame[4:])
		checkKafkaError(partition)
		queue = k.queueOf(frame[4:])
		k.acknowledged[queue].add(int64At(partition, 2), k.counts[slot])
		return slot, queue, k.counts[slot]
	}

	// | error 2 | high watermark 8 | last stable offset 8 | aborted transactions: none, 4 | length 4 | batches |
	partition := k.partitionOf(frame[8:])
	checkKafkaError(partition)
	batch := partition[26:][:int32At(partition, 22)]
	if len(batch) < batchRecordsAt || batchLengthAt+4+int32At(batch, batchLengthAt) != len(batch) {
		fail("fetched %d bytes, which are not one batch", len(batch))
	}
	expect("offset", int64At(batch, 0), k.offsets[slot])
	for records := batch[batchRecordsAt:]; len(records) > 0; messages++ {
		length, lengthBytes := binary.Varint(records)
		end := lengthBytes + int(length)
		k.checkBody(records[end-1-len(k.body) : end-1]) // only the count of headers follows it
		records = records[end:]
	}
	expect("record count", int32At(batch, batchCountAt), messages)
	return slot, k.queueOf(frame[8:]), messages
}

func createKafkaTopic(l *load) {
	k := &kafka{load: l, connection: dial(l.address)}
	frame := k.beginRequest(createTopicsAPI, 0)
	k.putInt32(1)
	k.putString(l.topic)
	k.putInt32(l.queues)
	k.putInt16(1) // replicas
	k.putInt32(0) // no assignments
	k.putInt32(0) // no settings
	k.putInt32(int(patience.Milliseconds()))
	k.putText("\x00") // not only a validation
	k.endLength(frame)
	checkKafkaError(k.topicOf(k.frame()[8:]))

	for queue := range l.queues {
		k.waitForLeader(queue)
	}
}

func (k *kafka) waitForLeader(queue int) {
	for deadline := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		frame := k.beginRequest(listOffsetsAPI, 0)
		k.putInt32(-1) // not a replica
		k.putPartition(queue)
		k.putInt64(-1) // the latest offset
		k.endLength(frame)

		if code := k.partitionOf(k.frame()[4:]); int16At(code, 0) == 0 || time.Now().After(deadline) {
			checkKafkaError(code)
			return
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

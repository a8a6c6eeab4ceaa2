// The load generator of `compare.py` and `lite_figures.py`. One thread drives each server with the same loop, in
// the server's own wire protocol. Any answer but the expected one ends the program with an error. It runs on Linux only.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
)

// A load is what the command line asks for. Its options are named as in `metaq bench`.
type load struct {
	address string
	topic   string
	queues  int
	bodies
	seconds     float64
	connections int
	inFlight    int
	batch       int
	// Sends end after so many messages. Pulls start over after so many, which have to be stored.
	messages int
	pulls    bool
	// Messages a second of a steady turn.
	rate int
	// Of the topic.
	copies int
	fsyncs bool
	// For each queue. The sessions of all connections add to it.
	acknowledged []acknowledged
}

// A session speaks one protocol on one connection. A slot is a number below load.inFlight that names a request until
// its response has come.
type session interface {
	// send adds a request for the queue to the connection's output. It takes load.batch messages, or up to `room` if
	// the protocol's own client packs messages unasked, and returns their number.
	send(slot, queue, room int) int
	// pull adds a request for load.batch messages. The queue is its slot. The offset is 0, or follows the last pull.
	pull(queue, offset int)
	// receive reads and checks the whole response to one request.
	receive() response
	// hasResponse tells whether the response to a single send has been read, so that receive would not wait.
	hasResponse() bool
}

type response struct {
	slot, queue, messages int
	// Of a send: where the queue has its first message. That is an offset, or an id of Redis as a number.
	position int
	// The server refused the send because of its load, and stored nothing.
	isBusy bool
}

// A consumer waits at the end of one queue, on a connection of its own.
type consumer interface {
	// consume checks and delivers the messages that have been read whole, and adds the requests that keep it waiting.
	consume(deliver func(position int, body []byte))
}

type protocol struct {
	open         func(*load, *connection) session
	openConsumer func(l *load, c *connection, queue int) consumer
	// The number of messages that this node has in a queue. NATS tells it only over HTTP.
	count func(l *load, c *connection, queue int) int
	// The most requests in flight on a connection at a steady rate.
	requestsMax int
}

var protocols = map[string]protocol{
	"kafka":    {openKafka, openKafkaConsumer, countKafka, kafkaRequestsMax},
	"nats":     {openNats, openNatsConsumer, nil, steadyRequestsMax},
	"redis":    {openRedis, openRedisConsumer, countRedis, steadyRequestsMax},
	"rocketmq": {openRocketMQ, openRocketMQConsumer, countRocketMQ, steadyRequestsMax},
}

func main() {
	var l load
	work := flag.String("work", "", "produce, consume, steady, count, create (Kafka, NATS), delete (Kafka) or lite (RocketMQ)")
	protocol := flag.String("protocol", "", "kafka, nats, redis or rocketmq")
	size := flag.Int("size", 1024, "bytes of a body")
	names := flag.Int("names", 0, "lite: the number of lite topics")
	noConsumers := flag.Bool("no-consumers", false, "steady: only send")
	flag.IntVar(&l.rate, "rate", 1000, "steady: messages a second")
	flag.IntVar(&l.copies, "copies", 1, "copies of the topic (Kafka and NATS)")
	flag.BoolVar(&l.fsyncs, "fsync", false, "create: a send waits for the fsync (Kafka)")
	flag.StringVar(&l.address, "address", "", "the server's IPv4 address and port")
	flag.StringVar(&l.topic, "topic", "", "the topic")
	flag.IntVar(&l.queues, "queues", 4, "its queues, partitions or streams")
	flag.Float64Var(&l.seconds, "seconds", 2, "how long to start requests")
	flag.IntVar(&l.connections, "connections", 1, "connections")
	flag.IntVar(&l.inFlight, "in-flight", 1, "sends, batches or pulls in flight on a connection")
	flag.IntVar(&l.batch, "batch", 1, "messages of a batch or a pull")
	flag.IntVar(&l.messages, "messages", 0, "the most messages to send, or the backlog to pull")
	flag.Parse()

	l.bodies = newBodies(*size)
	l.pulls = *work == "consume"
	l.acknowledged = make([]acknowledged, l.queues)

	if *work != "lite" {
		// A turn is short, and allocates little.
		debug.SetGCPercent(-1)
	}
	report := func(figures any) { check(json.NewEncoder(os.Stdout).Encode(map[string]any{*work: figures})) }

	speaks, known := protocols[*protocol]
	switch {
	case !known:
		fail("no such protocol: %q", *protocol)
	case l.pulls && (l.connections != 1 || l.inFlight != l.queues || l.messages < l.queues*l.batch):
		fail("pulls need one connection, one pull in flight for each queue, and a backlog")
	case *work == "produce" || *work == "consume":
		report(measure(&l, speaks.open))
	case *work == "steady":
		report(measureSteady(&l, speaks, !*noConsumers))
	case *work == "count" && speaks.count != nil:
		c, messages := dial(l.address), 0
		for queue := range l.queues {
			messages += speaks.count(&l, c, queue)
		}
		report(messages)
	case *work == "lite" && *protocol == "rocketmq" && *names > 0:
		serveLite(&l, *names)
	case *work == "create" && *protocol == "kafka":
		createKafkaTopic(&l)
	case *work == "create" && *protocol == "nats":
		createNatsStreams(&l)
	case *work == "delete" && *protocol == "kafka":
		deleteKafkaTopic(&l)
	default:
		fail("no such work for %s: %q", *protocol, *work)
	}
}

func fail(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", arguments...)
	os.Exit(1)
}

func expect(what string, got, wanted int) {
	if got != wanted {
		fail("a response with %s %d, not %d", what, got, wanted)
	}
}

func check(err error) {
	if err != nil {
		fail("%v", err)
	}
}

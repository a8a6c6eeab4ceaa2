// TLS and credentials. The users, their rights and the topics are those of harness/security/clients.py.
//
// The client has one TLS switch for the whole process, so securePlain needs a process of its own.

package main

import (
	"context"
	"slices"
	"strings"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

const guarded = "Guarded"

var (
	nobody = primitive.Credentials{}
	writer = primitive.Credentials{AccessKey: "the-writer", SecretKey: "the-writer-secret"}
	reader = primitive.Credentials{AccessKey: "the-reader", SecretKey: "the-reader-secret"}
	member = primitive.Credentials{AccessKey: "the-member", SecretKey: "the-member-secret"}
)

// Pub is enough to send; Sub on topic and group is enough to consume and to send a message back.
func secureConsume(s *scene) {
	topic := s.topicName()
	p := s.producer(producer.WithTls(true), producer.WithCredentials(writer))
	var accepted, sentBack inbox
	handle := func(ctx context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		if string(batch[0].Body) == "twice" && batch[0].ReconsumeTimes == 0 {
			sentBack.add(batch...)
			return consumer.ConsumeRetryLater, nil
		}
		return accepted.take(ctx, batch...)
	}
	options := []consumer.Option{consumer.WithTls(true), consumer.WithCredentials(reader)}
	// The first heartbeat creates the retry topic, which that consumer would not notice for half a minute.
	first := s.consume(topic, "*", handle, options...)
	s.awaitRoute(s.admin(), "%RETRY%"+s.group())
	must(first.Shutdown())
	s.consume(topic, "*", handle, options...)

	sent(p, message(topic, "once"))
	sent(p, message(topic, "twice"))
	accepted.awaitExactly([]string{"once", "twice"})
	before, after := sentBack.all()[0], accepted.all()[slices.Index(accepted.bodies(), "twice")]
	// If the send-back is refused, the client sends a copy that is born anew, or retries in memory.
	expectEqual(before.BornTimestamp, after.BornTimestamp, "birth of the retry")
	expect(after.CommitLogOffset > before.CommitLogOffset, "the retry was not stored")
}

func secureRefused(s *scene) {
	send := func(user primitive.Credentials) error {
		return intrude(s.producer(producer.WithTls(true), producer.WithCredentials(user)))
	}
	var in inbox
	must(pullGuarded(s, reader, guarded, &in))
	expectRefusal("a send without credentials", send(nobody))
	expectRefusal("a send with a wrong secret", send(withWrongSecret(writer)))
	expectRefusal("a send without Pub", send(reader))
	expectRefusal("a pull without credentials", pullGuarded(s, nobody, guarded, &in))
	expectRefusal("a pull with a wrong secret", pullGuarded(s, withWrongSecret(reader), guarded, &in))
	expectRefusal("a pull without Sub on the topic", pullGuarded(s, member, guarded, &in))
	expectRefusal("a pull without Sub on the group", pullGuarded(s, reader, "Foreign", &in))
	expect(slices.Equal([]string{"kept"}, in.bodies()), "all pulls together got %v", in.bodies())
}

// The right credentials do not help a client without TLS.
func securePlain(s *scene) {
	expect(intrude(s.producer(producer.WithCredentials(writer))) != nil, "a send in plain text succeeds")
}

func withWrongSecret(user primitive.Credentials) primitive.Credentials {
	user.SecretKey = "wrong"
	return user
}

func intrude(p rocketmq.Producer) error {
	_, err := p.SendSync(context.Background(), message(guarded, "from Go"))
	return err
}

func pullGuarded(s *scene, user primitive.Credentials, group string, in *inbox) error {
	c, err := rocketmq.NewPullConsumer(
		consumer.WithNameServer(s.nameserv),
		consumer.WithGroupName(group),
		consumer.WithInstance(s.instance()),
		consumer.WithTls(true),
		consumer.WithCredentials(user))
	must(err)
	s.onClose(c.Shutdown)
	queue := &primitive.MessageQueue{Topic: guarded, BrokerName: "broker-a", QueueId: 0}
	must(c.Assign(guarded, []*primitive.MessageQueue{queue}))
	must(c.Start())
	result, err := c.PullFrom(context.Background(), queue, 0, 32)
	if err == nil {
		in.add(result.GetMessageExts()...)
	}
	return err
}

// The client has the broker's code only in the text of its error.
func expectRefusal(what string, err error) {
	expect(err != nil, "%s succeeds", what)
	expect(strings.Contains(strings.ToLower(err.Error()), "code: 16,"), "%s fails without code 16: %v", what, err)
}

package main

import (
	"context"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// Each request gets its own reply, from another client.
func request(s *scene) {
	topic := s.topic()
	replier := s.producer()
	s.consume(topic, "*", func(ctx context.Context, asked ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		reply, err := consumer.CreateReplyMessage(asked[0], nil)
		if err == nil {
			// The client leaves out the body that it is given.
			reply.Body = append([]byte("re: "), asked[0].Body...)
			_, err = replier.SendSync(ctx, reply)
		}
		if err != nil {
			return consumer.ConsumeRetryLater, err
		}
		return consumer.ConsumeSuccess, nil
	})
	asker := s.producer()
	for _, body := range []string{"first", "second"} {
		reply, err := asker.Request(context.Background(), time.Minute, message(topic, body))
		must(err)
		expectEqual("re: "+body, string(reply.Body), "reply")
	}
}

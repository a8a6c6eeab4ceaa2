//go:build checkout

// The push and lite consumers, which the SDK has at commit da8271b5.

package main

import (
	"errors"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// The SDK has no default for it.
const liteInvisibleTime = 30 * time.Second

var (
	withAwaitDuration = rmq.WithSimpleAwaitDuration
	withSubscription  = rmq.WithSimpleSubscriptionExpressions
)

type liteConsumer interface {
	SubscribeLite(name string, option ...rmq.OffsetOption) error
}

func (r request) performNewer(named any) error {
	switch r.Op {
	case "push":
		return r.start(rmq.NewPushConsumer(r.config(), r.listener(), rmq.WithPushSubscriptionExpressions(r.subscription())))
	case "litePush":
		parent := rmq.NewLitePushConsumerConfig(r.Topic, liteInvisibleTime)
		return r.start(rmq.NewLitePushConsumer(r.config(), parent, r.listener()))
	case "liteSimple":
		parent := rmq.NewLiteSimpleConsumerConfig(r.Topic)
		return r.start(rmq.NewLiteSimpleConsumer(r.config(), parent, withAwaitDuration(r.poll())))
	case "subscribe":
		for _, name := range r.Names {
			if err := named.(liteConsumer).SubscribeLite(name); err != nil {
				return err
			}
		}
		return nil
	}
	return errors.New("no such operation: " + r.Op)
}

func (r request) listener() rmq.PushConsumerOption {
	consume := func(view *rmq.MessageView) rmq.ConsumerResult {
		say(object{"client": r.Client, "message": letterOf(view)})
		return rmq.SUCCESS
	}
	return rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: consume})
}

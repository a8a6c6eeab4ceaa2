// The consumers of the remoting client for Go, with default settings. The endpoint is a NameServer.
// Makes the calls that the harness asks for; harness/sdk/agent.py describes the protocol.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

type request struct {
	ID, PollSeconds         int
	Op, Client              string
	Instance, Hangs         string
	Retries                 *int32
	Endpoint, User, Secret  string
	Topic, Group, Filter    string
	TLS, Orderly, Broadcast bool
}

type object = map[string]any

// An orderly consumer repeats a failed message without a pause.
const failureTime = 100 * time.Millisecond

var (
	closers  sync.Map // by the client's name
	releases sync.Map // likewise
	output   sync.Mutex
)

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := input.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go r.answer()
	}
}

func say(line object) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func (r request) answer() {
	response := object{"id": r.ID}
	if err := r.perform(); err != nil {
		response["error"] = err.Error()
	}
	say(response)
}

func (r request) perform() error {
	switch r.Op {
	case "push":
		return r.push()
	case "lite":
		return r.pull()
	case "release":
		close(r.release())
		return nil
	case "close":
		closer, _ := closers.LoadAndDelete(r.Client)
		return closer.(func() error)()
	}
	return errors.New("no such operation: " + r.Op)
}

// The channel is closed when the harness releases the request's client.
func (r request) release() chan struct{} {
	released, _ := releases.LoadOrStore(r.Client, make(chan struct{}))
	return released.(chan struct{})
}

func (r request) options() []consumer.Option {
	// The client takes a host name only with this prefix, which it then drops.
	var nameservers []string
	for address := range strings.SplitSeq(r.Endpoint, ";") {
		nameservers = append(nameservers, "http://"+address)
	}
	options := []consumer.Option{
		consumer.WithNameServer(nameservers),
		consumer.WithGroupName(r.Group),
		consumer.WithInstance(cmp.Or(r.Instance, r.Client)),
		consumer.WithCredentials(primitive.Credentials{AccessKey: r.User, SecretKey: r.Secret}),
		consumer.WithConsumerOrder(r.Orderly),
	}
	if r.Broadcast {
		options = append(options, consumer.WithConsumerModel(consumer.BroadCasting))
	}
	if r.Retries != nil {
		options = append(options, consumer.WithMaxReconsumeTimes(*r.Retries))
	}
	if r.TLS {
		options = append(options, withTLS())
	}
	return options
}

func (r request) selector() consumer.MessageSelector {
	return consumer.MessageSelector{Type: consumer.TAG, Expression: r.Filter}
}

// A batch has one result, so its messages fail together.
func (r request) consume(batch []*primitive.MessageExt) consumer.ConsumeResult {
	failed := !r.Broadcast && slices.ContainsFunc(batch, isRefused)
	for _, message := range batch {
		told := object{"topic": message.Topic, "body": string(message.Body), "attempt": message.ReconsumeTimes + 1, "failed": failed}
		say(object{"client": r.Client, "message": told})
		if r.Hangs != "" && strings.HasPrefix(string(message.Body), r.Hangs) {
			<-r.release()
		}
	}
	if !failed {
		return consumer.ConsumeSuccess
	}
	if r.Orderly {
		time.Sleep(failureTime)
		return consumer.SuspendCurrentQueueAMoment
	}
	return consumer.ConsumeRetryLater
}

func isRefused(message *primitive.MessageExt) bool {
	body := string(message.Body)
	return strings.HasPrefix(body, "refuse") || strings.HasPrefix(body, "once") && message.ReconsumeTimes == 0
}

func (r request) push() error {
	c, err := rocketmq.NewPushConsumer(r.options()...)
	if err != nil {
		return err
	}
	listener := func(_ context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		return r.consume(batch), nil
	}
	if err := c.Subscribe(r.Topic, r.selector(), listener); err != nil {
		return err
	}
	closers.Store(r.Client, c.Shutdown)
	return c.Start()
}

func (r request) pull() error {
	c, err := rocketmq.NewPullConsumer(r.options()...)
	if err != nil {
		return err
	}
	if err := c.Subscribe(r.Topic, r.selector()); err != nil {
		return err
	}
	if err := c.Start(); err != nil {
		return err
	}
	polling, stop := context.WithCancel(context.Background())
	closers.Store(r.Client, func() error {
		stop()
		return c.Shutdown()
	})
	go r.poll(polling, c)
	return nil
}

func (r request) poll(polling context.Context, c rocketmq.PullConsumer) {
	for polling.Err() == nil {
		batch, err := c.Poll(polling, time.Duration(r.PollSeconds)*time.Second)
		if consumer.IsNoNewMsgError(err) {
			continue
		} else if err != nil {
			log.Fatal(err)
		}
		c.ACK(context.Background(), batch, r.consume(batch.GetMsgList()))
	}
}

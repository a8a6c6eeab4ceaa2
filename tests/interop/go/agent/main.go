// The consumers of the remoting client for Go, with default settings. The endpoint is a NameServer.
// Makes the calls that the harness asks for; harness/sdk/agent.py describes the protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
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
	Endpoint, User, Secret  string
	Topic, Group, Filter    string
	TLS, Orderly, Broadcast bool
}

type object = map[string]any

var output sync.Mutex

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
	}
	return errors.New("no such operation: " + r.Op)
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
		consumer.WithInstance(r.Client),
		consumer.WithTls(r.TLS),
		consumer.WithCredentials(primitive.Credentials{AccessKey: r.User, SecretKey: r.Secret}),
		consumer.WithConsumerOrder(r.Orderly),
	}
	if r.Broadcast {
		options = append(options, consumer.WithConsumerModel(consumer.BroadCasting))
	}
	return options
}

func (r request) selector() consumer.MessageSelector {
	return consumer.MessageSelector{Type: consumer.TAG, Expression: r.Filter}
}

func (r request) tell(batch []*primitive.MessageExt) {
	for _, message := range batch {
		say(object{"client": r.Client, "message": object{"topic": message.Topic, "body": string(message.Body)}})
	}
}

func (r request) push() error {
	c, err := rocketmq.NewPushConsumer(r.options()...)
	if err != nil {
		return err
	}
	listener := func(_ context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		r.tell(batch)
		return consumer.ConsumeSuccess, nil
	}
	if err := c.Subscribe(r.Topic, r.selector(), listener); err != nil {
		return err
	}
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
	go r.poll(c)
	return nil
}

func (r request) poll(c rocketmq.PullConsumer) {
	for {
		batch, err := c.Poll(context.Background(), time.Duration(r.PollSeconds)*time.Second)
		if consumer.IsNoNewMsgError(err) {
			continue
		} else if err != nil {
			log.Fatal(err)
		}
		r.tell(batch.GetMsgList())
		c.ACK(context.Background(), batch, consumer.ConsumeSuccess)
	}
}

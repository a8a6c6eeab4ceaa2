// The gRPC SDK for Go, with its default of TLS.
// Makes the calls that the harness asks for; harness/sdk/agent.py describes the protocol.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
	protocol "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

type request struct {
	ID                     int
	Op, Client             string
	Endpoint, User, Secret string
	Topic, Group, Filter   string
	SQL, Defaults          bool
	Names                  []string
	Message                letter
	Transaction, Handle    string
	Count, Seconds         int32
	PollSeconds            int32
}

type object = map[string]any

type client interface {
	Start() error
	GracefulStop() error
}

var (
	clients  sync.Map // by name
	received sync.Map // by the handle that a message came with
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
	result, err := r.perform()
	if status, ok := rmq.AsErrRpcStatus(err); ok {
		err = fmt.Errorf("%w (code %d)", err, status.Code)
	}
	if err != nil {
		say(object{"id": r.ID, "error": err.Error()})
	} else {
		say(object{"id": r.ID, "result": result})
	}
}

func (r request) perform() (any, error) {
	named, _ := clients.Load(r.Client)
	view, _ := received.Load(r.Handle)
	switch r.Op {
	case "producer":
		return nil, r.start(r.producer())
	case "simple":
		return nil, r.start(r.simple())
	case "send":
		return r.send(named.(rmq.Producer))
	case "receive":
		return r.receive(named.(rmq.SimpleConsumer))
	case "ack":
		return nil, named.(rmq.SimpleConsumer).Ack(context.Background(), view.(*rmq.MessageView))
	case "change":
		return nil, named.(rmq.SimpleConsumer).ChangeInvisibleDuration(view.(*rmq.MessageView), r.duration())
	case "close":
		return nil, named.(client).GracefulStop()
	}
	return nil, r.performNewer(named)
}

func (r request) duration() time.Duration {
	return time.Duration(r.Seconds) * time.Second
}

func (r request) poll() time.Duration {
	return time.Duration(r.PollSeconds) * time.Second
}

func (r request) config() *rmq.Config {
	user := &credentials.SessionCredentials{AccessKey: r.User, AccessSecret: r.Secret}
	return &rmq.Config{Endpoint: r.Endpoint, ConsumerGroup: r.Group, Credentials: user}
}

// Despite its name, the option sets the timeout of every request.
func (r request) withTimeout(config *rmq.Config, options ...rmq.ClientOption) (rmq.Client, error) {
	if !r.Defaults {
		options = append(options, rmq.WithQueryRouteTimeout(r.duration()))
	}
	return rmq.NewClient(config, options...)
}

func (r request) producer() (client, error) {
	check := func(view *rmq.MessageView) rmq.TransactionResolution {
		message := letterOf(view)
		say(object{"client": r.Client, "message": message})
		if strings.HasPrefix(message.Body, "refuse") {
			return rmq.ROLLBACK
		}
		return rmq.COMMIT
	}
	return rmq.NewProducer(r.config(), rmq.WithClientFunc(r.withTimeout), rmq.WithTopics(r.Topic),
		rmq.WithTransactionChecker(&rmq.TransactionChecker{Check: check}))
}

func (r request) subscription() map[string]*rmq.FilterExpression {
	filter := rmq.NewFilterExpression(r.Filter)
	if r.SQL {
		filter = rmq.NewFilterExpressionWithType(r.Filter, rmq.SQL92)
	}
	return map[string]*rmq.FilterExpression{r.Topic: filter}
}

func (r request) simple() (client, error) {
	return rmq.NewSimpleConsumer(r.config(), rmq.WithClientFuncForSimpleConsumer(r.withTimeout),
		withAwaitDuration(r.poll()), withSubscription(r.subscription()))
}

func (r request) start(made client, err error) error {
	if err != nil {
		return err
	}
	clients.Store(r.Client, made)
	return made.Start()
}

func (r request) send(producer rmq.Producer) (result object, err error) {
	var receipts []*rmq.SendReceipt
	var transaction rmq.Transaction
	if r.Transaction == "" {
		receipts, err = producer.Send(context.Background(), r.Message.message())
	} else {
		transaction = producer.BeginTransaction()
		receipts, err = producer.SendWithTransaction(context.Background(), r.Message.message(), transaction)
	}
	if err != nil {
		return nil, err
	}
	switch r.Transaction {
	case "commit":
		err = transaction.Commit()
	case "rollback":
		err = transaction.RollBack()
	}
	return object{"id": receipts[0].MessageID, "transaction": receipts[0].TransactionId}, err
}

func (r request) receive(consumer rmq.SimpleConsumer) ([]letter, error) {
	letters := []letter{}
	views, err := consumer.Receive(context.Background(), r.Count, r.duration())
	if status, ok := rmq.AsErrRpcStatus(err); ok && status.Code == int32(protocol.Code_MESSAGE_NOT_FOUND) {
		return letters, nil
	}
	for _, view := range views {
		message := letterOf(view)
		message.Handle = r.Client + " " + view.GetReceiptHandle()
		received.Store(message.Handle, view)
		letters = append(letters, message)
	}
	return letters, err
}

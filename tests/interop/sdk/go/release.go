//go:build !checkout

// What release 5.1.2 of the SDK lacks or names differently. checkout.go is the counterpart.

package main

import (
	"errors"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

var (
	withAwaitDuration = rmq.WithAwaitDuration
	withSubscription  = rmq.WithSubscriptionExpressions
)

func (r request) performNewer(any) error {
	return errors.New("no such operation: " + r.Op)
}

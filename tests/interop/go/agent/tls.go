//go:build !release

package main

import "github.com/apache/rocketmq-client-go/v2/consumer"

func withTLS() consumer.Option {
	return consumer.WithTls(true)
}

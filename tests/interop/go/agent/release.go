//go:build release

// What the release in ../release.mod lacks. tls.go is the counterpart.

package main

import (
	"log"

	"github.com/apache/rocketmq-client-go/v2/consumer"
)

func withTLS() consumer.Option {
	log.Fatal("this release of the client has no TLS")
	return nil
}

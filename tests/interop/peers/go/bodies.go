package main

import (
	"bytes"
	"encoding/binary"
	"math/rand"
)

const numberBytes = 8

// bodies writes and checks the bodies of messages. A body is a number, and bytes that are the same in each run.
type bodies struct {
	body []byte
	// The number of the next body, and what is added to it for each. Only a steady turn numbers its messages.
	nextNumber, numberStep int
}

func newBodies(size int) bodies {
	if size < numberBytes {
		fail("a body needs at least %d bytes", numberBytes)
	}
	body := make([]byte, size)
	rand.New(rand.NewSource(1)).Read(body[numberBytes:])
	return bodies{body: body}
}

func (b *bodies) putBody(c *connection) {
	c.putInt64(b.nextNumber)
	c.putBytes(b.body[numberBytes:])
	b.nextNumber += b.numberStep
}

// numberOf checks the rest of a body, and returns its number.
func (b *bodies) numberOf(body []byte) int {
	if len(body) != len(b.body) || !bytes.Equal(body[numberBytes:], b.body[numberBytes:]) {
		fail("a pulled body is not the one that was sent: %.80q", body)
	}
	return int(binary.BigEndian.Uint64(body))
}

// checkBody checks the body of a message without a number.
func (b *bodies) checkBody(body []byte) { expect("body number", b.numberOf(body), 0) }

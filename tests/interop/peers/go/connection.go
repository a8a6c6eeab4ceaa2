package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net/netip"
	"strconv"
	"syscall"
	"time"
)

const (
	patience = 30 * time.Second
	// Also the limit of one response.
	readBufferBytes = 256 << 10
	// Kafka responds to a waiting consumer with up to 1 MiB.
	consumerBufferBytes = 2 << 20
)

// A connection is a blocking socket. Go's own would add a failed read and a trip through the scheduler to each wait.
type connection struct {
	socket int
	in     *bufio.Reader
	// Written before the next read from the socket, so requests that are ready together share a system call.
	out []byte
}

func dial(address string) *connection { return dialWithBuffer(address, readBufferBytes) }

func dialWithBuffer(address string, bufferBytes int) *connection {
	server, err := netip.ParseAddrPort(address)
	check(err)
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	check(err)
	check(syscall.Connect(socket, &syscall.SockaddrInet4{Addr: server.Addr().As4(), Port: int(server.Port())}))

	timeout := syscall.NsecToTimeval(patience.Nanoseconds())
	check(syscall.SetsockoptTimeval(socket, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &timeout))
	check(syscall.SetsockoptTimeval(socket, syscall.SOL_SOCKET, syscall.SO_SNDTIMEO, &timeout))
	check(syscall.SetsockoptInt(socket, syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1))

	c := &connection{socket: socket}
	c.in = bufio.NewReaderSize(c, bufferBytes)
	return c
}

// retry repeats a system call that a signal has interrupted.
func retry(call func() (int, error)) int {
	for {
		count, err := call()
		if err == syscall.EAGAIN {
			fail("the server did nothing for %v", patience)
		}
		if err != syscall.EINTR {
			check(err)
			return count
		}
	}
}

func (c *connection) Read(into []byte) (int, error) {
	c.flush()
	count := retry(func() (int, error) { return syscall.Read(c.socket, into) })
	if count == 0 {
		return 0, io.ErrUnexpectedEOF
	}
	return count, nil
}

func (c *connection) flush() {
	for rest := c.out; len(rest) > 0; {
		rest = rest[retry(func() (int, error) { return syscall.Write(c.socket, rest) }):]
	}
	c.out = c.out[:0]
}

// readMore reads from the socket once.
func (c *connection) readMore() {
	_, err := c.in.Peek(c.in.Buffered() + 1)
	check(err)
}

// readWithin reads from the socket once, unless nothing comes in this time.
func (c *connection) readWithin(wait time.Duration) bool {
	c.flush()
	var sockets syscall.FdSet
	sockets.Bits[c.socket/64] = 1 << (c.socket % 64)
	timeout := syscall.NsecToTimeval(wait.Nanoseconds())
	if retry(func() (int, error) { return syscall.Select(c.socket+1, &sockets, nil, nil, &timeout) }) == 0 {
		return false
	}
	c.readMore()
	return true
}

// buffered returns the bytes that were read from the socket, and not yet taken.
func (c *connection) buffered() []byte {
	bytes, err := c.in.Peek(c.in.Buffered())
	check(err)
	return bytes
}

func (c *connection) hasFrame() bool {
	bytes := c.buffered()
	return len(bytes) >= 4 && len(bytes) >= 4+int32At(bytes, 0)
}

// take returns the next bytes. Like those of line and frame, they are valid until the next read.
func (c *connection) take(count int) []byte {
	taken, err := c.in.Peek(count)
	check(err)
	_, err = c.in.Discard(count)
	check(err)
	return taken
}

// line returns the next line without its CR and LF.
func (c *connection) line() []byte {
	line, err := c.in.ReadSlice('\n')
	check(err)
	return bytes.TrimSuffix(line, []byte("\r\n"))
}

// frame returns what follows a length of four bytes.
func (c *connection) frame() []byte { return c.take(int32At(c.take(4), 0)) }

func (c *connection) putBytes(value []byte) { c.out = append(c.out, value...) }
func (c *connection) putText(value string)  { c.out = append(c.out, value...) }
func (c *connection) putDecimal(value int)  { c.out = strconv.AppendInt(c.out, int64(value), 10) }
func (c *connection) putInt16(value int)    { c.out = binary.BigEndian.AppendUint16(c.out, uint16(value)) }
func (c *connection) putInt32(value int)    { c.out = binary.BigEndian.AppendUint32(c.out, uint32(value)) }
func (c *connection) putInt64(value int)    { c.out = binary.BigEndian.AppendUint64(c.out, uint64(value)) }

// beginLength leaves four bytes, which endLength sets to the number of bytes after them.
func (c *connection) beginLength() int {
	c.putInt32(0)
	return len(c.out) - 4
}

func (c *connection) endLength(at int) {
	binary.BigEndian.PutUint32(c.out[at:], uint32(len(c.out)-at-4))
}

func int16At(data []byte, at int) int { return int(int16(binary.BigEndian.Uint16(data[at:]))) }
func int32At(data []byte, at int) int { return int(int32(binary.BigEndian.Uint32(data[at:]))) }
func int64At(data []byte, at int) int { return int(binary.BigEndian.Uint64(data[at:])) }

// decimal reads the number that the text begins with.
func decimal(text []byte) int {
	value, digits := 0, 0
	for ; digits < len(text) && '0' <= text[digits] && text[digits] <= '9'; digits++ {
		value = value*10 + int(text[digits]-'0')
	}
	if digits == 0 {
		fail("expected a number: %.200q", text)
	}
	return value
}

// after returns what follows the marker, which has to be there.
func after(text []byte, marker string) []byte {
	_, rest, found := bytes.Cut(text, []byte(marker))
	if !found {
		fail("expected %s in %.400q", marker, text)
	}
	return rest
}

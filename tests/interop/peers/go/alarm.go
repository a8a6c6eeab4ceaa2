package main

import (
	"syscall"
	"time"
	"unsafe"
)

// An alarm waits until a socket is readable or a time has come. It uses a timerfd, since the timeout of epoll and Go's
// timers count in milliseconds.
type alarm struct {
	poller, timer int
	events        []syscall.EpollEvent
}

// The event of the timer. Sockets have numbers from zero.
const timerEvent = -1

func newAlarm() *alarm {
	const clockMonotonic = 1
	poller, err := syscall.EpollCreate1(0)
	check(err)
	timer, _, errno := syscall.RawSyscall(syscall.SYS_TIMERFD_CREATE, clockMonotonic, 0, 0)
	checkErrno(errno)

	a := &alarm{poller: poller, timer: int(timer)}
	a.watch(a.timer, timerEvent)
	return a
}

func (a *alarm) watch(descriptor, number int) {
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(number)}
	check(syscall.EpollCtl(a.poller, syscall.EPOLL_CTL_ADD, descriptor, &event))
	a.events = append(a.events, event)
}

// set replaces the last time, and takes back its event.
func (a *alarm) set(wait time.Duration) {
	// The interval and the first expiry. Zero would stop the timer.
	times := [2]syscall.Timespec{1: syscall.NsecToTimespec(max(wait.Nanoseconds(), 1))}
	_, _, errno := syscall.RawSyscall6(syscall.SYS_TIMERFD_SETTIME, uintptr(a.timer), 0, uintptr(unsafe.Pointer(&times)), 0, 0, 0)
	checkErrno(errno)
}

// wait may return no events. Its system call is hidden from Go's scheduler, whose monitor thread would otherwise wake
// every 20 µs.
func (a *alarm) wait() []syscall.EpollEvent {
	const forever = ^uintptr(0)
	count, _, errno := syscall.RawSyscall6(syscall.SYS_EPOLL_PWAIT,
		uintptr(a.poller), uintptr(unsafe.Pointer(&a.events[0])), uintptr(len(a.events)), forever, 0, 0)
	if errno == syscall.EINTR {
		return nil
	}
	checkErrno(errno)
	return a.events[:count]
}

func checkErrno(errno syscall.Errno) {
	if errno != 0 {
		check(errno)
	}
}

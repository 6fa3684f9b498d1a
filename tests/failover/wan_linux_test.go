package failover

import (
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// queueTime is the length of the queue before a narrow link. Packets beyond it are dropped.
const queueTime = 80 * time.Millisecond

// wan carries the packets between the machines of a site, with a delay and at a limited rate. It routes them between
// TUN devices, since not every kernel has netem. Clients keep using the bridge.
type wan struct {
	mu        sync.Mutex
	delays    [3][3]time.Duration // by sender and receiver
	uplinks   [3]bottleneck
	downlinks [3]bottleneck

	received [3]atomic.Int64 // bytes
}

// bottleneck is one direction of a machine's line.
type bottleneck struct {
	mbit int // 0: unlimited
	free time.Time
}

// pass returns when a packet that arrives at a time has passed, or false if it is dropped.
func (b *bottleneck) pass(at time.Time, bytes int) (time.Time, bool) {
	if b.mbit == 0 {
		return at, true
	}
	wait := max(b.free.Sub(at), 0)
	if wait > queueTime {
		return at, false
	}
	b.free = at.Add(wait + time.Duration(8*bytes)*time.Microsecond/time.Duration(b.mbit))
	return b.free, true
}

type packet struct {
	data []byte
	due  time.Time
}

// newWAN connects the machines, which must not run yet.
func newWAN(s *site) *wan {
	w := &wan{}
	var work sync.WaitGroup
	s.t.Cleanup(work.Wait)
	var devices [3]*os.File
	for i, m := range s.machines {
		devices[i] = m.openTUN()
	}
	for from := range devices {
		var wires [3]chan packet
		for to := range wires {
			wires[to] = make(chan packet, 1<<14)
			work.Go(func() {
				for p := range wires[to] {
					time.Sleep(time.Until(p.due))
					n, _ := devices[to].Write(p.data) // A failure is a lost packet.
					w.received[to].Add(int64(n))
				}
			})
		}
		work.Go(func() {
			w.route(from, devices[from], wires)
			for _, wire := range wires {
				close(wire)
			}
		})
	}
	return w
}

// route passes on what a machine sends, until its device is closed.
func (w *wan) route(from int, device *os.File, wires [3]chan packet) {
	const ipVersion, lastByteOfDestination = 4, 19
	for {
		data := make([]byte, ethernetMTU)
		n, err := device.Read(data)
		if err != nil {
			return
		}
		to := int(data[lastByteOfDestination]) - 1
		if data[0]>>4 != ipVersion || to < 0 || to >= len(wires) {
			continue
		}
		if due, arrives := w.arrival(from, to, n); arrives {
			wires[to] <- packet{data: data[:n], due: due}
		}
	}
}

func (w *wan) arrival(from, to, bytes int) (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, passes := w.uplinks[from].pass(time.Now(), bytes)
	if passes {
		at, passes = w.downlinks[to].pass(at, bytes)
	}
	return at.Add(w.delays[from][to]), passes
}

// setRoundTrip sets the round trip between some machines and all others.
func (w *wan) setRoundTrip(d time.Duration, machines ...int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, i := range machines {
		for k := range w.delays {
			w.delays[i][k] = d / 2
			w.delays[k][i] = d / 2
		}
	}
}

// limitSenders limits what each machine sends.
func (w *wan) limitSenders(mbit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.uplinks {
		w.uplinks[i].mbit = mbit
	}
}

// limitReceiver limits what one machine receives.
func (w *wan) limitReceiver(machine, mbit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.downlinks[machine].mbit = mbit
}

// openTUN returns the device through which the machine reaches its peers from now on.
func (m *machine) openTUN() *os.File {
	t := m.site.t
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	must(t, err)
	name := m.namespace + "wan"
	request, err := unix.NewIfreq(name)
	must(t, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	device := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { must(t, device.Close()) })
	run(t, "ip link set %s netns %s", name, m.namespace)
	m.run("ip link set %s up txqueuelen 10000", name)
	for _, peer := range m.peers() {
		m.run("ip route add %s dev %s src %s congctl cubic", peer.ip, name, m.ip)
	}
	return device
}

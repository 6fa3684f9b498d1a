package failover

import (
	"testing"
	"time"
)

// TestWorkingLinksStayUp impairs a worker under large writes, in ways that must cut no link. With -release, the control
// node is of the last release.
func TestWorkingLinksStayUp(t *testing.T) {
	needBinary(t)
	t.Parallel()
	for name, impair := range map[string]fault{
		"slow link": throttle("2mbit"), "5 % packet loss": dropBothWays(oneIn20), "busy node": starve,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, ethernetMTU)
			if *releaseFlag != "" {
				s.machines[0].binary = *releaseFlag
			}
			s.start()
			s.balance()
			c := s.startClients(largeWrite)
			ended := s.total(streamFailures)
			repair := impair(s.machines[1])
			began := time.Now()
			for time.Since(began) < faultDuration {
				if down := s.total(linksDown); down > 0 {
					t.Errorf("%d links are down after %v", down, time.Since(began))
				}
				s.pause(time.Second)
			}
			c.stop()
			repair()
			if now := s.total(streamFailures); now > ended || s.blamesMTU() {
				t.Errorf("%d streams have ended, and the MTU is blamed: %v", now-ended, s.blamesMTU())
			}
			c.checkCounts()
			t.Log("failed requests:", c.checkFailures(began, anyTime))
		})
	}
}

// TestKernelAvoidsAWrongMTU has links that work after a delay, because Linux falls back to smaller packets.
func TestKernelAvoidsAWrongMTU(t *testing.T) {
	needBinary(t)
	t.Parallel()
	s := newSite(t, jumboMTU)
	for _, m := range s.machines {
		m.run("sysctl net.ipv4.tcp_mtu_probing=1")
	}
	dropBothWays(overJumbo)(s.machines[1])
	s.start()
	s.balance()
	c := s.startClients(largeWrite)
	began := time.Now()
	s.pause(faultDuration)
	c.stop()
	c.checkCounts()
	t.Log("failed requests:", c.checkFailures(began, halfBrokenGrace))
}

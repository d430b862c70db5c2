package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
)

// setup describes ensembles that stay up while the compared systems are measured one after the other. Measures with the
// same setup share them. Only the ensembles of one setup run at a time.
type setup struct {
	options options
	// warmWith has the arguments of the second half of the warm-up, so that the JVM compiles the code that is measured.
	warmWith []string
	// idles is set if the servers stay idle after the warm-up, for half as long as ZooKeeper's warm-up lasts. By then
	// they have finished compiling, collecting garbage and measuring their round trips.
	idles bool
}

// mixedLoad warms up both reads and writes.
var mixedLoad = []string{"--workload", "mixed"}

// syncRoundTrip is the round-trip time between the servers in the setup named distant, in milliseconds.
const syncRoundTrip = 60

var (
	plain     = &setup{warmWith: mixedLoad}
	idling    = &setup{warmWith: mixedLoad, idles: true}
	distant   = &setup{warmWith: mixedLoad, idles: true, options: options{roundTrip: syncRoundTrip * time.Millisecond}}
	encrypted = &setup{warmWith: mixedLoad, options: options{extraSettings: crowdSettings, tls: true}}
	// forLargeValues keeps large values away from the ensembles whose memory is measured.
	forLargeValues = &setup{warmWith: append([]string{"--workload", "set"}, largeValues...)}
	// The setup 'crowded' also keeps crowds of clients away from those ensembles. The setup 'small' is a single
	// server with as little memory as a small container has.
	crowded = &setup{warmWith: mixedLoad, options: options{extraSettings: crowdSettings}}
	small   = &setup{warmWith: mixedLoad, options: options{extraSettings: crowdSettings, size: 1, memoryMiB: 512}}
	// movable and slowDisks are for measures that change the distance and the delay of syncs.
	movable   = &setup{warmWith: mixedLoad, options: options{roundTrip: time.Duration(roundTrips[0]) * time.Millisecond}}
	slowDisks = &setup{warmWith: mixedLoad, options: options{slowSyncs: true}}
	// forPrograms and acrossZones are for the imitations of programs.
	forPrograms = &setup{warmWith: mixedLoad}
	acrossZones = &setup{warmWith: mixedLoad, idles: true, options: options{roundTrip: 5 * time.Millisecond}}
)

// setups lists all setups in the order in which they run. A machine's speed drifts, so TLS follows the plain loads that it is compared with.
var setups = []*setup{
	forPrograms, acrossZones, plain, encrypted, idling, distant, movable, slowDisks, forLargeValues, crowded, small,
}

// prepare starts and warms up an ensemble of each of the peers, and returns the errors by peer.
func (l *lab) prepare(ctx context.Context, s *setup, peers []string) map[string]error {
	failures := map[string]error{}
	for _, peer := range peers {
		failures[peer] = l.prepareOne(ctx, s, peer)
	}
	if s.idles {
		_ = pause(ctx, l.plan.warm/2) // the caller notices a cancellation
	}
	return failures
}

func (l *lab) prepareOne(ctx context.Context, s *setup, peer string) error {
	servers, err := l.ensemble(peer, s.options)
	if err != nil {
		return err
	}
	l.loaded[peer] = servers
	if err := servers.start(ctx); err != nil {
		return err
	}
	l.logf("%s: warming up\n", peer)
	if err := l.warmWith(ctx, servers, s.warmWith); err != nil {
		return err
	}
	// Add the delay only now, because distant servers would get too few requests to warm up.
	if servers.links != nil {
		servers.links.Shape(network.Everywhere(network.Link{Delay: s.options.roundTrip / 2}))
	}
	return nil
}

// certificateFileName is the file with the certificate and the key that the servers and the load generator share.
const certificateFileName = "own.pem"

// makeCertificates creates an authority and the shared certificate in the ensemble's directory.
func (e *ensemble) makeCertificates() error {
	request := certificates.Request{File: certificateFileName, Name: "compare", Hosts: []string{loopback}}
	return certificates.Make(e.dir, 24*time.Hour, []certificates.Request{request})
}

// tlsLines returns the lines of a zoo.cfg that encrypt a port for clients, and all connections between servers. They
// name the version and the cipher, because the peers have different defaults. The plain port stays open for probes.
func (e *ensemble) tlsLines(port int) string {
	var text strings.Builder
	fmt.Fprintf(&text, "secureClientPort=%d\nsecureClientPortAddress=%s\nsslQuorum=true\n", port, loopback)
	text.WriteString("serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n") // ZooKeeper's default has no TLS
	for _, prefix := range []string{"ssl.", "ssl.quorum."} {
		text.WriteString(prefix + "keyStore.location=" + filepath.Join(e.dir, certificateFileName) + "\n")
		text.WriteString(prefix + "trustStore.location=" + filepath.Join(e.dir, certificates.AuthorityFile) + "\n")
		text.WriteString(prefix + "protocol=TLSv1.3\n")
		text.WriteString(prefix + "ciphersuites=TLS_AES_128_GCM_SHA256\n")
	}
	return text.String()
}

// tlsFlags returns the flags with which the load generator connects to an encrypted ensemble.
func (e *ensemble) tlsFlags() []string {
	return []string{"--ca", filepath.Join(e.dir, certificates.AuthorityFile), "--cert", filepath.Join(e.dir, certificateFileName)}
}

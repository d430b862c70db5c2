package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// instance has the last line of each kind that a service has logged.
type instance struct{ sync.Map }

func (i *instance) Write(line []byte) (int, error) {
	kind, text, _ := strings.Cut(string(line), ": ")
	i.Store(kind, text)
	return len(line), nil
}

func (i *instance) hasLogged(kind, prefix string) bool {
	text, _ := i.Load(kind)
	return strings.HasPrefix(fmt.Sprint(text), prefix)
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for began := time.Now(); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("not true after a minute:", what)
		}
	}
}

func TestServiceSurvives(t *testing.T) {
	cluster := embedded.StartCluster(t, 3)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	var a, b instance
	for address, out := range map[string]*instance{"a:1": &a, "b:1": &b} {
		running.Go(func() {
			if err := run(ctx, client.Options{Servers: cluster.Addresses()}, address, log.New(out, "", 0)); !errors.Is(err, context.Canceled) {
				t.Errorf("%s ended: %v", address, err)
			}
		})
	}
	c, err := client.DialService(ctx, client.Options{Servers: cluster.Addresses()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	if _, err := c.Create(ctx, "/settings/mailer", nil, client.CreateOptions{Parents: true}); err != nil {
		t.Fatal(err)
	}
	workers, sessions := 0, map[string]int64{}
	works := func(when string) {
		t.Helper()
		workers++
		eventually(t, "the settings can be changed "+when, func() bool {
			_, err := c.Set(ctx, "/settings/mailer", fmt.Appendf(nil, `{"workers": %d}`, workers), client.AnyVersion)
			return err == nil
		})
		eventually(t, "both are registered, up to date, and one leads "+when, func() bool {
			for address, i := range map[string]*instance{"a:1": &a, "b:1": &b} {
				stat, registered, _ := c.Exists(ctx, "/mailer/peers/"+address)
				if sessions[address] = stat.EphemeralOwner; !registered || !i.hasLogged("peers", "2") || !i.hasLogged("workers", fmt.Sprint(workers, " ")) {
					return false
				}
			}
			queue, _ := recipes.NewElection(c, "/mailer/leader", recipes.LockOptions{}).Contenders(ctx)
			return len(queue) == 2 && a.hasLogged("leading", "true") != b.hasLogged("leading", "true")
		})
	}
	works("at first")

	leader := cluster.Leader()
	cluster.Stop(leader)
	works("after the cluster lost its leader")

	cluster.Expire(sessions["a:1"])
	cluster.Expire(sessions["b:1"])
	works("after the sessions expired")

	eventually(t, "the registration can be deleted", func() bool { return c.Delete(ctx, "/mailer/peers/a:1", client.AnyVersion) == nil })
	works("after a registration was deleted")

	if testing.Short() {
		t.Skip("-short leaves out the last step, an outage of 30 s; 'make test' runs it")
	}
	cluster.Stop(cluster.Leader())
	outage := time.After(30 * time.Second)
	eventually(t, "none leads without a majority", func() bool { return !a.hasLogged("leading", "true") && !b.hasLogged("leading", "true") })
	<-outage
	cluster.Start(leader)
	works("after an outage")
}

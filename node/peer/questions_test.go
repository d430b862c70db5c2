package peer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestQuestions(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s, stuck := cluster(t, 3), make(chan struct{}, answeringMax)
	s[1].opt.Answer = func(ctx context.Context, from zxid.ServerID, question []byte) []byte {
		if string(question) == "hang" {
			stuck <- struct{}{}
			<-ctx.Done()
		}
		return fmt.Appendf(nil, "%s from %d", question, from)
	}
	a, b := s[0], s[1]
	a.start(t)
	b.start(t)
	a.await(2, true)
	b.await(1, true)
	expect := func(to zxid.ServerID, question, want string, wantErr error) {
		t.Helper()
		if got, err := a.Request(ctx, to, []byte(question)); string(got) != want || !errors.Is(err, wantErr) {
			t.Fatalf("got %q, %v; want %q, %v", got, err, want, wantErr)
		}
	}
	expect(3, "hello", "", ErrNotConnected)
	for range answeringMax {
		expect(2, "hello", "hello from 1", nil)
		for !b.questions.tryAddInProgress(answeringMax - len(stuck)) { // its goroutine ends after it has answered
			time.Sleep(time.Millisecond)
		}
		b.questions.tryAddInProgress(len(stuck) - answeringMax)
		waiting, giveUp := context.WithCancel(ctx)
		go func(before int) {
			for len(stuck) == before && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			giveUp()
		}(len(stuck))
		if _, err := a.Request(waiting, 2, []byte("hang")); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	expect(2, "hello", "", ErrBusy)

	b.SendElection(1, &election.Message{Kind: election.Heartbeat, From: 2})
	select {
	case <-a.election:
	case <-ctx.Done():
		t.Fatal("questions that hang keep a heartbeat from arriving")
	}
}

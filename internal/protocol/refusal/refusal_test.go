package refusal

import (
	"errors"
	"io"
	"testing"
)

// Earlier releases read these texts in a hello, and data directories have them.
func TestForms(t *testing.T) {
	for _, test := range []struct {
		err                      error
		text, summary, ownReason string
	}{
		{Errorf("no token: %w", io.EOF), "peer: hello refused: no token: EOF", "refused: no token: EOF", "no token: EOF"},
		{By(2, New(1, NoToken, "no token")), "peer: hello refused by server 2: no token", "refused by server 2: no token",
			"peer: hello refused by server 2: no token"},
		{io.EOF, "EOF", "EOF", "EOF"},
	} {
		if test.err.Error() != test.text || Summary(test.err) != test.summary || OwnReason(test.err) != test.ownReason {
			t.Errorf("%q has the summary %q and the reason %q", test.err, Summary(test.err), OwnReason(test.err))
		}
	}
	if err := Errorf("no token: %w", io.EOF); !errors.Is(err, ErrHello) || !errors.Is(err, io.EOF) {
		t.Error("a refusal does not match ErrHello and its reason")
	}
}

func TestACodeIsForOneServer(t *testing.T) {
	err := By(2, New(1, OlderCopy, "any words"))
	if CodeFor(err, 1) != OlderCopy || CodeFor(err, 2) != "" || CodeFor(io.EOF, 1) != "" {
		t.Error("the code belongs to the wrong server")
	}
}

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

// These are the texts of 0.17.0, which sends no codes, and looks for the same words.
func TestWordsStay(t *testing.T) {
	for text, want := range map[string]Code{
		"the data directory of server 3 was replaced by an older copy: the server has run with a newer one":  OlderCopy,
		"the data directory of server 13 was replaced by an older copy: the server has run with a newer one": "",
		"the vote of server 3 has gone to another data directory, which runs at a:1; stop the former one":    Replaced,
		"this server is not a member of its cluster":                                                         NotAMember,
		"hello refused by server 1: server 3 is not in this server's node table: add it":                     NotInTable,
		"server 3 is not a member and has no token; start it with --join":                                    NoToken,
		"server 3 is not a member: the token is not valid: another server has used it, it has expired, or it belongs to " +
			"another cluster; 'zabkeeper node invite' prints a new one": BadToken,
	} {
		if got := InWords(text, 3); got != want {
			t.Errorf("%q has the code %q, want %q", text, got, want)
		}
	}
}

func TestACodeIsForOneServer(t *testing.T) {
	err := By(2, New(1, OlderCopy, "any words"))
	if CodeFor(err, 1) != OlderCopy || CodeFor(err, 2) != "" || CodeFor(io.EOF, 1) != "" {
		t.Error("the code belongs to the wrong server")
	}
}

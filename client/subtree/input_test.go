package subtree

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// endlessText is a text that does not end.
type endlessText struct{}

func (endlessText) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}

func TestEndlessNodeIsRefused(t *testing.T) {
	longtests.SkipUnderRace(t)
	r := newReader(io.MultiReader(strings.NewReader(`{"path":"/a"} {"path":"/b","text":"`), endlessText{}))
	batch, err := r.batch()
	if len(batch) != 1 || !errors.Is(err, ErrInput) || !errors.Is(err, errTooLong) || !strings.HasPrefix(err.Error(), "line 1 of the input") {
		t.Errorf("got %d nodes, %v", len(batch), err)
	}
}

func TestOtherFormatsAreShownTheRightOne(t *testing.T) {
	for _, text := range []string{`{"foo":"bar"}`, `[{"key":"foo"}]`, `foo=bar`} {
		_, err := newReader(strings.NewReader(text)).batch()
		if !errors.Is(err, ErrInput) || !strings.Contains(err.Error(), `{"path":"/name","text":"value"}`) {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestEveryCutOfAnExportIsNoticed(t *testing.T) {
	const export = FirstLine + "\n" + `{"path":"/","text":"ü"}` + "\n" + `{"path":"/a","acl":["world:anyone:r"],"counter":12}` + "\n" + LastLine
	for length := 1; length <= len(export); length++ {
		_, err := newReader(strings.NewReader(export[:length])).batch()
		if errors.Is(err, ErrInput) != (length < len(export)) {
			t.Errorf("%q: got %v", export[:length], err)
		}
	}
}

func TestMistakesInFieldsAreNamedWithoutTheirValues(t *testing.T) {
	for text, want := range map[string]string{
		`{"path":"/a","text":"x","Text":"secret"}`: `line 3 of the input, /a: it has the field "text" twice; remove one`,
		`{"path":"/a","bytes":"secret"}`:           `line 3 of the input, /a: "bytes" must be ` + fieldForms["bytes"],
		`{"path":"/a","acl":[1]}`:                  `line 3 of the input, /a: "acl" must be ` + fieldForms["acl"],
		`{"path":"/a","TTL_ms":"secret"}`:          `line 3 of the input, /a: "ttl_ms" must be ` + fieldForms["ttl_ms"],
	} {
		_, err := newReader(strings.NewReader(`{"Path":"/","bytes":"c2Vj\ncmV0"} {"path":"/b","bytes":[1,2]}` + "\n\n" + text)).batch()
		if !errors.Is(err, ErrInput) || err.Error() != want {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestAnErrorOfTheReaderKeepsItsText(t *testing.T) {
	failure := errors.New("the disk has failed")
	_, err := newReader(io.MultiReader(strings.NewReader(`{"path":"/a","te`), iotest.ErrReader(failure))).batch()
	if want := "line 1 of the input, /a: " + ErrInput.Error() + ": the disk has failed"; !errors.Is(err, failure) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

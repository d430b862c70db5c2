package config

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSessionsAndThrottlesFromZooCfg(t *testing.T) {
	const text = "dataDir=/data\nclientPort=2181\nstandaloneEnabled=false\nlocalSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\n" +
		"readonlymode.enabled=true\n" +
		"request_throttle_max_requests=50\nthrottled_op_wait_time=20\nlargeRequestThreshold=-1\nlargeRequestMaxBytes=9000\n" +
		"connection_throttle_tokens=10\nconnection_throttle_fill_time=5\nconnection_throttle_fill_count=2\n" +
		"connection_throttle_freeze_time=-1\n" +
		"connection_throttle_drop_increase=0.5\nconnection_throttle_drop_decrease=0.25\n" +
		"connection_throttle_decrease_ratio=0.125\n" +
		"connection_throttle_weight_enabled=true\nconnection_throttle_global_session_weight=4\n" +
		"connection_throttle_local_session_weight=2\n" +
		"connection_throttle_renew_session_weight=3\nrequestThrottleStallTime=10\n"
	c, _, warnings, err := parseZooCfg("zoo.cfg", []byte(text), readerOf(nil))
	require.NoError(t, err)
	if c.LocalSessions != (LocalSessions{true, true}) || !c.ReadOnlyMode {
		t.Errorf("sessions %+v, read-only %v", c.LocalSessions, c.ReadOnlyMode)
	}
	if want := (Throttle{Requests: 50, RefuseWait: 20 * time.Millisecond, LargeBytesMax: 9000}); c.Throttle != want {
		t.Errorf("got %+v, want %+v", c.Throttle, want)
	}
	// With weights, ZooKeeper multiplies tokens and fill_count by that of a global session.
	want := ConnectionThrottle{Tokens: 40, FillTime: 5 * time.Millisecond, FillCount: 8, DropIncrease: 0.5,
		DropDecrease: 0.25, DecreaseRatio: 0.125,
		WeightEnabled: true, GlobalWeight: 4, LocalWeight: 2, RenewWeight: 3}
	if c.ConnectionThrottle != want {
		t.Errorf("got %+v, want %+v", c.ConnectionThrottle, want)
	}
	if len(warnings) != 0 {
		t.Errorf("warnings %v", warnings)
	}
}

func TestMistakesInThrottles(t *testing.T) {
	for text, want := range map[string]string{
		"[connection_throttle]\ndrop_increase = 1.5":  "out of range; write a number from 0 to 1",
		"[connection_throttle]\ndrop_increase = nan":  "out of range",
		"[connection_throttle]\ndrop_increase = \"\"": "not a number",
		"[throttle]\nrefuse_wait = 5":                 "not a duration",
		"[local_sessions]\nupgrde = true":             "did you mean local_sessions.upgrade?",
	} {
		if _, err := parse("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	c, err := parse("f", []byte("[connection_throttle]\ndrop_increase = 1\n"))
	if err != nil || c.ConnectionThrottle.DropIncrease != 1 {
		t.Fatalf("%v", err)
	}
	if _, err := parse("f", []byte("[connection_throttle]\ntokens = 2\nweight_enabled = true")); err == nil ||
		!strings.Contains(err.Error(), "f:2: \"connection_throttle.tokens\": less") {
		t.Errorf("got %v", err)
	}
	if _, _, _, err := parseZooCfg("z", []byte("dataDir=/data\nclientPort=1\nconnection_throttle_drop_increase=lots\n"),
		readerOf(nil)); err == nil || !strings.Contains(err.Error(), "not a number") {
		t.Errorf("got %v", err)
	}
}

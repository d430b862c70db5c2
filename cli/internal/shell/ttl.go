package shell

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/settings/quantity"
	"github.com/zabkeeper/zabkeeper/wire"
)

const ttlHelp = `A znode with --ttl can outlast its time. Servers look for expired znodes once a
minute by default (reap_interval), so it goes up to a minute late, or later if
reap_max limits the removals.`

// ttlValue is the value of --ttl, in milliseconds. A bare number means milliseconds, as in ZooKeeper's shell.
type ttlValue int64

func ttlFlag(f *pflag.FlagSet) {
	f.VarP(new(ttlValue), "ttl", "t", "delete the znode after this `TIME` without children or changes: 5s, 7d, or a number of milliseconds")
}

func (v *ttlValue) Type() string { return "ttl" }

func (v *ttlValue) String() string { return strconv.FormatInt(int64(*v), 10) }

func (v *ttlValue) Set(text string) error {
	milliseconds, err := strconv.ParseInt(text, 0, 64)
	if err != nil {
		d, err := quantity.ParseDuration(text)
		if err != nil {
			return errors.New("give a time such as 5s or 7d, or a whole number of milliseconds")
		}
		if d%time.Millisecond != 0 { // 500us must not become 0, which means never
			return errors.New("give a whole number of milliseconds")
		}
		milliseconds = d.Milliseconds()
	}
	if milliseconds > wire.TTLMsMax {
		return fmt.Errorf("the limit is %d milliseconds", wire.TTLMsMax)
	}
	*v = ttlValue(milliseconds)
	return nil
}

// ttl returns the value of ttlFlag.
func (in *input) ttl() ttlValue {
	v, ok := in.flags.Lookup("ttl").Value.(*ttlValue)
	invariant.Assert(ok, "the flag ttl has another type")
	return *v
}

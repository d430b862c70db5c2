package protection

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func start(t *testing.T, o Options, settings *Settings) *Guard {
	t.Helper()
	o.Settings = func() Settings { return *settings }
	g := NewGuard(o)
	require.NoError(t, g.Open())
	return g
}

// TestEveryPairOfStarts also repeats the second start, which must not forget what the first one has enforced.
func TestEveryPairOfStarts(t *testing.T) {
	for before := range All + 1 {
		for enforced := range All + 1 {
			for waived := range All + 1 {
				if enforced&waived != 0 {
					continue
				}
				o := Options{Dir: t.TempDir()}
				start(t, o, &Settings{Enforced: before})
				omitted := before &^ enforced &^ waived
				for range 2 {
					g := start(t, o, &Settings{Enforced: enforced, Waived: waived})
					require.Equal(t, TOML.Explain(omitted), g.Refusal())
					require.Equal(t, enforced|omitted, g.Due())
				}
				require.Equal(t, TOML.Explain(enforced|omitted), start(t, o, &Settings{}).Refusal())
			}
		}
	}
}

func TestInheritedProtectionsOutlastARestart(t *testing.T) {
	o, settings := Options{Dir: t.TempDir()}, &Settings{Waived: Rules}
	g := start(t, o, settings)
	require.NoError(t, g.Inherit(All|0x80), "a later version may have more")
	require.Equal(t, TOML.Explain(Logins), g.Refusal())
	require.NoError(t, g.Inherit(0))
	require.Equal(t, TOML.Explain(Logins), start(t, o, settings).Refusal())
}

func TestSuccessorOfZooKeeperKeepsItsSettings(t *testing.T) {
	dir := t.TempDir()
	start(t, Options{Dir: dir}, &Settings{Enforced: All}) // before a return to ZooKeeper
	g := start(t, Options{Dir: dir, New: true, Succeeds: true}, &Settings{})
	require.NoError(t, g.Inherit(All))
	require.Empty(t, g.Refusal())
	require.NoFileExists(t, filepath.Join(dir, File))
}

func TestReloadChangesWhatIsDue(t *testing.T) {
	o, settings := Options{Dir: t.TempDir()}, &Settings{}
	running := start(t, o, settings)
	settings.Enforced = Rules
	running.Reload()

	*settings = Settings{}
	restarted := start(t, o, settings)
	require.Equal(t, TOML.Explain(Rules), restarted.Refusal())
	settings.Waived = Rules
	restarted.Reload()
	require.Empty(t, restarted.Refusal())
}

func TestDamagedFileOpensNothing(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, File), make([]byte, 16), 0o600))
	require.Equal(t, All, start(t, Options{Dir: dir}, &Settings{}).Due())
}

func TestUnwritableFileStopsOnlyAnInheritance(t *testing.T) {
	o := Options{Dir: filepath.Join(t.TempDir(), "missing")}
	require.Empty(t, start(t, o, &Settings{Enforced: All}).Refusal())
	g := start(t, o, &Settings{})
	for range 2 {
		require.Error(t, g.Inherit(Logins))
	}
}

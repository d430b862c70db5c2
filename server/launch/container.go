package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
)

// PrepareContainer makes a container ready for its server: it creates the volumes, becomes their
// user, and writes the zoo.cfg that the variables describe.
func PrepareContainer() (Startup, error) {
	c, err := config.ChooseContainer(os.Environ(), containerFileAccess())
	if err != nil {
		return Startup{}, wrapAsMisconfigured(err)
	}
	if !zkscripts.InOwnImage() && !looksLikeContainer() {
		return Startup{}, wrapAsMisconfigured(errors.New("this command is the entry point of the container image; " +
			"to run a server here, use 'zabkeeper serve' or set the image's variables, such as ZOO_DATA_DIR"))
	}
	if err := prepareVolumesAndDropRoot(c); err != nil {
		// The images of Bitnami and Confluent need no Linux capabilities. An operator who comes from those images may
		// therefore have dropped the capabilities that root needs to prepare the volumes.
		if os.Getuid() == 0 && errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w; root lacks its usual rights here, as with cap_drop, so start the container as user %d", err, c.User)
		}
		return Startup{}, err
	}
	s := containerStartup(c)
	s.container = c
	return s, writeContainerConfig(c, s.zoocfg)
}

// prepareVolumesAndDropRoot creates the data and log directories. If this process is root in zabkeeper's own image, it changes
// their owner to the image's user, and switches to that user. Outside that image, the directories may belong to other
// programs, so it changes no owner, and switches to the user only if that user already owns them.
func prepareVolumesAndDropRoot(c *config.Container) error {
	isRoot := os.Getuid() == 0
	ownedByUser := true
	for _, dir := range []string{c.Data, c.Log} {
		if dir == "" {
			continue
		}
		err := os.MkdirAll(dir, 0o755)
		if err == nil && isRoot && zkscripts.InOwnImage() {
			err = changeOwner(dir, c.User)
		}
		if err != nil {
			return fmt.Errorf("volume: %w", err)
		}
		ownedByUser = ownedByUser && belongsTo(dir, c.User)
	}
	if !isRoot || !ownedByUser && !zkscripts.InOwnImage() {
		return nil
	}
	if err := becomeUser(c.User); err != nil {
		return fmt.Errorf("become user %d: %w", c.User, err)
	}
	return nil
}

func changeOwner(dir string, user int) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, user, user)
	})
}

// containerStartup returns a startup that uses the operator's own zoo.cfg if that exists. Otherwise the startup uses a
// zoo.cfg that is written from the environment, but still reads a java.env in the directory where the operator's file
// would be.
func containerStartup(c *config.Container) Startup {
	if ospath.Exists(c.Own) {
		return Startup{zoocfg: c.Own}
	}
	s := Startup{zoocfg: filepath.Join(c.Data, c.File)}
	if c.Own != "" && os.Getenv("ZOOCFGDIR") == "" {
		s.launch.Variables = map[string]string{"ZOOCFGDIR": filepath.Dir(c.Own)}
	}
	return s
}

// writeContainerConfig writes the file myid if it is missing. It also writes the zoo.cfg and any JAAS file, unless the
// operator's own zoo.cfg is used.
func writeContainerConfig(c *config.Container, zoocfg string) error {
	myidFile := filepath.Join(c.Data, "myid")
	info, err := os.Stat(myidFile)
	// An empty file counts as missing, because a power cut may have left it so.
	missing := errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0
	if missing && c.Number != "" {
		if err := atomicfile.WriteFile(myidFile, []byte(c.Number+"\n"), 0o644); err != nil {
			return err
		}
	}
	if zoocfg == c.Own {
		return nil
	}
	// Every start writes these files again, so they need not be durable.
	if c.JAAS != "" {
		if err := os.WriteFile(c.JAASFile, []byte(c.JAAS), 0o600); err != nil {
			return err
		}
	}
	return os.WriteFile(zoocfg, []byte(c.Text), 0o600)
}

// ContainerHealthTarget returns where the image's health check asks the server.
// If the container has dropped its capabilities (cap_drop), root cannot
// read the server's files. The process then switches to the user who owns them.
func ContainerHealthTarget() (HealthTarget, error) {
	c, err := config.RunningContainer(os.Environ(), containerFileAccess())
	if err != nil {
		return HealthTarget{}, wrapAsMisconfigured(err)
	}
	s := containerStartup(c)
	_, err = textfile.Read(s.zoocfg)
	if errors.Is(err, fs.ErrPermission) && os.Getuid() == 0 && belongsTo(s.zoocfg, c.User) {
		if err := becomeUser(c.User); err != nil {
			return HealthTarget{}, fmt.Errorf("become user %d, who owns %s: %w", c.User, s.zoocfg, err)
		}
	}
	t, err := s.healthTarget()
	if err != nil { // as after a bad renewal; an unhealthy container may be restarted, and this server could then not start
		return s.targetWithoutFiles(err)
	}
	return t, nil
}

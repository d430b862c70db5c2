package kerberos

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/types"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// readKeytab reads a file. It never passes on an error of the library, because those quote the file with its keys.
func readKeytab(file string) (keys *keytab.Keytab, err error) {
	b, err := textfile.ReadBytes(file, textfile.BytesMax)
	if err != nil {
		return nil, err
	}
	damaged := fmt.Errorf("%s is damaged, or is no keytab; check it with 'klist -k', and copy it again", file)
	defer func() {
		if recover() != nil { // the library trusts some lengths in the file
			keys = nil
			err = damaged
		}
	}()
	keys = keytab.New()
	if keys.Unmarshal(b) != nil {
		return nil, damaged
	}
	return keys, nil
}

// keepOwnKeys removes the keys of other principals. It returns an error if none remains.
func (m *Mechanism) keepOwnKeys(keys *keytab.Keytab) error {
	own := keys.Entries[:0]
	otherSpelling := ""
	for _, e := range keys.Entries {
		if e.Principal.Realm == m.realm && slices.Equal(e.Principal.Components, m.name.NameString) {
			own = append(own, e)
		} else if strings.EqualFold(e.Principal.String(), m.name.PrincipalNameString()+"@"+m.realm) {
			otherSpelling = e.Principal.String()
		}
	}
	keys.Entries = own
	if len(own) == 0 && otherSpelling != "" {
		return fmt.Errorf("%w: %s has no key of %s, but one of %s; spell the principal like that", ErrKeytab, m.opt.Keytab,
			m.opt.Principal, otherSpelling)
	}
	if len(own) == 0 {
		return fmt.Errorf("%w: %s has no key of %s; add it with kadmin's ktadd", ErrKeytab, m.opt.Keytab, m.opt.Principal)
	}
	return nil
}

// Reload reads the keytab again, and reports whether the keys have changed. After an error, the old ones stay in use. It may run
// concurrently with logins.
func (m *Mechanism) Reload() (changed bool, err error) {
	keys, err := readKeytab(m.opt.Keytab)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrKeytab, err)
	}
	if err := m.keepOwnKeys(keys); err != nil {
		return false, err
	}
	return !reflect.DeepEqual(m.keys.Swap(keys).Entries, keys.Entries), nil
}

// onlyRealm returns the realm in which a name has keys, or "" if there is none or more than one.
func onlyRealm(keys *keytab.Keytab, name string) (realm string) {
	for _, e := range keys.Entries {
		if strings.Join(e.Principal.Components, "/") != name {
			continue
		}
		if realm != "" && realm != e.Principal.Realm {
			return ""
		}
		realm = e.Principal.Realm
	}
	return realm
}

// keysFor returns the keys with which to decrypt a ticket. If no key has the ticket's key version, it returns the
// newest key of the ticket's encryption type, as Java does: keytabs for Active Directory often have the right key under
// another version. That is safe, because a wrong key fails to decrypt the ticket.
func (m *Mechanism) keysFor(ticket *types.EncryptedData) *keytab.Keytab {
	keys := m.keys.Load()
	newest := -1
	for i, e := range keys.Entries {
		if e.Key.KeyType != ticket.EType {
			continue
		}
		if e.KVNO == uint32(ticket.KVNO) {
			return keys
		}
		if newest < 0 || e.KVNO > keys.Entries[newest].KVNO {
			newest = i
		}
	}
	if newest < 0 {
		return keys
	}
	renumbered := keytab.New()
	renumbered.Entries = append(renumbered.Entries, keys.Entries[newest])
	renumbered.Entries[0].KVNO = uint32(ticket.KVNO)
	return renumbered
}

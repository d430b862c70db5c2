// Package auth decides whether clients are admitted (see Gate), and authenticates them: it turns their credentials into
// identities. This happens once, on the server that the client is connected to. From then on, transactions contain the
// identities, so their results do not depend on any server's authentication settings.
//
//	scheme    how                                    identity
//	world     implicit                               anyone; ACLs match it without a login
//	ip        implicit                               the client's address
//	digest    auth request, user:password            user:hash, never refused
//	sasl      sasl requests                          the user's name
//	x509      implicit with a client certificate     the subject of the certificate
//	ensemble  auth request, name of the ensemble     none; a wrong name ends the connection
//
// Some identities add a second one, tree.Super, which every ACL allows.
package auth

package inforce

import (
	"slices"
	"strings"
)

// ownNames are the keys, without their tables, whose values belong to one server: its number, its places, and its proofs of identity.
var ownNames = []string{
	"id", "join", "join_token", "data", "dataLogDir", "file",
	"address", "client_address", "server_address", "leader_address", "http_address",
	"certificate", "key", "password", "password_file", "dial_certificate", "dial_key", "dial_password", "dial_password_file",
	"principal", "keytab",
}

// ExcuseOwnKeys clears Differs for the keys that belong to one server. Their rows keep all values.
func ExcuseOwnKeys(rows []Row) {
	for i, row := range rows {
		if slices.Contains(ownNames, row.Key[strings.LastIndexByte(row.Key, '.')+1:]) {
			rows[i].Differs = false
		}
	}
}

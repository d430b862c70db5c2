// Package security groups authentication and authorization: certificates, SASL with passwords or Kerberos, and the access rules.
//
// These packages hold the mechanisms and the policy. Package node/clients/internal/identity applies them to a connection.
package security

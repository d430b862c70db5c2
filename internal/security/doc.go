// Package security groups authentication and authorization: certificates, SASL with passwords or Kerberos, the access rules,
// and the default ACL of zabkeeper's commands.
//
// These packages hold the mechanisms and the policy. Package node/clients/internal/identity applies them to a connection.
package security

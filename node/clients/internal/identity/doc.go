// Package identity knows who a client is and what it may do: its logins, the logins and addresses that the server
// requires, and the access rules.
//
// Contract.
//
//   - Identities are only ever added to a Client. New access rules apply to its next request.
//   - Each refusal is counted and logged here, so a caller only has to enforce the decision.
//   - The caller guards a Client with a lock, except for Remote, Address and LogRefusal. An Authorizer needs none.
package identity

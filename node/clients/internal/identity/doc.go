// Package identity knows who a client is and what it may do: its logins, the gate of the server, and the access rules.
//
// Contract.
//
//   - Identities are only ever added to a Client. New access rules apply to its next request.
//   - Each refusal is counted and logged here, so a caller only obeys the answer.
//   - The caller guards a Client with a lock, except for Remote, Address and Refuse. A Gate needs none.
package identity

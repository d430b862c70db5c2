// Package source gets a cluster's data for a command, such as 'backup create' or 'lead'. It reads them through the client
// port with package pull. Where the servers lack or refuse that, it starts a temporary follower; see fallback.go.
package source

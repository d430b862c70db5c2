// Package top has the requests and answers of 'zabkeeper top', 'trace' and 'config show', and carries operators' other
// commands with a login. Send sends one to any server.
package top

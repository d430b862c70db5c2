// Package diagnostics groups what explains a cluster to people: the findings of 'zabkeeper status', the checks before a migration,
// traces of messages, and the wording and the suggested commands of error messages.
//
// Metrics and the four-letter words belong in node/monitor.
package diagnostics

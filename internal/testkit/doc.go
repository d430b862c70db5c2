// Package testkit groups helpers for unit tests: counts of allocations, fixed seeds for property-based tests, and signals.
//
// Only tests import these packages. Helpers for tests with real processes belong in systemtest/internal.
package testkit

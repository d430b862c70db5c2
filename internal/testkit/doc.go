// Package testkit groups helpers for unit tests: counts of allocations, and fixed seeds for property-based tests.
//
// Only tests import these packages. Helpers for tests with real processes belong in systemtest/internal.
package testkit

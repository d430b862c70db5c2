// Package runtimes has only tests. They run the manual's commands on a real container engine and a real Kubernetes.
//
// 'make containers' and 'make kubernetes' start those with lab.sh, in namespaces without a route out. The tests never look for an engine
// or a cluster: they skip themselves unless a flag names one.
package runtimes

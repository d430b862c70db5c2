// Package runtimes has only tests. They run the manual's commands on a real container engine and a real Kubernetes.
//
// 'make containers' and 'make kubernetes' start the engine and Kubernetes with lab.sh, in namespaces without a route to
// the outside. The tests never look for an engine or a cluster: they skip themselves unless a flag names one.
package runtimes

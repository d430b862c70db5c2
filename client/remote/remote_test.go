package remote

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopyHasNoAddressOfItsOriginal(t *testing.T) {
	self := Self{Address: "copy1:2181",
		Number: 1,
		Members: []string{
			"server.1=live1:2888:3888:participant;2181",
			"server.2=live2:2888:3888:participant;live2:2182",
			"server.3=live3:2888:3888:observer;2181",
			"server.4=live4:2888:3888:participant;2181",
		},
		Elsewhere: []string{
			"server.1=0.0.0.0:2888:3888:participant;2181",
			"server.2=live2:2889:3889:participant",
			"server.3=copy3:2888:3888:participant;2190",
		}}
	members := self.Ensemble()
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, m.ClientAddress())
	}
	require.Equal(t, []string{"copy1:2181", "", "copy3:2190"}, addresses)
	require.True(t, members[2].Observer)
}

func TestCopyIsAnotherCluster(t *testing.T) {
	var original, startedCopy, finishedCopy Self
	original.Cluster = "c"
	original.Members = []string{"server.1=live:2888:3888;2181"}
	startedCopy = original
	startedCopy.Elsewhere = []string{"server.1=copy:2888:3888;2181"}
	finishedCopy = original
	finishedCopy.Members = startedCopy.Elsewhere

	require.False(t, startedCopy.SameCluster(&original))
	require.False(t, finishedCopy.SameCluster(&original))
	require.True(t, startedCopy.SameCluster(&finishedCopy))
	require.True(t, original.SameCluster(new(Self)), "it cannot tell")
}

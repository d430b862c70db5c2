package election

import "testing"

// A server that is about to stop campaigns only if the other eligible servers are not a quorum.
func TestRetiredServerDoesNotCampaign(t *testing.T) {
	for eligibleOthers := range 3 {
		server := newVoter(3)
		local := server.local
		local.Eligible = false
		server.SetLocal(local)
		server.Retire()
		server.Ready()
		for i := range server.others {
			server.others[i].Eligible = i < eligibleOthers
			server.Step(&server.others[i])
		}
		local.Eligible = true
		server.SetLocal(local)
		if server.run(2000); server.campaigned() != (eligibleOthers < 2) {
			t.Errorf("%d others can lead: it stood for election: %v", eligibleOthers, server.campaigned())
		}
	}
}

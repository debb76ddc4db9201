//go:build !linux

package driftlock

// Only Linux has an agent. On other systems a dead holder's locks end by their leases.
type agentLink struct{}

func (*agentLink) follow(*core) {}
func (*agentLink) withdraw()    {}
func sendToAgent([]byte)        {}

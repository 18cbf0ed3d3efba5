package client

import (
	"net/url"
	"strconv"
)

// Step is a stage in which the agent applies a version of the metadata to its files.
type Step string

const (
	Render  Step = "render"
	Check   Step = "check"
	Install Step = "install"
	Reload  Step = "reload"
)

// Claim tells a node what the client has done with a response for the same path. The zero value claims nothing.
type Claim struct {
	Version uint64
	// Failed is the step that has failed. It is empty if the client has applied the response.
	Failed Step
}

func (c Claim) query() url.Values {
	version := strconv.FormatUint(c.Version, 10)
	switch {
	case c.Version == 0:
		return url.Values{}
	case c.Failed == "":
		return url.Values{"applied": {version}}
	}
	return url.Values{"failed": {version}, "step": {string(c.Failed)}}
}

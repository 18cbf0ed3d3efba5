package provider

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"metad/integrations/client"
)

// This file turns errors and warnings into the diagnostics that OpenTofu prints.

func addError(diagnostics *diag.Diagnostics, summary string, err error) {
	detail := err.Error()
	_, isUntrusted := errors.AsType[x509.UnknownAuthorityError](err)
	switch {
	case errors.Is(err, client.ErrUnknownOutcome):
		detail += "\n\nRun a new plan to see whether the write was applied. If it created a resource, that resource is missing from the state, so import it."
	case client.HasStatus(err, http.StatusUnauthorized):
		detail = "The token or certificate is missing, wrong, expired or revoked. Set token_file or token, or cert and key."
	case isUntrusted:
		detail += "\n\nSet ca to the ca.crt of the cluster."
	}
	diagnostics.AddError(printable(summary), printable(detail))
}

// addWarnings puts each text into the summary, not the detail, because OpenTofu collapses warnings with equal summaries.
func addWarnings(diagnostics *diag.Diagnostics, warnings []string) {
	for _, warning := range warnings {
		diagnostics.AddWarning(printable(warning), "")
	}
}

// causeOf returns a node's error message without its advice.
func causeOf(err error) string {
	if refusal, ok := errors.AsType[*client.Refusal](err); ok && refusal.Details.Cause != "" {
		return refusal.Details.Cause
	}
	return err.Error()
}

// printable escapes control characters, so that text from the cluster can't send commands to the terminal.
func printable(text string) string {
	var result strings.Builder
	for _, character := range text {
		if character == '\n' || unicode.IsGraphic(character) {
			result.WriteRune(character)
		} else {
			fmt.Fprintf(&result, `\u{%x}`, character)
		}
	}
	return result.String()
}

package agent

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/aymanbagabas/go-udiff"
)

// unifiedDiff returns what -dry-run prints for a file: a line about the owner and the mode if they change, and a unified diff.
func unifiedDiff(dest string, old *file, wanted file) string {
	var summary string
	oldName, oldContent := "/dev/null", ""
	if old == nil {
		summary = fmt.Sprintf("%s: new file with %s\n", dest, wanted.attributes)
	} else {
		oldName, oldContent = dest, string(old.content)
		if old.attributes != wanted.attributes {
			summary = fmt.Sprintf("%s: from %s to %s\n", dest, old.attributes, wanted.attributes)
		}
	}
	return printable(summary + udiff.Unified(oldName, dest, oldContent, string(wanted.content)))
}

// printable escapes control characters, so that metadata can't steer a terminal.
func printable(text string) string {
	var result strings.Builder
	for _, character := range text {
		if character == '\n' || character == '\t' || unicode.IsGraphic(character) {
			result.WriteRune(character)
		} else {
			result.WriteString(strings.Trim(strconv.QuoteRune(character), "'"))
		}
	}
	return result.String()
}

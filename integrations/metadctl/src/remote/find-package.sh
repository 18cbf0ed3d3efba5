#!/bin/sh
# Prints the release of the machine's package, or `missing`. The user metad is made last, so it is missing after an
# interrupted installation.
if ! command -v metadctl > /dev/null || ! id metad > /dev/null 2>&1; then echo missing
else metadctl --version | cut -d ' ' -f 2; fi

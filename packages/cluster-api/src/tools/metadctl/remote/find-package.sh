#!/bin/sh
# Says whether the machine has the package. The user metad is made last, so it is missing after an interrupted installation.
if ! command -v metadctl > /dev/null || ! id metad > /dev/null 2>&1; then echo missing
elif metadctl setup --help 2>&1 | grep -q "metadctl setup"; then echo ready
else echo old; fi

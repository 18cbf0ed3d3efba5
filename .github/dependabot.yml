version: 2
updates:
  # This covers the catalog in pnpm-workspace.yaml. Update the versions in its packageExtensions by hand.
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    groups:
      npm: { update-types: [minor, patch] }
    ignore:
      # The types follow the oldest Node.js that package.json allows.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: gomod
    directories: [/integrations, /integrations/tools, /test/faults/porcupine]
    schedule: { interval: weekly }
    groups:
      go: { update-types: [minor, patch] }

  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }
    groups:
      actions: { patterns: ["*"] }

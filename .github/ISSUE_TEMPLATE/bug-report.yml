name: Bug report
description: Report incorrect behavior, a crash, or high CPU or memory use.
body:
  - type: markdown
    attributes:
      value: Do not report security vulnerabilities here. Follow `SECURITY.md` instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: Describe what you did, what you expected, and what happened instead. Include the steps to reproduce the problem, if you know them.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version and installation
      description: The output of `metad --version`, your operating system, and how you installed metad.
    validations:
      required: true
  - type: textarea
    id: bundle
    attributes:
      label: Support bundle
      description: >-
        Run `metadctl debug` while the problem is occurring, and drag the `.tar.gz` file into this field.
        The bundle contains no tokens, keys or stored values, but it does contain addresses and network names.
        See `docs/operations/support-bundles.md` for details. Attachments are public, so never attach
        a backup or a data directory, and check any log lines that you paste for secrets.

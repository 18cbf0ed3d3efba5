apiVersion: v2
name: metad
description: A highly available metadata service for virtual machines
version: 0.2.0
# The voters are numbered from 1, by `ordinals.start`.
kubeVersion: ">=1.31.0-0"

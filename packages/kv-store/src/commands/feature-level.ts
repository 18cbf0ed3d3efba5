/*
 * Nodes of two releases share one log during an upgrade. The feature level in the state says what all members
 * understand. It is the same on every node at the same entry, and never decreases. Each constant below names the first
 * level with a feature, so several have the same number. The levels below `MIN_FEATURE_LEVEL` concern stored data only.
 *
 * Old logs are replayed, and must always produce the same rows. So an old command gets a new effect only from a new
 * level on, or in a new format. state-machine.first-level.test.ts checks this for level 1.
 */

/** The level of an empty state, and of release 0.1.0. All releases give its commands the same meaning. */
export const FIRST_FEATURE_LEVEL = 1;

/**
 * Adds undo, settings such as credentials, and `WriteCommand.undoBytes`. The first entries of every new cluster raise
 * it to this level: see `FIRST_COMMANDS`.
 */
export const UNDO_LEVEL = 2;

/**
 * A restore keeps the session modes (which clients need a session token) of a backup from this level on. By default it
 * drops those of an older backup, as the release that wrote it promised.
 */
export const KEPT_SESSIONS_LEVEL = 3;

/** Adds hosts, networks, ranges, layers, reports, identities, erasing, and preconditions on rules. */
export const HOSTS_LEVEL = 3;

/**
 * A host remembers the grants of its released addresses, and a new address sees no more than the released addresses
 * did. An undo returns an address that its version took over. It also checks what a host without an address would see
 * at its next address.
 */
export const NEXT_GRANTS_LEVEL = 4;

/** An erase also removes the hidden values (such as `/a` while `/a/b` exists) at and below its path. */
export const ERASES_HIDDEN_LEVEL = 4;

/** The time of the state may go back, and the signing keys can get new dates. */
export const CORRECTED_TIME_LEVEL = 4;

/** The state records the last backup. */
export const BACKUPS_LEVEL = 5;

/** A network may have the setting `holdUnregistered`: a guest without a host gets 503 at its boot, and so waits. */
export const HOLD_LEVEL = 6;

/** The state records the last backup in each place. */
export const BACKUP_PLACES_LEVEL = 6;

/** Nodes compare their rows (the command `compareRows`), and a closed state has a checksum of its position. */
export const COMPARISON_LEVEL = 6;

/**
 * A client may be a MAC address. The old commands that replace all addresses of a host, or all mappings of a network,
 * leave such clients alone. This does not affect the replay of old logs, which contain no MAC addresses.
 */
export const MACS_LEVEL = 6;

/** The rows of log.db have checksums, which an earlier release would not keep up to date. */
export const LOG_CHECKSUMS_LEVEL = 7;

/** A repair is followed by a new version (the command `renewVersion`). */
export const RENEWAL_LEVEL = 7;

/** Some settings change without a version: see `UNVERSIONED_SETTING`. */
export const UNVERSIONED_SETTINGS_LEVEL = 7;

/** `setNetwork` keeps every setting that its value omits. */
export const NETWORK_MERGE_LEVEL = 7;

/** A host may have named texts: see `HostRecord.texts`. */
export const HOST_TEXTS_LEVEL = 7;

/** Hosts may share boot files and data: see profile.ts. */
export const PROFILES_LEVEL = 7;

/** A host can be created automatically for a VM that requests boot files: see `EnrollHost`. */
export const ENROLLMENT_LEVEL = 7;

/** An enrolled host may follow its VM (`ReattachHost`, `EnrollHost.proof`). A network may have `tenant` and `enrollFqdn`. */
export const REATTACH_LEVEL = 8;

/** A profile or a host may add its boot files to the earlier ones: see `winningFiles`. */
export const MERGE_LEVEL = 8;

/** The cluster may assign networks and nodes to gateways. For that, a precondition may compare a setting. */
export const ASSIGNMENTS_LEVEL = 8;

/** The precondition `equals` fails for a hidden value, such as that of `/a` while `/a/b` exists. */
export const VISIBLE_EQUALS_LEVEL = 9;

/** `enrollHost` has no effect on a VM whose MAC address is registered for another tenant: see tenant-boundary.ts. */
export const TENANT_BOUNDARY_LEVEL = 9;

/** A write is refused if it passes a host, a profile or their data to another tenant: see tenant-data.ts. */
export const TENANT_DATA_LEVEL = 10;

/** An enrolled host starts without access rules, like any other host. */
export const ENROLLS_WITHOUT_RULES_LEVEL = 10;

/** The level that a store without a cluster reaches at its first write. Its log is replayed too, so this is fixed. */
export const STANDALONE_LEVEL = 10;

/** A version may skip a range of numbers (the command `skipVersions`). */
export const SKIPPED_VERSIONS_LEVEL = 10;

/** A write may be strict, and a deletion may be limited to lists: see strict-writes.ts. */
export const STRICT_WRITES_LEVEL = 10;

/** Deletions are recorded, so that a condition on a branch does not depend on the history: see deletions.ts. */
export const EXACT_CONDITIONS_LEVEL = 10;

/** The result of a write says if it has changed nothing. */
export const UNCHANGED_RESULT_LEVEL = 10;

/** The rows of the state have checksums, in columns that an earlier release can't handle: see row-checksums.ts. */
export const ROW_CHECKSUMS_LEVEL = 10;

/** Adds the commands on leases, and the lease of a write: see lease.ts. */
export const LEASES_LEVEL = 10;

/** A read index may come with the index of the last release of an address: see `Releases` in cluster-api. */
export const RELEASE_NOTES_LEVEL = 11;

/** Machines see no data of other tenants, unless an exposure allows it: see vm/commands/tenants.ts and vm/tenants. */
export const TENANT_RULE_LEVEL = 11;

/** A strict write never hides a key of a mapping either. */
export const STRICT_MAPPINGS_LEVEL = 11;

/** The branch of a version that is too large for the history is recorded: see large-versions.ts. */
export const LARGE_VERSIONS_LEVEL = 11;

/** Adds `UndoCommand.reviewedAt`, and records which version an undo has reverted. */
export const REVIEWED_UNDO_LEVEL = 11;

/** The state has indexes with which an earlier release could not rename a table: see second-indexes.ts. */
export const SECOND_INDEXES_LEVEL = 11;

/** A write may depend on its sender's credential: see write-credential.ts. */
export const CREDENTIAL_CONDITION_LEVEL = 11;

/**
 * Leases have queues, and a version that changes only leases has no row in the history. The lease of a write is part of
 * its idempotency digest, and the values that it removes don't count against the lease's limit.
 */
export const LEASE_QUEUE_LEVEL = 11;

/** Nodes pass the requests of the members of groups to the leader, in a frame that an earlier release does not know. */
export const GROUPS_LEVEL = 11;

/**
 * Every supported peer knows this level. A leader raises the cluster to it regardless of the other members, and accepts
 * no write before that.
 */
export const MIN_FEATURE_LEVEL = 10;

/**
 * The highest level that this release supports. Raise it for a new feature, unless no release has this level yet. A new
 * command also needs a code and a layout: see command-table.ts. Tests replace this value.
 */
export const MAX_FEATURE_LEVEL = 11;

/** The highest level that a command can encode. */
export const LAST_FEATURE_LEVEL = 127;

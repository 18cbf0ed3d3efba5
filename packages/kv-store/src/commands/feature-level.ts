/** The level of an empty state, and of release 0.1.0. All releases give its commands the same meaning. */
export const FIRST_FEATURE_LEVEL = 1;

/**
 * Adds undo, settings such as credentials, and `WriteCommand.undoBytes`. The first entries of every new cluster raise it to this
 * level, as only releases that know it can found a cluster together.
 */
export const UNDO_LEVEL = 2;

/**
 * Each credential has its own idempotency keys. All nodes must derive the
 * same key for a request, or a retry through another node would be applied twice.
 */
export const OWN_KEYS_LEVEL = 3;

/** A backup from this level on is restored with its session modes. Older ones are restored as their release promised. */
export const KEPT_SESSIONS_LEVEL = 3;

/** Adds hosts, networks, ranges, layers, and preconditions on rules. */
export const HOSTS_LEVEL = 3;

/**
 * A host remembers what its released addresses could see, and a new address gets no more. An undo gives back an address that
 * its version took over, and also minds hosts without an address.
 */
export const LEASES_LEVEL = 4;

/** An erase also removes the hidden values at and below its path. */
export const ERASES_HIDDEN_LEVEL = 4;

/** The time of the state may go back, and the signing keys can get new dates. */
export const CORRECTED_TIME_LEVEL = 4;

/** A host's `meta-data` may have forms of YAML that only cloud-init's parser allows. */
export const LOOSE_YAML_LEVEL = 4;

/** A command may have a tag. */
export const TAGS_LEVEL = 4;

/** A membership may have invited learners. */
export const INVITATIONS_LEVEL = 4;

/** A node that knows this level answers surveys of its request log. */
export const SURVEYS_LEVEL = 4;

/** The state records the last backup. */
export const BACKUPS_LEVEL = 5;

/** The highest level that this release knows. See DESIGN.md on how to raise it. Tests replace this module. */
export const MAX_FEATURE_LEVEL = 5;

/** The highest level that a command can encode. */
export const LAST_FEATURE_LEVEL = 127;

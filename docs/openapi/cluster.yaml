# Generated from GET /openapi.json by test/manual/routes.test.ts. `vitest -u` updates it.
openapi: 3.1.0
info:
  title: "metad: cluster port"
  version: "1"
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
  schemas:
    NodeStatus:
      type: object
      properties:
        id:
          type: integer
          minimum: 0
          format: int64
        state:
          type: string
          enum:
            - Leader
            - Follower
            - Learner
            - Candidate
            - Shutdown
          description: "The Raft role of the node. Shutdown means that the node is quarantined: it stays out of the cluster because its disk was rolled back or it cannot repair its data"
        current_term:
          type: integer
          minimum: 0
          format: int64
        current_leader:
          type:
            - integer
            - "null"
          minimum: 0
          format: int64
        last_log_index:
          type: integer
          minimum: 0
          format: int64
        last_log_term:
          type: integer
          minimum: 0
          description: The term of the last entry in the log
          format: int64
        last_applied:
          type:
            - object
            - "null"
          properties:
            leader_id:
              type: object
              properties:
                term:
                  type: integer
                  minimum: 0
                  format: int64
                node_id:
                  type: integer
                  minimum: 0
                  format: int64
              required:
                - term
                - node_id
            index:
              type: integer
              minimum: 0
              format: int64
          required:
            - leader_id
            - index
        membership_config:
          type: object
          properties:
            log_id:
              type:
                - object
                - "null"
              properties:
                leader_id:
                  type: object
                  properties:
                    term:
                      type: integer
                      minimum: 0
                      format: int64
                    node_id:
                      type: integer
                      minimum: 0
                      format: int64
                  required:
                    - term
                    - node_id
                index:
                  type: integer
                  minimum: 0
                  format: int64
              required:
                - leader_id
                - index
            membership:
              type: object
              properties:
                configs:
                  type: array
                  items:
                    type: array
                    items:
                      type: integer
                      minimum: 0
                      format: int64
                  description: The ids of the voters. There are two lists during a membership change (joint consensus)
                nodes:
                  type: object
                  additionalProperties:
                    type: object
                    properties:
                      addr:
                        type: string
                    required:
                      - addr
              required:
                - configs
                - nodes
          required:
            - log_id
            - membership
        heartbeat:
          type:
            - object
            - "null"
          additionalProperties:
            type:
              - integer
              - "null"
            format: int64
          description: When each member last responded, in nanoseconds since 1970. Only the leader reports this field
        replication:
          type:
            - object
            - "null"
          additionalProperties:
            type:
              - object
              - "null"
            properties:
              leader_id:
                type: object
                properties:
                  term:
                    type: integer
                    minimum: 0
                    format: int64
                  node_id:
                    type: integer
                    minimum: 0
                    format: int64
                required:
                  - term
                  - node_id
              index:
                type: integer
                minimum: 0
                format: int64
            required:
              - leader_id
              - index
          description: The last log entry replicated to each member. Only the leader reports this field
        cluster:
          type:
            - string
            - "null"
          description: "The id of the cluster. Null: the node has none yet"
        run:
          type: string
          description: A random id of the node's process
        waits_for:
          type:
            - string
            - "null"
          description: Why the node has no cluster yet, or takes no part in it because it may be a copy
        removed:
          type: boolean
          description: Whether the node was removed from the cluster
        left_behind:
          type: boolean
          description: Whether most of the voters in this node's membership now belong to another cluster, for example after a restore
        links:
          type: object
          additionalProperties:
            type: boolean
          description: For each of the other members, whether this node is connected to it
        fault_tolerance:
          type: integer
          minimum: 0
          description: How many more voters can fail without a loss of quorum
          format: int64
        release:
          type: string
          description: The version of the program
        feature_level:
          type: integer
          minimum: 0
          description: The feature level of the cluster
          format: int64
        max_feature_level:
          type: integer
          minimum: 0
          description: The highest feature level that the node allows
          format: int64
        version:
          type: integer
          minimum: 0
          description: The version of the node's data
          format: int64
        erased_version:
          type: integer
          minimum: 0
          description: The data version of the last permanent erase that the node has applied
          format: int64
        cleared_version:
          type: integer
          minimum: 0
          description: The data version of the last permanent erase whose data has also been purged from the node's files
          format: int64
        unconfirmed_restore:
          type: object
          properties:
            version:
              type: integer
              minimum: 0
              format: int64
            last_write:
              type:
                - string
                - "null"
            salvaged:
              type: boolean
          required:
            - version
            - last_write
          description: The version of the restored backup, and the time of its last write. Present while the cluster serves no guest or gateway, because the restore is not confirmed. With `salvaged`, they describe a salvaged state that has lost rows
        old_data:
          type: array
          items:
            type: string
          description: Up to 10 folders in the data directory in which a replacement or a restore has left data. An erase does not change them. Omitted if there are none
        rewrite:
          type:
            - string
            - "null"
          description: The progress of the current rewrite of the node's database files, or why the last rewrite failed
        disk_free_bytes:
          type: integer
          minimum: 0
          format: int64
        disk_short:
          type: boolean
          description: Whether the disk has too little free space for more writes
        writable_bytes:
          type: object
          additionalProperties:
            type: number
          description: How many bytes of writes fit on each member's disk
        state_bytes:
          type: integer
          minimum: 0
          description: The size of the replicated state
          format: int64
        max_state_bytes:
          type: integer
          minimum: 0
          description: The size limit of the replicated state that applies while this node is the leader (0 = no limit)
          format: int64
        serving:
          type: string
          enum:
            - caughtUp
            - lastKnown
            - quarantined
            - damaged
            - removed
            - noCluster
            - catchingUp
          description: "Whether the node serves reads: caughtUp, or lastKnown if it has been unable to catch up since its start. Any other value is the reason why it refuses them"
        stale:
          type: boolean
          description: Whether the data of the node might be out of date, because it has not recently confirmed that it has all committed writes
        sync_fault:
          type:
            - string
            - "null"
          description: Why the node can't sync its Raft log to disk
        state_locked:
          type: boolean
          description: Whether the node applies nothing, because another process holds the write lock of its state database, or a write needs a damaged row
        blocked_wal_bytes:
          type: integer
          minimum: 0
          description: The size of the state database's write-ahead log while a long read transaction blocks its checkpoints; otherwise 0
          format: int64
        delays_ms:
          type: object
          properties:
            disk:
              type: integer
              minimum: 0
              format: int64
            network:
              type: integer
              minimum: 0
              format: int64
            process:
              type: integer
              minimum: 0
              format: int64
          required:
            - disk
            - network
            - process
          description: The node's recent fsync time, its round trip to a quorum, and the pauses of its process
        slow:
          type:
            - object
            - "null"
          properties:
            cause:
              type: string
              enum:
                - disk
                - network
                - process
            delay_ms:
              type: integer
              minimum: 0
              format: int64
            fastest_ms:
              type: integer
              minimum: 0
              format: int64
          required:
            - cause
            - delay_ms
            - fastest_ms
          description: "If the node is slow: the main cause, the delay that it adds, and the same measurement on the fastest other voter"
        round_trips_ms:
          type: object
          additionalProperties:
            type:
              - integer
              - "null"
            minimum: 0
            format: int64
          description: The node's round-trip time to each of the other voters that respond
        timeouts_ms:
          type: object
          properties:
            election_timeout:
              type: integer
              minimum: 0
              format: int64
            propose_timeout:
              type: integer
              minimum: 0
              format: int64
          required:
            - election_timeout
            - propose_timeout
          description: The node's timeout settings, which must be long enough for the round trips between voters
        guest_settings:
          type: object
          properties:
            xff:
              type: boolean
            trusted_proxies:
              type: array
              items:
                type: string
            neutron_secret:
              type: boolean
            serve_stale:
              type: boolean
          required:
            - xff
            - trusted_proxies
            - neutron_secret
            - serve_stale
          description: The settings by which the node identifies guests. `neutron_secret` tells only whether it is set, and `serve_stale` whether the file `serve-stale` exists
        snapshots_to:
          type: array
          items:
            type: integer
            minimum: 0
            format: int64
          description: "On the leader: the members that are waiting for a snapshot"
        write_obstacles:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/WriteObstacle"
          description: "On the leader: the voters that do not count toward a quorum for writes, each with the reason"
        passed_over:
          type: object
          additionalProperties:
            type: string
            enum:
              - cutsOff
              - unstable
          description: "On the leader: the voters that do not get the leadership despite a higher priority, because they would cut off a member, or have repeatedly failed as the leader"
        leader_priority:
          type: integer
          minimum: 0
          description: The preference for this node as the leader. Higher numbers are preferred
          format: int64
        clock_skew_ms:
          type:
            - number
            - "null"
          description: How far the node's clock is ahead of the cluster's time
        stuck_threads:
          type: array
          items:
            type: string
          description: Threads of the node that don't respond
        overloaded:
          type: array
          items:
            type: string
          description: The kinds of requests, read or write, that the node has refused because of overload in the last 30 s
        load:
          type: object
          properties:
            cpu_percent:
              type: integer
              minimum: 0
              description: The CPU use of the node's process in the last 10 s. One core is 100
              format: int64
            reads_per_second:
              type: integer
              minimum: 0
              description: The metadata requests that the node has completed in the last 10 s
              format: int64
            waiters:
              type: integer
              minimum: 0
              description: The open long polls and streams
              format: int64
            max_waiters:
              type: integer
              minimum: 0
              description: The limit for open long polls and streams
              format: int64
          required:
            - cpu_percent
            - reads_per_second
            - waiters
            - max_waiters
          description: How busy the node is
        dropped_log_lines:
          type: integer
          minimum: 0
          description: Log lines that the node has dropped since its start
          format: int64
        config_invalid:
          type: boolean
          description: Whether metad --check would reject the node's current configuration files
        exposures:
          type: array
          items:
            type: object
            properties:
              fault:
                type: string
              remedy:
                type: string
            required:
              - fault
              - remedy
          description: Ports that can be used without a token or without TLS
        console_url:
          type:
            - string
            - "null"
          description: Where this node serves the web console, if it does
        strays:
          type: array
          items:
            type: object
            properties:
              id:
                type: integer
                minimum: 0
                format: int64
              host:
                type: string
            required:
              - id
              - host
          description: Nodes of other clusters that tried to connect in the last few seconds because they list this node as a member
        invited:
          type: object
          additionalProperties:
            type: object
            properties:
              invitation:
                type: string
                description: The id of the invitation with which the learner joined
              admits:
                type: boolean
                description: Whether new learners can still join with this learner's invitation
              absent_ms:
                type:
                  - integer
                  - "null"
                minimum: 0
                description: How long the learner has been disconnected from this node
                format: int64
              remove_after_ms:
                type:
                  - integer
                  - "null"
                minimum: 0
                description: "How long the learner may be disconnected before the leader removes it. Null: it is never removed"
                format: int64
            required:
              - invitation
              - admits
              - absent_ms
              - remove_after_ms
          description: The members that joined by an invitation
        refused_learners:
          type: array
          items:
            type: object
            properties:
              id:
                type: integer
                minimum: 0
                format: int64
              name:
                type: string
                description: HOSTNAME@ADDRESS
              reason:
                type: string
            required:
              - id
              - name
              - reason
          description: Invited learners (read-only nodes that join with an invitation) that were refused in the last few seconds
        expiries:
          type: array
          items:
            type: object
            properties:
              kind:
                type: string
                enum:
                  - certificate
                  - authority
                  - invitation
                  - credential
              name:
                type: string
              left_ms:
                type: number
                description: The time until expiry. Negative if the item has already expired
            required:
              - kind
              - name
              - left_ms
          description: The certificates, CAs, invitations and credentials that expire soon or have expired, up to 20 of each kind
        last_backup:
          type:
            - object
            - "null"
          properties:
            cluster:
              type: string
              maxLength: 100
              description: The id of the cluster from which the backup was taken
            location:
              type: string
              minLength: 1
              maxLength: 4096
              description: The path of the file, or s3://BUCKET/KEY
            version:
              type: integer
              minimum: 0
              format: int64
            checksum:
              type: string
              pattern: ^[\da-f]{64}$
              description: The checksum that metadctl verify prints
            bytes:
              type: integer
              minimum: 0
              description: The size of the stored backup file
              format: int64
            encrypted:
              type: boolean
            every_seconds:
              type: integer
              minimum: 1
              maximum: 31622400
              description: The expected interval between backups
            time:
              type: string
              format: date-time
              description: When the backup was recorded, by the cluster's clock
            age_ms:
              type: integer
              minimum: 0
              format: int64
            overdue:
              type: boolean
              description: Whether the backup is older than twice every_seconds, or was taken before this cluster was restored
          required:
            - cluster
            - location
            - version
            - checksum
            - bytes
            - encrypted
            - every_seconds
            - time
            - age_ms
            - overdue
          description: "The most recent backup that was stored in any folder or bucket. Null: none is recorded"
        backup_places:
          type: array
          items:
            type: object
            properties:
              name:
                type: string
              cluster:
                type: string
                maxLength: 100
                description: The id of the cluster from which the backup was taken
              location:
                type: string
                minLength: 1
                maxLength: 4096
                description: The path of the file, or s3://BUCKET/KEY
              version:
                type: integer
                minimum: 0
                format: int64
              checksum:
                type: string
                pattern: ^[\da-f]{64}$
                description: The checksum that metadctl verify prints
              bytes:
                type: integer
                minimum: 0
                description: The size of the stored backup file
                format: int64
              encrypted:
                type: boolean
              every_seconds:
                type: integer
                minimum: 1
                maximum: 31622400
                description: The expected interval between backups
              time:
                type: string
                format: date-time
                description: When the backup was recorded, by the cluster's clock
              age_ms:
                type: integer
                minimum: 0
                format: int64
              overdue:
                type: boolean
                description: Whether the backup is older than twice every_seconds, or was taken before this cluster was restored
              checked:
                type: boolean
                description: Whether the client that stored the backup confirmed that it exists by listing the folder or bucket prefix
              watched:
                type: boolean
                description: Whether regular backups are expected in this place (a folder or bucket prefix). If not, the place is never reported as overdue
            required:
              - name
              - cluster
              - location
              - version
              - checksum
              - bytes
              - encrypted
              - every_seconds
              - time
              - age_ms
              - overdue
              - checked
              - watched
          description: The last backup in each place (folder or bucket prefix), by name
        comparison:
          type:
            - object
            - "null"
          properties:
            index:
              type: integer
              minimum: 0
              description: The Raft log index at which the data of the nodes was compared
              format: int64
            time:
              type: string
              format: date-time
              description: When the consistency check started, by the cluster's clock
            trusted:
              type:
                - integer
                - "null"
              minimum: 1
              description: The voter whose data an operator has declared to be the correct copy
              format: int64
            result:
              type: string
              enum:
                - equal
                - alone
                - outvoted
                - disputed
                - incomplete
              description: "alone: there is no other node to compare with. outvoted: some nodes differ from a quorum. disputed: nodes differ, and no quorum agrees on one copy. incomplete: too few voters have confirmed the rows"
            nodes:
              type: object
              additionalProperties:
                type: object
                properties:
                  verdict:
                    type: string
                    enum:
                      - agrees
                      - outvoted
                      - disputed
                      - unconfirmed
                      - absent
                    description: "unconfirmed: the node reported its hash, but the consistency check was incomplete. absent: the node did not report"
                  hash:
                    type:
                      - string
                      - "null"
                    description: The hash of the rows in the node's state database. Null if the node did not report, or if SQLite reports that its database is corrupt
                  unconfirmed_copy_of:
                    type:
                      - integer
                      - "null"
                    minimum: 1
                    description: The node from which this node installed a snapshot that no quorum had verified. Because the data is a copy, a matching hash does not confirm the sender's data, but a different hash still counts as a disagreement
                    format: int64
                required:
                  - verdict
                  - hash
                  - unconfirmed_copy_of
          required:
            - index
            - time
            - trusted
            - result
            - nodes
          description: The last consistency check of the nodes' data since this node started
        comparison_overdue:
          type: boolean
          description: Whether a consistency check of this node's data is overdue
        damage:
          type:
            - string
            - "null"
          description: The damage that keeps the node from serving requests, and what its repair is waiting for
        repairing:
          type: array
          items:
            type: integer
            minimum: 0
            format: int64
          description: The other members that have requested a repair of their damaged data
        last_repair:
          type:
            - object
            - "null"
          properties:
            time:
              type: string
              format: date-time
            reason:
              type: string
            cause:
              type: string
              maxLength: 64
              description: "`deletedFile`: the data was intact, but the database file had been deleted. `lostWrites`: the snapshot from the leader was missing writes of this node"
            kept_file:
              type:
                - string
                - "null"
              description: The file in which the node keeps its database from before the repair. Null if a permanent erase of data has removed the file
          required:
            - time
            - reason
            - kept_file
          description: When and why the node last repaired itself by replacing its state database
        unconfirmed_copy_of:
          type:
            - integer
            - "null"
          minimum: 0
          description: The id of the node from which this node installed a snapshot that is still unverified. Null once a consistency check has verified the data
          format: int64
        running_state:
          type: object
          properties:
            Ok:
              description: Always null
          required:
            - Ok
        vote:
          type: object
          properties:
            leader_id:
              type: object
              properties:
                term:
                  type: integer
                  minimum: 0
                  format: int64
                node_id:
                  type:
                    - integer
                    - "null"
                  minimum: 0
                  format: int64
              required:
                - term
                - node_id
            committed:
              type: boolean
          required:
            - leader_id
            - committed
        snapshot:
          type:
            - object
            - "null"
          properties:
            leader_id:
              type: object
              properties:
                term:
                  type: integer
                  minimum: 0
                  format: int64
                node_id:
                  type: integer
                  minimum: 0
                  format: int64
              required:
                - term
                - node_id
            index:
              type: integer
              minimum: 0
              format: int64
          required:
            - leader_id
            - index
          description: The last log entry included in the newest snapshot that this node has taken
        purged:
          type:
            - object
            - "null"
          properties:
            leader_id:
              type: object
              properties:
                term:
                  type: integer
                  minimum: 0
                  format: int64
                node_id:
                  type: integer
                  minimum: 0
                  format: int64
              required:
                - term
                - node_id
            index:
              type: integer
              minimum: 0
              format: int64
          required:
            - leader_id
            - index
          description: The last entry that was removed from the log
        millis_since_quorum_ack:
          type:
            - integer
            - "null"
          format: int64
        last_quorum_acked:
          type:
            - integer
            - "null"
          format: int64
          description: When a quorum last acknowledged the leader, in nanoseconds since 1970. Only the leader reports this field
        instance:
          type: string
          description: The id of the node's data directory
        instances:
          type: object
          additionalProperties:
            type:
              - string
              - "null"
          description: The id of each member's data directory, as recorded in the membership
      required:
        - id
        - state
        - current_term
        - current_leader
        - last_log_index
        - last_log_term
        - last_applied
        - membership_config
        - heartbeat
        - replication
        - cluster
        - run
        - waits_for
        - removed
        - left_behind
        - links
        - fault_tolerance
        - release
        - feature_level
        - max_feature_level
        - version
        - erased_version
        - cleared_version
        - rewrite
        - disk_free_bytes
        - disk_short
        - writable_bytes
        - state_bytes
        - max_state_bytes
        - serving
        - stale
        - sync_fault
        - state_locked
        - blocked_wal_bytes
        - delays_ms
        - slow
        - round_trips_ms
        - timeouts_ms
        - guest_settings
        - snapshots_to
        - write_obstacles
        - passed_over
        - leader_priority
        - clock_skew_ms
        - stuck_threads
        - overloaded
        - load
        - dropped_log_lines
        - config_invalid
        - exposures
        - console_url
        - strays
        - invited
        - refused_learners
        - expiries
        - last_backup
        - backup_places
        - comparison
        - comparison_overdue
        - damage
        - repairing
        - last_repair
        - unconfirmed_copy_of
        - running_state
        - vote
        - snapshot
        - purged
        - millis_since_quorum_ack
        - last_quorum_acked
        - instance
        - instances
    WriteObstacle:
      type: string
      enum:
        - unreachable
        - brokenDisk
        - fullDisk
        - snapshot
        - behind
  parameters: {}
paths:
  /health:
    get:
      operationId: getHealth
      tags:
        - node
      summary: Whether the process is running
      security: []
      parameters: []
      responses:
        "200":
          description: The process is running
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  status:
                    type: string
                    enum:
                      - up
                required:
                  - status
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /write:
    post:
      operationId: writeKey
      tags:
        - kv
      summary: Put or delete one key
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - type: object
                  properties:
                    Put:
                      type: object
                      properties:
                        key:
                          type: string
                          pattern: ^/?(?!\.{1,2}(?:/|$))[^/]+(?:/(?!\.{1,2}(?:/|$))[^/]+)*$
                        value:
                          type: string
                      required:
                        - key
                        - value
                      additionalProperties: false
                  required:
                    - Put
                  additionalProperties: false
                - type: object
                  properties:
                    Del:
                      type: object
                      properties:
                        key:
                          type: string
                          pattern: ^/?(?!\.{1,2}(?:/|$))[^/]+(?:/(?!\.{1,2}(?:/|$))[^/]+)*$
                      required:
                        - key
                      additionalProperties: false
                  required:
                    - Del
                  additionalProperties: false
      responses:
        "200":
          description: Done
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON list of warnings. It is present if the write succeeded but is probably a mistake
              schema:
                type: string
            X-Metad-Warning-Details:
              description: "A JSON list with one item for each warning: its ProblemDetails, or null if it has none"
              schema:
                type: string
            Idempotency-Replayed:
              description: '"true" if an earlier request with the same Idempotency-Key already applied the write'
              schema:
                type: string
            X-Metad-Changed:
              description: '"false" if the write has changed nothing, and so has created no version'
              schema:
                type: string
            X-Metad-Undo:
              description: '"none" if the write cannot be undone'
              schema:
                type: string
          content:
            application/json:
              schema:
                type: string
                enum:
                  - OK
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                type: string
                enum:
                  - Err
  /read:
    post:
      operationId: readKey
      tags:
        - kv
      summary: Read one key. The value of a missing key is ""
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            enum:
              - local
              - linearizable
            default: linearizable
          required: false
          name: consistency
          in: query
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: string
              pattern: ^/?(?!\.{1,2}(?:/|$))[^/]+(?:/(?!\.{1,2}(?:/|$))[^/]+)*$
      responses:
        "200":
          description: The value
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  OK:
                    type: string
                required:
                  - OK
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /read-all:
    get:
      operationId: readAll
      tags:
        - kv
      summary: Read a consistent snapshot of all keys and values
      security:
        - {}
        - token:
            - read
      parameters:
        - schema:
            type: string
            enum:
              - local
              - linearizable
            default: linearizable
          required: false
          name: consistency
          in: query
      responses:
        "200":
          description: Keys and values
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  OK:
                    type: array
                    items:
                      type: object
                      properties:
                        k:
                          type: string
                        v:
                          type: string
                      required:
                        - k
                        - v
                required:
                  - OK
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /join:
    post:
      operationId: join
      tags:
        - members
      summary: Add the calling node as a learner. The request must be signed with the cluster token
      security: []
      parameters:
        - schema:
            type: string
            description: '[ID, "HOST:PORT"] of the node that joins'
          required: false
          description: '[ID, "HOST:PORT"] of the node that joins'
          name: x-metad-join
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-challenge
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-nonce
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-proof
          in: header
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      log_id:
                        type: object
                        properties:
                          leader_id:
                            type: object
                            properties:
                              term:
                                type: integer
                                minimum: 0
                                format: int64
                              node_id:
                                type: integer
                                minimum: 0
                                format: int64
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                            format: int64
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            description: Always null
                        required:
                          - value
                      membership:
                        type: object
                        properties:
                          configs:
                            type: array
                            items:
                              type: array
                              items:
                                type: integer
                                minimum: 0
                                format: int64
                            description: The ids of the voters. There are two lists during a membership change (joint consensus)
                          nodes:
                            type: object
                            additionalProperties:
                              type: object
                              properties:
                                addr:
                                  type: string
                              required:
                                - addr
                        required:
                          - configs
                          - nodes
                    required:
                      - log_id
                      - data
                      - membership
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /metrics:
    get:
      operationId: getStatus
      tags:
        - node
      summary: Show the status of this node and its view of the cluster, in the JSON format of the openraft library
      security:
        - {}
        - token:
            - metrics
      parameters: []
      responses:
        "200":
          description: Metrics
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    $ref: "#/components/schemas/NodeStatus"
                  heartbeat:
                    type:
                      - object
                      - "null"
                    additionalProperties:
                      type:
                        - integer
                        - "null"
                      format: int64
                    description: When each member last responded, in nanoseconds since 1970. Only the leader reports this field
                  replication:
                    type:
                      - object
                      - "null"
                    additionalProperties:
                      type:
                        - object
                        - "null"
                      properties:
                        leader_id:
                          type: object
                          properties:
                            term:
                              type: integer
                              minimum: 0
                              format: int64
                            node_id:
                              type: integer
                              minimum: 0
                              format: int64
                          required:
                            - term
                            - node_id
                        index:
                          type: integer
                          minimum: 0
                          format: int64
                      required:
                        - leader_id
                        - index
                    description: The last log entry replicated to each member. Only the leader reports this field
                required:
                  - Ok
                  - heartbeat
                  - replication
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /add-learner:
    post:
      operationId: addLearner
      tags:
        - members
      summary: Add a node that receives the log but does not vote
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            pattern: ^\d{1,15}-\d{1,15}$
            description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          required: false
          description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          name: x-metad-if-membership
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - type: array
                  prefixItems:
                    - type: integer
                      minimum: 1
                      format: int64
                    - type: string
                      description: HOST:PORT
                - type: object
                  properties:
                    node_id:
                      type: integer
                      minimum: 1
                      format: int64
                    addr:
                      type: string
                      description: HOST:PORT
                  required:
                    - node_id
                    - addr
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      log_id:
                        type: object
                        properties:
                          leader_id:
                            type: object
                            properties:
                              term:
                                type: integer
                                minimum: 0
                                format: int64
                              node_id:
                                type: integer
                                minimum: 0
                                format: int64
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                            format: int64
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            description: Always null
                        required:
                          - value
                      membership:
                        type: object
                        properties:
                          configs:
                            type: array
                            items:
                              type: array
                              items:
                                type: integer
                                minimum: 0
                                format: int64
                            description: The ids of the voters. There are two lists during a membership change (joint consensus)
                          nodes:
                            type: object
                            additionalProperties:
                              type: object
                              properties:
                                addr:
                                  type: string
                              required:
                                - addr
                        required:
                          - configs
                          - nodes
                    required:
                      - log_id
                      - data
                      - membership
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /remove-learner:
    post:
      operationId: removeLearner
      tags:
        - members
      summary: Remove a node that does not vote
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            pattern: ^\d{1,15}-\d{1,15}$
            description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          required: false
          description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          name: x-metad-if-membership
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: integer
              minimum: 1
              format: int64
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      log_id:
                        type: object
                        properties:
                          leader_id:
                            type: object
                            properties:
                              term:
                                type: integer
                                minimum: 0
                                format: int64
                              node_id:
                                type: integer
                                minimum: 0
                                format: int64
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                            format: int64
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            description: Always null
                        required:
                          - value
                      membership:
                        type: object
                        properties:
                          configs:
                            type: array
                            items:
                              type: array
                              items:
                                type: integer
                                minimum: 0
                                format: int64
                            description: The ids of the voters. There are two lists during a membership change (joint consensus)
                          nodes:
                            type: object
                            additionalProperties:
                              type: object
                              properties:
                                addr:
                                  type: string
                              required:
                                - addr
                        required:
                          - configs
                          - nodes
                    required:
                      - log_id
                      - data
                      - membership
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /change-membership:
    post:
      operationId: changeMembership
      tags:
        - members
      summary: Set the nodes that vote
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            pattern: ^\d{1,15}-\d{1,15}$
            description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          required: false
          description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          name: x-metad-if-membership
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              items:
                type: integer
                minimum: 1
                format: int64
              minItems: 1
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      log_id:
                        type: object
                        properties:
                          leader_id:
                            type: object
                            properties:
                              term:
                                type: integer
                                minimum: 0
                                format: int64
                              node_id:
                                type: integer
                                minimum: 0
                                format: int64
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                            format: int64
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            description: Always null
                        required:
                          - value
                      membership:
                        type: object
                        properties:
                          configs:
                            type: array
                            items:
                              type: array
                              items:
                                type: integer
                                minimum: 0
                                format: int64
                            description: The ids of the voters. There are two lists during a membership change (joint consensus)
                          nodes:
                            type: object
                            additionalProperties:
                              type: object
                              properties:
                                addr:
                                  type: string
                              required:
                                - addr
                        required:
                          - configs
                          - nodes
                    required:
                      - log_id
                      - data
                      - membership
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /transfer-leader:
    post:
      operationId: transferLeader
      tags:
        - members
      summary: Make another node the leader
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            pattern: ^\d{1,15}-\d{1,15}$
            description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          required: false
          description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          name: x-metad-if-membership
          in: header
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: integer
              description: The id of the new leader. If the body is missing or null, the current leader chooses its successor
              format: int64
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      log_id:
                        type: object
                        properties:
                          leader_id:
                            type: object
                            properties:
                              term:
                                type: integer
                                minimum: 0
                                format: int64
                              node_id:
                                type: integer
                                minimum: 0
                                format: int64
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                            format: int64
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            description: Always null
                        required:
                          - value
                      membership:
                        type: object
                        properties:
                          configs:
                            type: array
                            items:
                              type: array
                              items:
                                type: integer
                                minimum: 0
                                format: int64
                            description: The ids of the voters. There are two lists during a membership change (joint consensus)
                          nodes:
                            type: object
                            additionalProperties:
                              type: object
                              properties:
                                addr:
                                  type: string
                              required:
                                - addr
                        required:
                          - configs
                          - nodes
                    required:
                      - log_id
                      - data
                      - membership
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /moved:
    post:
      operationId: moveMembers
      tags:
        - members
      summary: Give this node the new addresses of members. They are saved in the membership as soon as the cluster has a leader
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - schema:
            type: string
            pattern: ^\d{1,15}-\d{1,15}$
            description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          required: false
          description: "`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since"
          name: x-metad-if-membership
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              items:
                anyOf:
                  - type: array
                    prefixItems:
                      - type: integer
                        minimum: 1
                        format: int64
                      - type: string
                        description: HOST:PORT
                  - type: object
                    properties:
                      node_id:
                        type: integer
                        minimum: 1
                        format: int64
                      addr:
                        type: string
                        description: HOST:PORT
                    required:
                      - node_id
                      - addr
              minItems: 1
      responses:
        "200":
          description: Accepted
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    description: Always null
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /found:
    post:
      operationId: found
      tags:
        - members
      summary: Allow the members in initial_cluster to bootstrap their cluster. ?without=3,4 excludes nodes 3 and 4
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - schema:
            type: array
            items:
              type: integer
              minimum: 1
              format: int64
          required: false
          name: without
          in: query
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type:
                - object
                - "null"
              properties:
                without:
                  type: array
                  items:
                    type: integer
                    minimum: 1
                    format: int64
              additionalProperties: false
      responses:
        "200":
          description: Bootstrap is allowed, and starts as soon as all included members are reachable
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    description: Always null
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /snapshot:
    post:
      operationId: takeSnapshot
      tags:
        - node
      summary: Take a snapshot of the state of this node
      security:
        - {}
        - token:
            - membership
      parameters: []
      responses:
        "200":
          description: The log position and size of the snapshot
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      log_id:
                        type: object
                        properties:
                          leader_id:
                            type: object
                            properties:
                              term:
                                type: integer
                                minimum: 0
                                format: int64
                              node_id:
                                type: integer
                                minimum: 0
                                format: int64
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                            format: int64
                        required:
                          - leader_id
                          - index
                      version:
                        type: integer
                        format: int64
                      bytes:
                        type: integer
                        format: int64
                    required:
                      - log_id
                      - version
                      - bytes
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /shrink:
    post:
      operationId: shrink
      tags:
        - node
      summary: Rewrite the database files of this node to return unused space to the file system
      security:
        - {}
        - token:
            - membership
      parameters: []
      responses:
        "200":
          description: The total size of the state database and the Raft log, before and after the rewrite
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      bytes_before:
                        type: integer
                        format: int64
                      bytes:
                        type: integer
                        format: int64
                    required:
                      - bytes_before
                      - bytes
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /backup:
    get:
      operationId: getBackup
      tags:
        - node
      summary: Download a backup. With consistency=local, no quorum is needed, but the backup may be missing recent writes
      security:
        - {}
        - token:
            - backup
      parameters:
        - schema:
            type: string
            enum:
              - local
              - linearizable
            default: linearizable
          required: false
          name: consistency
          in: query
      responses:
        "200":
          description: A backup for metadctl restore
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/vnd.sqlite3:
              schema:
                type: string
                format: binary
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /compare:
    post:
      operationId: compareRows
      tags:
        - members
      summary: Check that all nodes have the same data. Does not create a data version
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters: []
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type:
                - object
                - "null"
              properties:
                trust:
                  type: integer
                  minimum: 1
                  description: The voter whose data is declared correct. Every node with different data replaces its own copy
                  format: int64
              additionalProperties: false
      responses:
        "200":
          description: The result of the consistency check. A voter reports on all members, and a learner only on the voters
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      index:
                        type: integer
                        minimum: 0
                        description: The Raft log index at which the data of the nodes was compared
                        format: int64
                      time:
                        type: string
                        format: date-time
                        description: When the consistency check started, by the cluster's clock
                      trusted:
                        type:
                          - integer
                          - "null"
                        minimum: 1
                        description: The voter whose data an operator has declared to be the correct copy
                        format: int64
                      result:
                        type: string
                        enum:
                          - equal
                          - alone
                          - outvoted
                          - disputed
                          - incomplete
                        description: "alone: there is no other node to compare with. outvoted: some nodes differ from a quorum. disputed: nodes differ, and no quorum agrees on one copy. incomplete: too few voters have confirmed the rows"
                      nodes:
                        type: object
                        additionalProperties:
                          type: object
                          properties:
                            verdict:
                              type: string
                              enum:
                                - agrees
                                - outvoted
                                - disputed
                                - unconfirmed
                                - absent
                              description: "unconfirmed: the node reported its hash, but the consistency check was incomplete. absent: the node did not report"
                            hash:
                              type:
                                - string
                                - "null"
                              description: The hash of the rows in the node's state database. Null if the node did not report, or if SQLite reports that its database is corrupt
                            unconfirmed_copy_of:
                              type:
                                - integer
                                - "null"
                              minimum: 1
                              description: The node from which this node installed a snapshot that no quorum had verified. Because the data is a copy, a matching hash does not confirm the sender's data, but a different hash still counts as a disagreement
                              format: int64
                          required:
                            - verdict
                            - hash
                            - unconfirmed_copy_of
                    required:
                      - index
                      - time
                      - trusted
                      - result
                      - nodes
                required:
                  - Ok
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
  /openapi.json:
    get:
      operationId: getOpenApi
      tags:
        - node
      summary: Get this OpenAPI document
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters: []
      responses:
        "200":
          description: OpenAPI 3.1
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties: {}
                additionalProperties: {}
        default:
          description: The request failed. The body describes the error
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: The required authentication scheme. It is sent with status 401
              schema:
                type: string
            X-Metad-Error:
              description: The error message
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - type: object
                    properties:
                      err:
                        type: object
                        properties:
                          code:
                            type: integer
                            format: int64
                          message:
                            type: string
                        required:
                          - code
                          - message
                    required:
                      - err
                  - type: object
                    properties:
                      Err:
                        type: object
                        properties:
                          APIError:
                            type: object
                            properties: {}
                            additionalProperties: {}
                        required:
                          - APIError
                    required:
                      - Err
webhooks: {}

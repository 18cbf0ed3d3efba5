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
        state:
          type: string
          enum:
            - Leader
            - Follower
            - Learner
            - Candidate
            - Shutdown
          description: "Shutdown: the node is in quarantine"
        current_term:
          type: integer
          minimum: 0
        current_leader:
          type:
            - integer
            - "null"
          minimum: 0
        last_log_index:
          type: integer
          minimum: 0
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
                node_id:
                  type: integer
                  minimum: 0
              required:
                - term
                - node_id
            index:
              type: integer
              minimum: 0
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
                    node_id:
                      type: integer
                      minimum: 0
                  required:
                    - term
                    - node_id
                index:
                  type: integer
                  minimum: 0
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
                  description: The voters. There are two lists while they change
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
          description: When each member last answered, in nanoseconds since 1970. Only the leader knows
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
                  node_id:
                    type: integer
                    minimum: 0
                required:
                  - term
                  - node_id
              index:
                type: integer
                minimum: 0
            required:
              - leader_id
              - index
          description: The last log entry on each member. Only the leader knows
        cluster:
          type:
            - string
            - "null"
          description: "The id of the cluster. Null: the node has none yet"
        waits_for:
          type:
            - string
            - "null"
          description: Why the node has no cluster yet
        removed:
          type: boolean
          description: Whether the node was removed from the cluster
        left_behind:
          type: boolean
          description: Whether most of its voters belong to another cluster now
        links:
          type: object
          additionalProperties:
            type: boolean
          description: Whether the node is connected to each other member
        fault_tolerance:
          type: integer
          minimum: 0
          description: How many more voters may fail
        release:
          type: string
          description: The version of the program
        feature_level:
          type: integer
          minimum: 0
          description: The feature level of the cluster
        max_feature_level:
          type: integer
          minimum: 0
          description: The highest feature level that the node allows
        version:
          type: integer
          minimum: 0
          description: The version of the node's data
        erased_version:
          type: integer
          minimum: 0
          description: The version of the last erase in the node's state
        cleared_version:
          type: integer
          minimum: 0
          description: The version of the last erase that has left the node's files
        rewrite:
          type:
            - string
            - "null"
          description: What a rewrite of its files is doing, or why the last one failed
        disk_free_bytes:
          type: number
        disk_short:
          type: boolean
          description: Whether the disk has no room for more writes
        writable_bytes:
          type: object
          additionalProperties:
            type: number
          description: How many bytes of writes fit on each member's disk
        state_bytes:
          type: integer
          minimum: 0
          description: The size of the state
        max_state_bytes:
          type: integer
          minimum: 0
          description: The limit of the state while this node leads (0 = no limit)
        stale:
          type: boolean
          description: Whether the node lacks a recent proof that it has all committed writes
        sync_fault:
          type:
            - string
            - "null"
          description: Why the node can't sync its log
        delays_ms:
          type: object
          properties:
            disk:
              type: integer
              minimum: 0
            network:
              type: integer
              minimum: 0
            process:
              type: integer
              minimum: 0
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
            fastest_ms:
              type: integer
              minimum: 0
          required:
            - cause
            - delay_ms
            - fastest_ms
          description: "If the node is slow: its main delay, and the same delay on the fastest other voter"
        round_trips_ms:
          type: object
          additionalProperties:
            type:
              - integer
              - "null"
            minimum: 0
          description: The node's round trip to each other voter that responds
        timeouts_ms:
          type: object
          properties:
            election_timeout:
              type: integer
              minimum: 0
            propose_timeout:
              type: integer
              minimum: 0
          required:
            - election_timeout
            - propose_timeout
          description: The settings that must allow for the round trips
        snapshots_to:
          type: array
          items:
            type: integer
            minimum: 0
          description: "On the leader: the members that are waiting for a snapshot"
        leader_priority:
          type: integer
          minimum: 0
          description: The preference for this node as the leader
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
        dropped_log_lines:
          type: integer
          minimum: 0
          description: Log lines that the node has dropped since its start
        config_invalid:
          type: boolean
          description: Whether metad --check would refuse the node's files as they are now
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
              host:
                type: string
            required:
              - id
              - host
          description: Nodes of other clusters that have taken this node for a member in the last seconds
        invited:
          type: object
          additionalProperties:
            type: object
            properties:
              invitation:
                type: string
                description: The id of its invitation
              admits:
                type: boolean
                description: Whether that invitation would admit a new learner now
              absent_ms:
                type:
                  - integer
                  - "null"
                minimum: 0
                description: How long this node has had no link with it
              remove_after_ms:
                type:
                  - integer
                  - "null"
                minimum: 0
                description: "The leader removes it after such an absence. Null: never"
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
              name:
                type: string
                description: HOSTNAME@ADDRESS
              reason:
                type: string
            required:
              - id
              - name
              - reason
          description: Invited learners that were refused in the last seconds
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
                description: "Negative: it has expired"
            required:
              - kind
              - name
              - left_ms
          description: The things that expire soon or have expired, up to 20 of each kind
        last_backup:
          type:
            - object
            - "null"
          properties:
            cluster:
              type: string
              maxLength: 100
              description: The id of the cluster that it is from
            location:
              type: string
              minLength: 1
              maxLength: 4096
              description: The path of the file, or s3://BUCKET/KEY
            version:
              type: integer
              minimum: 0
            checksum:
              type: string
              pattern: ^[\da-f]{64}$
              description: The checksum that metadctl verify prints
            bytes:
              type: integer
              minimum: 0
              description: The size as stored
            encrypted:
              type: boolean
            every_seconds:
              type: integer
              minimum: 1
              maximum: 31622400
              description: How often a backup is planned
            time:
              type: string
              format: date-time
              description: When it was recorded, by the cluster's time
            age_ms:
              type: integer
              minimum: 0
            overdue:
              type: boolean
              description: Whether it is older than twice every_seconds, or of the cluster from which this one was restored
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
          description: "The last backup in a folder or a bucket. Null: none is recorded"
        backup_places:
          type:
            - array
            - "null"
          items:
            type: object
            properties:
              name:
                type: string
              cluster:
                type: string
                maxLength: 100
                description: The id of the cluster that it is from
              location:
                type: string
                minLength: 1
                maxLength: 4096
                description: The path of the file, or s3://BUCKET/KEY
              version:
                type: integer
                minimum: 0
              checksum:
                type: string
                pattern: ^[\da-f]{64}$
                description: The checksum that metadctl verify prints
              bytes:
                type: integer
                minimum: 0
                description: The size as stored
              encrypted:
                type: boolean
              every_seconds:
                type: integer
                minimum: 1
                maximum: 31622400
                description: How often a backup is planned
              time:
                type: string
                format: date-time
                description: When it was recorded, by the cluster's time
              age_ms:
                type: integer
                minimum: 0
              overdue:
                type: boolean
                description: Whether it is older than twice every_seconds, or of the cluster from which this one was restored
              checked:
                type: boolean
                description: Whether the sender has found the backup in a listing of the place
              watched:
                type: boolean
                description: Whether more backups are expected here. Only then can it be overdue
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
          description: "The last backup in each place, by name. Null: the feature level is below 6"
        comparison:
          type:
            - object
            - "null"
          properties:
            index:
              type: integer
              minimum: 0
              description: The index of the log at which the rows were compared
            time:
              type: string
              format: date-time
              description: When it began, by the cluster's time
            trusted:
              type:
                - integer
                - "null"
              minimum: 1
              description: The voter whose rows an operator has declared to be right
            result:
              type: string
              enum:
                - equal
                - alone
                - outvoted
                - disputed
                - incomplete
              description: "alone: there is nobody to compare with. outvoted: some nodes differ from a quorum. disputed: nodes differ, and no quorum decides. incomplete: too few voters have confirmed the rows"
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
                    description: "unconfirmed: it has reported in an incomplete comparison. absent: it has not reported"
                  hash:
                    type:
                      - string
                      - "null"
                    description: "The hash of its rows. Null: it is absent, or SQLite reports its state as corrupt"
                  unconfirmed_copy_of:
                    type:
                      - integer
                      - "null"
                    minimum: 1
                    description: The node that sent it a snapshot which no quorum had confirmed. It is a witness only against that node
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
          description: The last comparison of the nodes' rows since this node's start
        comparison_overdue:
          type: boolean
          description: Whether no comparison has confirmed this node's rows in the planned time
        damage:
          type:
            - string
            - "null"
          description: Why the node serves nothing until it is repaired, and what the repair waits for
        repairing:
          type: array
          items:
            type: integer
            minimum: 0
          description: The other members that ask for a repair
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
              description: "`deletedFile`: the state was whole, and only its file was gone"
            kept_file:
              type:
                - string
                - "null"
              description: "Where the node keeps the replaced state. Null: an erase has removed it"
          required:
            - time
            - reason
            - kept_file
          description: When and why the node last replaced its state
        unconfirmed_copy_of:
          type:
            - integer
            - "null"
          minimum: 0
          description: The node whose snapshot it has installed, until a comparison confirms those rows
        running_state:
          type: object
          properties:
            Ok:
              type: "null"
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
                node_id:
                  type:
                    - integer
                    - "null"
                  minimum: 0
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
                node_id:
                  type: integer
                  minimum: 0
              required:
                - term
                - node_id
            index:
              type: integer
              minimum: 0
          required:
            - leader_id
            - index
          description: The last entry of the newest snapshot taken here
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
                node_id:
                  type: integer
                  minimum: 0
              required:
                - term
                - node_id
            index:
              type: integer
              minimum: 0
          required:
            - leader_id
            - index
          description: The last entry that was removed from the log
        millis_since_quorum_ack:
          type:
            - integer
            - "null"
        last_quorum_acked:
          type:
            - integer
            - "null"
          format: int64
          description: In nanoseconds since 1970. Only the leader knows
        instance:
          type: string
          description: The id of the node's data directory
        instances:
          type: object
          additionalProperties:
            type:
              - string
              - "null"
          description: The same for each member, as the membership records it
      required:
        - id
        - state
        - current_term
        - current_leader
        - last_log_index
        - last_applied
        - membership_config
        - heartbeat
        - replication
        - cluster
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
        - stale
        - sync_fault
        - delays_ms
        - slow
        - round_trips_ms
        - timeouts_ms
        - snapshots_to
        - leader_priority
        - clock_skew_ms
        - stuck_threads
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON list of texts, if the write is probably a mistake
              schema:
                type: string
            X-Metad-Warning-Details:
              description: A JSON list with the ProblemDetails of each warning, or null
              schema:
                type: string
            Idempotency-Replayed:
              description: '"true" if an earlier request with this key made the write'
              schema:
                type: string
            X-Metad-Undo:
              description: '"none" if the write cannot be undone; "blocked" if the feature level is too low for that'
              schema:
                type: string
          content:
            application/json:
              schema:
                type: string
                enum:
                  - OK
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Read all keys and values of one version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Add the node that sends this request, signed with the cluster token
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                              node_id:
                                type: integer
                                minimum: 0
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            type: "null"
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
                            description: The voters. There are two lists while they change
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Show the status of this node and its view of the cluster, in the form of openraft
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                    description: When each member last answered, in nanoseconds since 1970. Only the leader knows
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
                            node_id:
                              type: integer
                              minimum: 0
                          required:
                            - term
                            - node_id
                        index:
                          type: integer
                          minimum: 0
                      required:
                        - leader_id
                        - index
                    description: The last log entry on each member. Only the leader knows
                required:
                  - Ok
                  - heartbeat
                  - replication
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      parameters: []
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
                    - type: string
                      description: HOST:PORT
                - type: object
                  properties:
                    node_id:
                      type: integer
                      minimum: 1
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                              node_id:
                                type: integer
                                minimum: 0
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            type: "null"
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
                            description: The voters. There are two lists while they change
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      parameters: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: integer
              minimum: 1
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                              node_id:
                                type: integer
                                minimum: 0
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            type: "null"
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
                            description: The voters. There are two lists while they change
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      parameters: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              items:
                type: integer
                minimum: 1
              minItems: 1
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                              node_id:
                                type: integer
                                minimum: 0
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            type: "null"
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
                            description: The voters. There are two lists while they change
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      parameters: []
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: integer
              description: Without a body, or with null, the leader chooses
      responses:
        "200":
          description: Done, with the new membership
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                              node_id:
                                type: integer
                                minimum: 0
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                        required:
                          - leader_id
                          - index
                      data:
                        type: object
                        properties:
                          value:
                            type: "null"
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
                            description: The voters. There are two lists while they change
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Tell this node new addresses of members. The leader records them, as soon as there is one
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters: []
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
                      - type: string
                        description: HOST:PORT
                  - type: object
                    properties:
                      node_id:
                        type: integer
                        minimum: 1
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: "null"
                required:
                  - Ok
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Let the members in initial_cluster found their cluster. ?without=3,4 leaves these members out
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
              additionalProperties: false
      responses:
        "200":
          description: Allowed. They found it as soon as all of them answer
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  Ok:
                    type: "null"
                required:
                  - Ok
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
          description: The position and size of the snapshot
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                              node_id:
                                type: integer
                                minimum: 0
                            required:
                              - term
                              - node_id
                          index:
                            type: integer
                            minimum: 0
                        required:
                          - leader_id
                          - index
                      version:
                        type: integer
                      bytes:
                        type: integer
                    required:
                      - log_id
                      - version
                      - bytes
                required:
                  - Ok
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Rewrite the files of this node, to give their free pages back to the disk
      security:
        - {}
        - token:
            - membership
      parameters: []
      responses:
        "200":
          description: The size of the state and the log, before and after
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                      bytes:
                        type: integer
                    required:
                      - bytes_before
                      - bytes
                required:
                  - Ok
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Download a backup. With consistency=local, the state of this node as it is, which needs no quorum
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
          content:
            application/vnd.sqlite3:
              schema:
                type: string
                format: binary
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: Let all nodes compare their rows. It makes no version, and needs feature level 6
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
                  description: The rows of this voter count as right, and every node that differs replaces its own
              additionalProperties: false
      responses:
        "200":
          description: The result. A voter sees all members, a learner only the voters
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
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
                        description: The index of the log at which the rows were compared
                      time:
                        type: string
                        format: date-time
                        description: When it began, by the cluster's time
                      trusted:
                        type:
                          - integer
                          - "null"
                        minimum: 1
                        description: The voter whose rows an operator has declared to be right
                      result:
                        type: string
                        enum:
                          - equal
                          - alone
                          - outvoted
                          - disputed
                          - incomplete
                        description: "alone: there is nobody to compare with. outvoted: some nodes differ from a quorum. disputed: nodes differ, and no quorum decides. incomplete: too few voters have confirmed the rows"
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
                              description: "unconfirmed: it has reported in an incomplete comparison. absent: it has not reported"
                            hash:
                              type:
                                - string
                                - "null"
                              description: "The hash of its rows. Null: it is absent, or SQLite reports its state as corrupt"
                            unconfirmed_copy_of:
                              type:
                                - integer
                                - "null"
                              minimum: 1
                              description: The node that sent it a snapshot which no quorum had confirmed. It is a witness only against that node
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
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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
      summary: This document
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties: {}
                additionalProperties: {}
        default:
          description: A problem
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: With status 401
              schema:
                type: string
            X-Metad-Error:
              description: The message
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

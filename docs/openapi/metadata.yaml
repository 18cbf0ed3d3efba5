# Generated from test/manual/metadata-port.yaml by test/manual/routes.test.ts. `vitest -u` updates it.
openapi: 3.1.0
info:
  title: "metad: metadata port"
  version: "1"
  description: |
    Guests read their data and boot files from this port. The node identifies each guest by its address.
    A host is metad's record of a guest, and a mapping defines which data the guest sees below `/self`.

    - The parameter `path` may contain slashes.
    - `HEAD` works wherever `GET` does. A method that is not listed gets 405.
    - Any request can also get 414 or 431 if it exceeds a size limit, and 500 after an internal error.
servers:
  - url: http://169.254.169.254
security:
  - {}
  - session: []
  - ec2Session: []
components:
  securitySchemes:
    session:
      type: apiKey
      in: header
      name: X-Metad-Token
    ec2Session:
      type: apiKey
      in: header
      name: X-aws-ec2-metadata-token
  schemas:
    Tree:
      description: Values by their names
      type: object
      additionalProperties:
        anyOf:
          - type: string
          - $ref: "#/components/schemas/Tree"
    Value:
      description: A string, or a tree of strings
      anyOf:
        - type: string
        - $ref: "#/components/schemas/Tree"
    Envelope:
      description: The response body if the request has `envelope=true`, or if it has `patch=true` and gets the whole value
      type: object
      required:
        - version
        - stale
        - value
      properties:
        version:
          type: integer
          format: int64
        stale:
          type: boolean
        access:
          type: string
          enum:
            - own
            - range
            - forbidden
            - none
            - changed
        cursor:
          type: string
          description: The `base` for the next request. Only present with `patch=true`
        value:
          description: The requested value, or null if the status is 404
          anyOf:
            - $ref: "#/components/schemas/Value"
            - type: "null"
    Patch:
      description: A JSON Merge Patch (RFC 7396). Null removes a name and everything below it
      type: object
      additionalProperties:
        anyOf:
          - type: string
          - type: "null"
          - $ref: "#/components/schemas/Patch"
    PatchEnvelope:
      description: The response body if the request has `patch=true` and gets only what has changed
      type: object
      required:
        - version
        - stale
        - cursor
        - base
        - patch
      properties:
        version:
          type: integer
          format: int64
        stale:
          type: boolean
        access:
          type: string
          enum:
            - own
            - range
            - forbidden
            - none
        cursor:
          type: string
          description: The `base` for the next request
        base:
          type: string
          description: The cursor of the copy to which the patch applies
        patch:
          $ref: "#/components/schemas/Patch"
    Membership:
      description: The client's place in its group
      type: object
      required:
        - group
        - interval
        - slot
      properties:
        group:
          type: string
        interval:
          type: number
          description: The seconds after which the member must report again
        slot:
          description: The reload slot that the member holds
          anyOf:
            - type: string
            - type: "null"
    NotFound:
      type: object
      required:
        - code
        - message
        - type
      properties:
        code:
          type: integer
          const: 404
        message:
          type: string
        type:
          type: string
          const: ERROR
paths:
  /:
    get:
      operationId: getRoot
      summary: Read all data that the client may see
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: The data that the client may read. An event stream sends a `state` event when it opens, and after each change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/PatchEnvelope"
                  - $ref: "#/components/schemas/Value"
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/Value"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
  /{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema:
          type: string
    get:
      operationId: getData
      summary: Read the data at a path
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: The data that the client may read. An event stream sends a `state` event when it opens, and after each change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/PatchEnvelope"
                  - $ref: "#/components/schemas/Value"
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/Value"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
    options:
      operationId: preflight
      summary: Send a CORS preflight request for any path
      parameters:
        - name: Origin
          in: header
          required: true
          schema:
            type: string
      responses:
        "200":
          description: The origin is in `--allowed_origins`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The origin is not allowed
  /self:
    get:
      operationId: getSelf
      summary: Read all data that is mapped to the client
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: The data that the client may read. An event stream sends a `state` event when it opens, and after each change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/PatchEnvelope"
                  - $ref: "#/components/schemas/Value"
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/Value"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
  /self/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema:
          type: string
    get:
      operationId: getSelfPath
      summary: Read one path of the data that is mapped to the client
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: The data that the client may read. An event stream sends a `state` event when it opens, and after each change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/PatchEnvelope"
                  - $ref: "#/components/schemas/Value"
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/Value"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
  /nocloud/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema:
          type: string
    get:
      operationId: getNoCloudFile
      summary: Read a NoCloud boot file, such as `user-data`
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: A boot file or a directory listing. A client that has no boot files gets the ordinary data at this path instead
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/octet-stream:
              schema:
                type: string
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/Value"
                  - $ref: "#/components/schemas/PatchEnvelope"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "425":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest is not registered yet. Returned instead of 503 if the request has `X-Metad-Unregistered-Status`
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
  /openstack/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema:
          type: string
    get:
      operationId: getOpenStackFile
      summary: Read an OpenStack boot file, such as `latest/meta_data.json`
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: A boot file or a directory listing. A client that has no boot files gets the ordinary data at this path instead
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/octet-stream:
              schema:
                type: string
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/Value"
                  - $ref: "#/components/schemas/PatchEnvelope"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "425":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest is not registered yet. Returned instead of 503 if the request has `X-Metad-Unregistered-Status`
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
  /latest/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema:
          type: string
    get:
      operationId: getEc2File
      summary: Read an EC2 boot file, such as `meta-data/instance-id`
      description: Instead of `latest`, the path may begin with a date such as `2009-04-04`. For `meta-data` and `user-data`, it may also begin with `1.0`.
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text. For boot files, the node ignores every value except `text/event-stream`
          schema:
            type: string
            default: application/json
        - name: pretty
          in: query
          description: Indent a JSON response
          schema:
            type: boolean
        - name: envelope
          in: query
          description: Respond with an Envelope, which has the version in the body
          schema:
            type: boolean
        - name: consistency
          in: query
          description: A `linearizable` read reflects every acknowledged write, and requires a quorum. A `local` read uses the node's own copy of the data. By default, reads are local, but the node first checks with the leader before it serves a boot file or returns 404 to an unknown client. An explicit `local` skips that check
          schema:
            type: string
            enum:
              - local
              - linearizable
        - name: max_lag
          in: query
          description: Respond with 503 if the node's data may be more than this many seconds out of date
          schema:
            type: number
            minimum: 0
        - name: min_version
          in: query
          description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: X-Metad-Version
          in: header
          description: Same as `min_version`, except that a long poll or a stream gets the current data if the cluster does not have this version
          schema:
            type: string
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Stale
          in: header
          description: Respond with 503 instead of returning data that is marked as stale
          schema:
            type: string
            enum:
              - refuse
        - name: wait
          in: query
          description: Hold the request until its response would change (a long poll)
          schema:
            type: boolean
        - name: prev_version
          in: query
          description: Return from the long poll immediately if the requested data has changed since this version. A lagging node that does not reach this version in time returns 503
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: timeout
          in: query
          description: If nothing changes within this many seconds, the long poll returns the current data
          schema:
            type: number
            minimum: 0
        - name: jitter
          in: query
          description: After a change, delay the response by a random time of up to this many seconds. The maximum is 60
          schema:
            type: number
            minimum: 0
        - name: Last-Event-ID
          in: header
          description: Resume an event stream after the event with this id. With `patch=true`, it overrides `base`
          schema:
            type: string
        - name: last_event_id
          in: query
          description: Same as `Last-Event-ID`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: applied
          in: query
          description: Report that the guest has applied the data of this version
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: failed
          in: query
          description: Report that the guest could not apply the data of this version. Requires `step`
          schema:
            type: integer
            format: int64
            minimum: 0
        - name: step
          in: query
          description: The step in which applying the data failed. Used with `failed`
          schema:
            type: string
            enum:
              - render
              - check
              - install
              - reload
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
        - name: patch
          in: query
          description: Respond with only what has changed since `base` if possible, as a PatchEnvelope, and otherwise with an Envelope. An event stream also sends `patch` events
          schema:
            type: boolean
        - name: base
          in: query
          description: The `cursor` of the previous response. Used with `patch=true`. If the node cannot use this cursor, it returns the whole value
          schema:
            type: string
      responses:
        "200":
          description: A boot file or a directory listing. A client that has no boot files gets the ordinary data at this path instead
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
            text/event-stream:
              schema:
                type: string
            application/octet-stream:
              schema:
                type: string
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/Value"
                  - $ref: "#/components/schemas/PatchEnvelope"
        "304":
          description: The requested data has not changed since the response whose ETag is in `If-None-Match`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The path or a parameter is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through a proxy that is not trusted, or has an `X-Instance-ID` without a valid signature
        "404":
          description: The path does not exist, or the client may not read it
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Envelope"
                  - $ref: "#/components/schemas/NotFound"
            text/plain:
              schema:
                type: string
            application/yaml:
              schema:
                $ref: "#/components/schemas/NotFound"
        "425":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest is not registered yet. Returned instead of 503 if the request has `X-Metad-Unregistered-Status`
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has too many open long polls and event streams
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node is overloaded, its data is not recent enough for the request, or the guest is not registered yet
  /latest/api/token:
    put:
      operationId: makeSessionToken
      summary: Get a session token
      security: []
      parameters:
        - name: X-Metad-Token-TTL-Seconds
          in: header
          description: The lifetime of the token in seconds. Send either this header or `X-aws-ec2-metadata-token-ttl-seconds`
          schema:
            type: integer
            minimum: 1
            maximum: 21600
        - name: X-aws-ec2-metadata-token-ttl-seconds
          in: header
          description: The lifetime of the token in seconds, under the header name that EC2 clients use
          schema:
            type: integer
            minimum: 1
            maximum: 21600
        - name: X-Metad-Unregistered-Status
          in: header
          description: The status to return instead of 503 to a guest that is not registered yet. Intended for proxies that retry every 503 on another node
          schema:
            type: string
            enum:
              - "425"
      responses:
        "200":
          description: The session token. The response repeats the request's TTL header
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Token-TTL-Seconds:
              schema:
                type: string
            X-aws-ec2-metadata-token-ttl-seconds:
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The lifetime is missing or invalid
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request came through Neutron's metadata proxy. Also returned if session tokens have never been set up, unless the request uses EC2's TTL header
        "425":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest is not registered yet. Returned instead of 503 if the request has `X-Metad-Unregistered-Status`
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest is not registered yet and should retry
  /identity/token:
    post:
      operationId: makeIdentityToken
      summary: Get a JWT that identifies the client's host
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required:
                - audience
              additionalProperties: false
              properties:
                audience:
                  type: string
                  pattern: ^[!-~]{1,255}$
                algorithm:
                  type: string
                  enum:
                    - RS256
                    - ES256
      responses:
        "200":
          description: The JWT
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The body or its `Content-Type` is invalid, or the cluster does not sign with this algorithm
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The host is not allowed to use this audience, or the request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: Identity tokens are disabled
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has exceeded the rate limit for identity tokens
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
  /group/up:
    put:
      operationId: reportUp
      summary: Report that this member of a group works
      responses:
        "200":
          description: The request has taken effect
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Membership"
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client is not a member of a group
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
  /group/down:
    put:
      operationId: reportDown
      summary: Report that this member of a group does not work
      responses:
        "200":
          description: The request has taken effect
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Membership"
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client is not a member of a group
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
  /group/take:
    put:
      operationId: takeSlot
      summary: Take one of the group's reload slots
      responses:
        "200":
          description: The request has taken effect
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Membership"
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client is not a member of a group
        "409":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: Other members hold all slots
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has exceeded the rate limit for slots
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
  /group/release:
    put:
      operationId: releaseSlot
      summary: Return the reload slot
      parameters:
        - name: slot
          in: query
          description: The `slot` of the last response
          schema:
            type: string
            maxLength: 64
      responses:
        "200":
          description: The request has taken effect
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Membership"
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The parameter `slot` is invalid
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client is not a member of a group
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has exceeded the rate limit for slots
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
  /phone-home:
    post:
      operationId: reportBoot
      summary: Report the SSH host keys, as cloud-init's `phone_home` does
      security: []
      parameters:
        - name: instance_id
          in: query
          description: Overrides the form's `instance_id`, for a guest with a cloud-init drive
          schema:
            type: string
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required:
                - instance_id
              properties:
                instance_id:
                  type: string
                hostname:
                  type: string
                  maxLength: 255
                fqdn:
                  type: string
                  maxLength: 255
              patternProperties:
                ^pub_key_:
                  type: string
                  description: An SSH public key
      responses:
        "200":
          description: The report has been stored. Sending the same report again also succeeds
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The body is invalid or too large
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has no host record, or boot reports are not enabled for its network
        "409":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has already sent a different report, or the reported instance ID does not match its host record
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has exceeded the rate limit for reports
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
  /openstack/{version}/password:
    parameters:
      - name: version
        in: path
        required: true
        schema:
          type: string
          pattern: ^(latest|\d{4}-\d\d-\d\d)$
    get:
      operationId: getPassword
      summary: Read the encrypted password that the host has reported
      responses:
        "200":
          description: The encrypted password in base64. The body is empty until the guest reports a password
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "404":
          description: The client has no host record, or boot reports are not enabled for its network
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            ETag:
              description: The value to send in `If-None-Match`. An ETag is valid on every node
              schema:
                type: string
            X-Metad-Envelope:
              description: "`true` if the body is an Envelope"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request
    post:
      operationId: reportPassword
      summary: Report the encrypted password, as cloudbase-init does
      requestBody:
        required: true
        content:
          text/plain:
            schema:
              type: string
              contentEncoding: base64
              maxLength: 1020
      responses:
        "200":
          description: The report has been stored. Sending the same report again also succeeds
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
          content:
            text/plain:
              schema:
                type: string
        "400":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The body is invalid or too large
        "401":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The session token is missing, has expired, or belongs to another client
        "403":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The request comes from a web page or through an unknown proxy
        "405":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The client has no host record, or boot reports are not enabled for its network
        "409":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has already sent a different report, or the reported instance ID does not match its host record
        "429":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The guest has exceeded the rate limit for reports
        "503":
          content:
            text/plain:
              schema:
                type: string
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the node's log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the data in the response. Errors other than 404 and 413 normally repeat the version that the request specified
              schema:
                type: string
            X-Metad-Stale:
              description: "`true` if the node could not confirm with the leader that its data is up to date"
              schema:
                type: string
            X-Metad-Port:
              description: "`metadata` if the path begins with /v1/, so that a client of the manage API can detect that it uses the wrong port"
              schema:
                type: string
            X-Metad-Warning:
              description: A JSON array with a warning message. Sent if the node does not understand the version in a long poll
              schema:
                type: string
            X-Metad-Last-State:
              description: "`true` if the node is serving its last stored state, because it has found no leader since it started"
              schema:
                type: string
            X-Metad-Error:
              description: A machine-readable error code
              required: true
              schema:
                type: string
            X-Metad-Unregistered:
              description: "`true` if the guest is not registered yet and should retry"
              schema:
                type: string
            Retry-After:
              description: Seconds after which a retry may succeed
              schema:
                type: string
            WWW-Authenticate:
              description: Sent with status 401
              schema:
                type: string
          description: The node cannot reach a quorum, or the client's address was reassigned during the request. Retry the request

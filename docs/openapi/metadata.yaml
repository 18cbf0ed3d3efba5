# Written by hand. test/e2e/api/openapi.metadata.test.ts compares it with the responses of a node.
openapi: 3.1.0
info:
  title: "metad: metadata port"
  version: "1"
  description: |
    A guest reads its data and its boot files here. The node identifies the guest by its address.

    - The parameter `path` may contain slashes.
    - `HEAD` works wherever `GET` does. A method that is not listed gets 405.
    - Any request can also get 414 or 431 if it exceeds a limit, and 500 after a fault of the node.
servers:
  - url: http://169.254.169.254
security:
  - {}
  - session: []
  - ec2Session: []

components:
  securitySchemes:
    session: { type: apiKey, in: header, name: X-Metad-Token }
    ec2Session: { type: apiKey, in: header, name: X-aws-ec2-metadata-token }

  schemas:
    Value:
      description: A string, or a tree of strings
      anyOf:
        - type: string
        - type: object
          additionalProperties: { $ref: "#/components/schemas/Value" }
    Envelope:
      description: The body with `envelope=true`
      type: object
      required: [version, stale, value]
      properties:
        version: { type: integer }
        stale: { type: boolean }
        access: { type: string, enum: [own, range, forbidden, none, changed] }
        value:
          description: Null with status 404
          anyOf:
            - $ref: "#/components/schemas/Value"
            - type: "null"
    NotFound:
      type: object
      required: [code, message, type]
      properties:
        code: { type: integer, const: 404 }
        message: { type: string }
        type: { type: string, const: ERROR }

  # The operations below use these parts through YAML anchors.
  x-shared:
    text: &text
      text/plain: &string
        schema: { type: string }
    path: &path
      - { name: path, in: path, required: true, schema: { type: string } }
    headers: &headers
      X-Metad-RequestID: { description: Names the request in the node's log, schema: { type: string } }
      X-Metad-Version:
        {
          description: The version that the response shows. An error repeats the one that the request names,
          schema: { type: string },
        }
      X-Metad-Stale:
        { description: '"true" if the node is out of touch with the leader', schema: { type: string } }
      X-Metad-Port:
        {
          description: '"metadata" if the path begins with /v1/, like those of the manage port',
          schema: { type: string },
        }
      X-Metad-Warning:
        {
          description: A JSON list with a message if a long poll has an invalid prev_version,
          schema: { type: string },
        }
      X-Metad-Last-State:
        { description: '"true" if the node has had no leader since its start', schema: { type: string } }
    readHeaders: &readHeaders
      <<: *headers
      ETag: { description: For If-None-Match. It is valid on every node, schema: { type: string } }
      X-Metad-Envelope: { description: '"true" if the body is an Envelope', schema: { type: string } }
    error: &error
      content: *text
      headers:
        <<: *headers
        X-Metad-Error: { description: "The reason, for programs", required: true, schema: { type: string } }
        X-Metad-Unregistered:
          { description: '"true" if the guest must wait for its registration', schema: { type: string } }
        Retry-After: { description: Seconds after which a retry may succeed, schema: { type: string } }
        WWW-Authenticate: { description: With status 401, schema: { type: string } }
    needsSession: &needsSession
      <<: *error
      description: The session token is missing, has expired, or belongs to another client
    forwarded: &forwarded
      <<: *error
      description: The request comes from a web page or through an unknown proxy
    noQuorum: &noQuorum
      <<: *error
      description: The node has no quorum, or the address got a new owner during the request. Try again
    unregistered: &unregistered
      <<: *error
      description: Replaces the 503 for an unregistered guest, if the request has `X-Metad-Unregistered-Status`

    readParameters: &readParameters
      - name: Accept
        in: header
        description: The format of the response. Without this header it is text. Boot files ignore all but `text/event-stream`
        schema: { type: string, default: application/json }
      - name: pretty
        in: query
        description: Indent JSON
        schema: { type: boolean }
      - name: envelope
        in: query
        description: Respond with an Envelope, which has the version in the body
        schema: { type: boolean }
      - name: consistency
        in: query
        description: "`linearizable` shows every acknowledged write, and needs a quorum. An explicit `local` also spares boot files and unknown clients their read barrier"
        schema: { type: string, enum: [local, linearizable] }
      - name: max_lag
        in: query
        description: Respond with 503 if the node may be more than this many seconds behind
        schema: { type: number, minimum: 0 }
      - name: min_version
        in: query
        description: Respond with 503 unless the node reaches this version within `--catch_up_wait`
        schema: { type: integer, format: int64, minimum: 0 }
      - name: X-Metad-Version
        in: header
        description: Same as `min_version`
        schema: { type: string }
      - name: If-None-Match
        in: header
        description: The ETag of an earlier response
        schema: { type: string }
      - name: X-Metad-Stale
        in: header
        description: Respond with 503 if the node is out of touch with the leader
        schema: { type: string, enum: [refuse] }
      - name: wait
        in: query
        description: Hold the request until its response would change (a long poll)
        schema: { type: boolean }
      - name: prev_version
        in: query
        description: End the long poll at once if something has changed since this version. A node that does not reach it in time answers 503
        schema: { type: integer, format: int64, minimum: 0 }
      - name: timeout
        in: query
        description: End the long poll with the current state after this many seconds
        schema: { type: number, minimum: 0 }
      - name: jitter
        in: query
        description: Delay the response to a change by a random part of this many seconds, at most 60
        schema: { type: number, minimum: 0 }
      - name: Last-Event-ID
        in: header
        description: Resume a stream after this version
        schema: { type: string }
      - name: last_event_id
        in: query
        description: Same as `Last-Event-ID`
        schema: { type: integer, format: int64, minimum: 0 }
      - name: applied
        in: query
        description: The guest has applied the response with this version
        schema: { type: integer, format: int64, minimum: 0 }
      - name: failed
        in: query
        description: The guest has failed to apply the response with this version. Needs `step`
        schema: { type: integer, format: int64, minimum: 0 }
      - name: step
        in: query
        description: The step at which the guest has failed
        schema: { type: string, enum: [render, check, install, reload] }
      - &unregisteredStatus
        name: X-Metad-Unregistered-Status
        in: header
        description: For proxies. An unregistered guest gets this status instead of 503
        schema: { type: string, enum: ["425"] }

    readResponses: &readResponses
      "200":
        description: The visible data. A stream sends an event `state` now and after each change
        headers: *readHeaders
        content:
          text/plain: *string
          text/event-stream: *string
          application/json:
            schema:
              anyOf:
                - $ref: "#/components/schemas/Envelope"
                - $ref: "#/components/schemas/Value"
          application/yaml:
            schema: { $ref: "#/components/schemas/Value" }
      "304":
        description: Nothing visible has changed since `If-None-Match`
        headers: *readHeaders
      "400":
        <<: *error
        description: The path or a parameter is invalid
      "401": *needsSession
      "404":
        description: The path is missing or forbidden
        headers: *readHeaders
        content:
          text/plain: *string
          application/json:
            schema:
              anyOf:
                - $ref: "#/components/schemas/Envelope"
                - $ref: "#/components/schemas/NotFound"
          application/yaml:
            schema: { $ref: "#/components/schemas/NotFound" }
      "429":
        <<: *error
        description: The client has too many long polls and streams
      "503":
        <<: *error
        description: The node is overloaded or not current enough, or the guest must wait for its registration

    bootResponses: &bootResponses
      <<: *readResponses
      "200":
        description: A file, or the names in a folder. A client without boot files reads ordinary data here
        headers: *readHeaders
        content:
          text/plain: *string
          text/event-stream: *string
          application/octet-stream: *string
          application/json:
            schema:
              anyOf:
                - $ref: "#/components/schemas/Envelope"
                - $ref: "#/components/schemas/Value"
      "425": *unregistered

    reportResponses: &reportResponses
      "200":
        description: The report is stored. The same report may be sent again
        headers: *headers
        content: *text
      "400":
        <<: *error
        description: The body is invalid or too large
      "403": *forwarded
      "405":
        <<: *error
        description: The client is not a host of a network that takes reports
      "409":
        <<: *error
        description: The host has already sent another report, or has another instance id
      "429":
        <<: *error
        description: The host reports too often
      "503": *noQuorum

paths:
  /:
    get:
      operationId: getRoot
      summary: Read all data that the client may see
      parameters: *readParameters
      responses: *readResponses

  /{path}:
    parameters: *path
    get:
      operationId: getData
      summary: Read the data at a path
      parameters: *readParameters
      responses: *readResponses
    options:
      operationId: preflight
      summary: Ask whether a web page may read (CORS). It works at every path
      parameters:
        - { name: Origin, in: header, required: true, schema: { type: string } }
      responses:
        "200":
          description: The origin is in `--allowed_origins`
          headers: *headers
          content: *text
        "405":
          <<: *error
          description: The origin is not allowed

  /self:
    get:
      operationId: getSelf
      summary: Read all data of the client's mapping
      parameters: *readParameters
      responses: *readResponses

  /self/{path}:
    parameters: *path
    get:
      operationId: getSelfPath
      summary: Read a path of the client's mapping
      parameters: *readParameters
      responses: *readResponses

  /nocloud/{path}:
    parameters: *path
    get:
      operationId: getNoCloudFile
      summary: Read a boot file of NoCloud, such as `user-data`
      parameters: *readParameters
      responses: *bootResponses

  /openstack/{path}:
    parameters: *path
    get:
      operationId: getOpenStackFile
      summary: Read a boot file of OpenStack, such as `latest/meta_data.json`
      parameters: *readParameters
      responses: *bootResponses

  /latest/{path}:
    parameters: *path
    get:
      operationId: getEc2File
      summary: Read a boot file of EC2, such as `meta-data/instance-id`
      description: A date such as `2009-04-04` may replace `latest`. So may `1.0`, for `meta-data` and `user-data`.
      parameters: *readParameters
      responses: *bootResponses

  /latest/api/token:
    put:
      operationId: makeSessionToken
      summary: Get a session token
      security: []
      parameters:
        - name: X-Metad-Token-TTL-Seconds
          in: header
          description: The lifetime of the token. Send this header or the next one
          schema: &lifetime { type: integer, minimum: 1, maximum: 21600 }
        - name: X-aws-ec2-metadata-token-ttl-seconds
          in: header
          description: The same, as clients of EC2 send it
          schema: *lifetime
        - *unregisteredStatus
      responses:
        "200":
          description: The token. The response repeats the header with the lifetime
          headers:
            <<: *headers
            X-Metad-Token-TTL-Seconds: *string
            X-aws-ec2-metadata-token-ttl-seconds: *string
          content: *text
        "400":
          <<: *error
          description: The lifetime is missing or invalid
        "403":
          <<: *error
          description: The request comes through an unknown proxy
        "405":
          <<: *error
          description: Session tokens were never set up and the request is not in EC2's form, or it comes through Neutron
        "425": *unregistered
        "503":
          <<: *error
          description: The guest must wait for its registration

  /identity/token:
    post:
      operationId: makeIdentityToken
      summary: Get a JWT that names the client's host
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [audience]
              additionalProperties: false
              properties:
                audience: { type: string, pattern: "^[!-~]{1,255}$" }
                algorithm: { type: string, enum: [RS256, ES256] }
      responses:
        "200":
          description: The JWT
          headers: *headers
          content: *text
        "400":
          <<: *error
          description: The body or its `Content-Type` is invalid, or the cluster does not sign with this algorithm
        "401": *needsSession
        "403":
          <<: *error
          description: The host lacks this audience, or the request comes from a web page or through an unknown proxy
        "405":
          <<: *error
          description: Identity tokens are off
        "429":
          <<: *error
          description: The host asks too often
        "503": *noQuorum

  /phone-home:
    post:
      operationId: reportBoot
      summary: Report the SSH host keys, as cloud-init's `phone_home` does
      security: []
      parameters:
        - name: instance_id
          in: query
          description: Overrides the form's `instance_id`, for a guest with a cloud-init drive
          schema: { type: string }
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required: [instance_id]
              properties:
                instance_id: { type: string }
                hostname: { type: string, maxLength: 255 }
                fqdn: { type: string, maxLength: 255 }
              patternProperties:
                ^pub_key_: { type: string, description: An SSH public key }
      responses: *reportResponses

  /openstack/{version}/password:
    parameters:
      - name: version
        in: path
        required: true
        schema: { type: string, pattern: '^(latest|\d{4}-\d\d-\d\d)$' }
    get:
      operationId: getPassword
      summary: Read the encrypted password that the host has reported
      responses:
        "200":
          description: The password in base64. It is empty until the host reports one
          headers: *headers
          content: *text
        "401": *needsSession
        "404":
          description: The client is not a host of a network that takes reports
          headers: *readHeaders
          content: *text
        "503": *noQuorum
    post:
      operationId: reportPassword
      summary: Report the encrypted password, as cloudbase-init does
      requestBody:
        required: true
        content:
          text/plain:
            schema: { type: string, contentEncoding: base64, maxLength: 1020 }
      responses:
        <<: *reportResponses
        "401": *needsSession

# Generated from GET /openapi.json by test/manual/routes.test.ts. `vitest -u` updates it.
openapi: 3.1.0
info:
  title: "metad: manage port"
  version: "1"
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
  schemas:
    Problem:
      type: object
      properties:
        code:
          type: integer
          format: int64
        message:
          type: string
        type:
          type: string
          enum:
            - ERROR
        details:
          $ref: "#/components/schemas/ProblemDetails"
      required:
        - code
        - message
        - type
    ProblemDetails:
      type: object
      properties:
        cause:
          type: string
          description: The description of the problem, without the parts that are in `position`, `parameter` and `advice`
        position:
          type: object
          properties:
            list:
              type: string
              enum:
                - if
                - do
            index:
              type: integer
              minimum: 0
              format: int64
          required:
            - list
            - index
          description: The position of the batch item that was refused
        parameter:
          type: string
          description: The refused parameter or header
        path:
          type: string
          description: The data path that the message refers to
        file:
          type: string
          description: The boot file that the message refers to. `cause` starts with this name
        advice:
          type: string
          description: The suggested next step, as human-readable text
        remedy:
          type: string
          description: "The suggested next step, as a code for programs: takeOver, takeData, overwrite, expose, exposeTenant, readHistory, listAnew, useRange, sessionOff, fillTarget, listWarnings, waitForBackup, retryLater, waitForLease, acquireLease. Later releases may add codes"
      required:
        - cause
      description: The structured parts of an error or warning. The wording of messages may change in any release
    Confirmation:
      type: object
      properties:
        code:
          type: number
          enum:
            - 200
        type:
          type: string
          enum:
            - OK
        message:
          type: string
      required:
        - code
        - type
    Rules:
      type: object
      additionalProperties:
        type:
          - array
          - "null"
        items:
          $ref: "#/components/schemas/Rule"
    Rule:
      type: object
      properties:
        path:
          type: string
        mode:
          type: integer
          enum:
            - 0
            - 1
          description: 1 allows reading the path; 0, null or an omitted mode forbids it
      required:
        - path
      additionalProperties: false
    NamePage:
      type: object
      properties:
        names:
          type: array
          items:
            type: string
          description: The names of the path's children. A name ends with a slash if it has children of its own
        cursor:
          type:
            - string
            - "null"
          description: The cursor for the next page; null on the last page. A page may be empty even if more pages follow
      required:
        - names
        - cursor
    MatchPage:
      type: object
      properties:
        matches:
          type: object
          additionalProperties:
            type: string
          description: Values by path. The path of a branch ends with a slash, and its value is empty
        hidden:
          type: array
          items:
            type: string
          description: The paths of the matches that are hidden values (such as /a while /a/b exists), if there are any
        cursor:
          type:
            - string
            - "null"
          description: The cursor for the next page; null on the last page. A page may be empty even if more pages follow
      required:
        - matches
        - cursor
    HiddenPage:
      type: object
      properties:
        values:
          type: object
          additionalProperties:
            type:
              - string
              - "null"
          description: The hidden values (such as /a while /a/b exists), by path. The first page also lists those above the requested path, as null if the caller may not read them
        cursor:
          type:
            - string
            - "null"
          description: The cursor for the next page; null on the last page. A page may be empty even if more pages follow
      required:
        - values
        - cursor
    ProfilePage:
      type: object
      properties:
        profiles:
          type: array
          items:
            $ref: "#/components/schemas/Profile"
        cursor:
          type:
            - string
            - "null"
      required:
        - profiles
        - cursor
    Profile:
      type: object
      properties:
        name:
          type: string
        tenant:
          type: string
        merge:
          type: boolean
          description: Whether the profile's user-data and vendor-data are merged with those of a host's earlier profiles. Shown only if set
        files:
          type: array
          items:
            type: string
        hosts:
          type: integer
          description: The number of hosts that use the profile. /v1/hosts?profile=NAME lists them
          format: int64
        warnings:
          type: array
          items:
            type: string
          description: Warnings about the profile's boot files. Omitted in lists of profiles
      required:
        - name
        - files
        - hosts
    ProfileInput:
      type: object
      properties:
        cloudInit:
          type: object
          additionalProperties: {}
          description: 'Replaces the boot files user-data, vendor-data, meta-data, network-config, network_data.json. Each is a string, or {"base64": "…"}'
        data:
          description: Replaces the profile's data at /profiles/NAME
        tenant:
          type: string
          description: The profile's owner; empty for none. A host of another tenant gets the profile only in a batch with `expose`
        merge:
          type: boolean
          description: Whether the profile's user-data and vendor-data are merged with those of a host's earlier profiles, instead of replacing them. Needs the scope "admin"
        takeData:
          type: boolean
          description: Let the tenant change, or keep the data of another tenant's removed record of this name
      additionalProperties: false
    RangePage:
      type: object
      properties:
        ranges:
          type: array
          items:
            $ref: "#/components/schemas/Range"
        cursor:
          type:
            - string
            - "null"
      required:
        - ranges
        - cursor
    Range:
      type: object
      properties:
        range:
          type: string
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
      required:
        - range
        - mapping
        - rules
    ExposurePage:
      type: object
      properties:
        exposures:
          type: array
          items:
            $ref: "#/components/schemas/Exposure"
        cursor:
          type:
            - string
            - "null"
      required:
        - exposures
        - cursor
    Exposure:
      type: object
      properties:
        reader:
          type: string
        paths:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
        confirmed:
          type: boolean
      required:
        - reader
        - paths
        - confirmed
    LeftoverPage:
      type: object
      properties:
        leftovers:
          type: array
          items:
            $ref: "#/components/schemas/Leftover"
        cursor:
          type:
            - string
            - "null"
      required:
        - leftovers
        - cursor
    Leftover:
      type: object
      properties:
        path:
          type: string
        tenant:
          type: string
        owned:
          type: boolean
      required:
        - path
        - tenant
        - owned
    HostPage:
      type: object
      properties:
        hosts:
          type: array
          items:
            $ref: "#/components/schemas/Host"
        cursor:
          type:
            - string
            - "null"
      required:
        - hosts
        - cursor
    Host:
      type: object
      properties:
        name:
          type: string
        id:
          type: string
          description: The unique id of this host record. It is never reused, not even for a new host with the same name
        instanceId:
          type: string
        tenant:
          type: string
          description: The owner of the host, such as a customer or a team; empty for none
        session:
          type: string
          enum:
            - "off"
            - reported
            - required
        merge:
          type: boolean
          description: Whether the host's user-data and vendor-data are merged with those of its profiles, instead of replacing them
        identity:
          type: object
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The audiences for which the guest may request identity tokens
            claims:
              type: object
              additionalProperties:
                type: string
              description: Additional JWT claims in the host's identity tokens
          required:
            - audiences
            - claims
        enrolled:
          $ref: "#/components/schemas/Enrolled"
        condition:
          $ref: "#/components/schemas/HostCondition"
        addresses:
          type: array
          items:
            type: string
          description: The host's IP addresses
        macs:
          type: array
          items:
            type: string
          description: The host's MAC addresses, if it has any
        networks:
          type: array
          items:
            type: string
          description: The networks of the host's IP addresses, and the networks that were added explicitly
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: For each network, a limit on what the next address of the host in that network may read. It is present if the host has released an address whose mapping and rules differed from those of the host, and contains the mapping and rules of that address
        profiles:
          type: array
          items:
            type: string
          description: The host's profiles. Later profiles override earlier ones
        profileFiles:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
          description: The boot files that the host inherits, each with the profiles that provide it. Omitted in lists of hosts
        files:
          type: array
          items:
            type: string
          description: The names of the host's own boot files
        warnings:
          type: array
          items:
            type: string
          description: Warnings about the host's boot files. Omitted in lists of hosts, and if the caller may not read the files
        macWarnings:
          type: array
          items:
            type: string
          description: Warnings about network configuration files that contain none of the host's MAC addresses
        differs:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The IP addresses whose mapping or rules differ from those of the host's first address
        macsDiffer:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The MAC addresses whose mapping or rules differ from those of the host's first address, if there are any
      required:
        - name
        - id
        - instanceId
        - addresses
        - networks
        - mapping
        - rules
        - files
        - differs
    Enrolled:
      type: object
      properties:
        network:
          type: string
        uuid:
          type: string
          description: For requests that come through a gateway, only the VM with this UUID gets the host's metadata
        vm:
          type: string
          description: The VM's name when it was enrolled. The VM's owner chose the name, and it need not be unique
        proof:
          type: string
          description: "The VM's fingerprint: an id from the hypervisor that stays the same when the VM's NICs or UUID change"
        fqdn:
          type: boolean
          description: True if the guest gets `vm` as its FQDN
      required:
        - network
        - uuid
        - vm
    HostCondition:
      type: object
      properties:
        code:
          type: string
          enum:
            - running
            - stopped
            - renamed
            - otherNic
            - otherUuid
            - noUuid
            - otherTenant
            - transient
            - gone
            - unknown
        message:
          type: string
        remedy:
          type:
            - string
            - "null"
        command:
          type:
            - string
            - "null"
          description: The command that `remedy` suggests, if it is safe to run unchanged
        vm:
          type:
            - object
            - "null"
          properties:
            gateway:
              type: string
            name:
              type: string
              description: The VM's current name, which can be any text
            uuid:
              type: string
            proof:
              type: string
            nics:
              type: array
              items:
                type: string
            own:
              type: boolean
              description: False if this could be another VM that has copied the host's MAC address or UUID
            drive:
              type: string
              enum:
                - snippet
                - plain
                - unknown
              description: The state of the VM's cloud-init drive. Absent if the VM has no such drive, or is stopped
          required:
            - gateway
            - name
            - uuid
            - proof
            - nics
            - own
      required:
        - code
        - message
        - remedy
        - command
        - vm
    Grant:
      type: object
      properties:
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
      required:
        - mapping
        - rules
    ClientPage:
      type: object
      properties:
        clients:
          type: array
          items:
            $ref: "#/components/schemas/UnnamedClient"
        cursor:
          type:
            - string
            - "null"
      required:
        - clients
        - cursor
    UnnamedClient:
      type: object
      properties:
        address:
          type: string
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
      required:
        - address
        - mapping
        - rules
    WrittenHost:
      type: object
      properties:
        name:
          type: string
        id:
          type: string
          description: The unique id of this host record. It is never reused, not even for a new host with the same name
        instanceId:
          type: string
        tenant:
          type: string
          description: The owner of the host, such as a customer or a team; empty for none
        session:
          type: string
          enum:
            - "off"
            - reported
            - required
        merge:
          type: boolean
          description: Whether the host's user-data and vendor-data are merged with those of its profiles, instead of replacing them
        identity:
          type: object
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The audiences for which the guest may request identity tokens
            claims:
              type: object
              additionalProperties:
                type: string
              description: Additional JWT claims in the host's identity tokens
          required:
            - audiences
            - claims
        enrolled:
          $ref: "#/components/schemas/Enrolled"
        condition:
          $ref: "#/components/schemas/HostCondition"
        addresses:
          type: array
          items:
            type: string
          description: The host's IP addresses
        macs:
          type: array
          items:
            type: string
          description: The host's MAC addresses, if it has any
        networks:
          type: array
          items:
            type: string
          description: The networks of the host's IP addresses, and the networks that were added explicitly
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: For each network, a limit on what the next address of the host in that network may read. It is present if the host has released an address whose mapping and rules differed from those of the host, and contains the mapping and rules of that address
        profiles:
          type: array
          items:
            type: string
          description: The host's profiles. Later profiles override earlier ones
        profileFiles:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
          description: The boot files that the host inherits, each with the profiles that provide it. Omitted in lists of hosts
        files:
          type: array
          items:
            type: string
          description: The names of the host's own boot files
        warnings:
          type: array
          items:
            type: string
          description: Warnings about the host's boot files. Omitted in lists of hosts, and if the caller may not read the files
        macWarnings:
          type: array
          items:
            type: string
          description: Warnings about network configuration files that contain none of the host's MAC addresses
        differs:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The IP addresses whose mapping or rules differ from those of the host's first address
        macsDiffer:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The MAC addresses whose mapping or rules differ from those of the host's first address, if there are any
    HostInput:
      type: object
      properties:
        addresses:
          type: array
          items:
            type: string
          maxItems: 256
          description: IP addresses, each as ADDRESS or ADDRESS@NETWORK. Required in a PUT, unless the body has "macs"
        macs:
          type: array
          items:
            type: string
          maxItems: 256
          description: MAC addresses, each as MAC or MAC@NETWORK
        networks:
          type: array
          items:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
          maxItems: 256
          description: Additional networks in which a credential with the scope "addresses" may add an address to the host
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: For each network, a limit on what the next address of the host in that network may read. It is present if the host has released an address whose mapping and rules differed from those of the host, and contains the mapping and rules of that address
        data:
          description: Replaces the host's data at /nodes/NAME
        cloudInit:
          type: object
          additionalProperties: {}
          description: 'Replaces the boot files user-data, vendor-data, meta-data, network-config, network_data.json. Each is a string, or {"base64": "…"}'
        profiles:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 16
          description: Replaces the host's list of profiles. Later profiles override earlier ones
        instanceId:
          type: string
        tenant:
          type: string
          description: The owner of the host, such as a customer or a team; empty for none
        session:
          type:
            - string
            - "null"
          enum:
            - "off"
            - reported
            - required
            - null
        merge:
          type: boolean
          description: Whether the host's user-data and vendor-data are merged with those of its profiles, instead of replacing them
        identity:
          type:
            - object
            - "null"
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The audiences for which the guest may request identity tokens
            claims:
              type: object
              additionalProperties:
                type: string
              description: Additional JWT claims in the host's identity tokens
          required:
            - audiences
          description: Lets the guest request identity tokens; null turns this off. Only an admin may change a host that has this setting
        reattach:
          type: object
          properties:
            uuid:
              type: string
              pattern: ^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$
            proof:
              type: string
              pattern: ^[\da-f]{32}$
          required:
            - uuid
          additionalProperties: false
          description: Attaches an enrolled host record to the VM with this UUID. Needs the scope "admin"
        takeOver:
          type: boolean
          description: Reassign the addresses to this host if they are already in use
        takeData:
          type: boolean
          description: Let the tenant change, or keep the data of another tenant's removed record of this name
      required:
        - addresses
      additionalProperties: false
    HostPatch:
      type: object
      properties:
        addresses:
          type: array
          items:
            type: string
          maxItems: 256
          description: IP addresses, each as ADDRESS or ADDRESS@NETWORK. Required in a PUT, unless the body has "macs"
        macs:
          type: array
          items:
            type: string
          maxItems: 256
          description: MAC addresses, each as MAC or MAC@NETWORK
        networks:
          type: array
          items:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
          maxItems: 256
          description: Additional networks in which a credential with the scope "addresses" may add an address to the host
        mapping:
          type: object
          additionalProperties:
            description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: The access rules. If null, the client may read all paths that its mapping points to
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: For each network, a limit on what the next address of the host in that network may read. It is present if the host has released an address whose mapping and rules differed from those of the host, and contains the mapping and rules of that address
        data:
          description: Replaces the host's data at /nodes/NAME
        cloudInit:
          type: object
          additionalProperties: {}
          description: 'Replaces the boot files user-data, vendor-data, meta-data, network-config, network_data.json. Each is a string, or {"base64": "…"}'
        profiles:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 16
          description: Replaces the host's list of profiles. Later profiles override earlier ones
        instanceId:
          type: string
        tenant:
          type: string
          description: The owner of the host, such as a customer or a team; empty for none
        session:
          type:
            - string
            - "null"
          enum:
            - "off"
            - reported
            - required
            - null
        merge:
          type: boolean
          description: Whether the host's user-data and vendor-data are merged with those of its profiles, instead of replacing them
        identity:
          type:
            - object
            - "null"
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The audiences for which the guest may request identity tokens
            claims:
              type: object
              additionalProperties:
                type: string
              description: Additional JWT claims in the host's identity tokens
          required:
            - audiences
          description: Lets the guest request identity tokens; null turns this off. Only an admin may change a host that has this setting
        reattach:
          type: object
          properties:
            uuid:
              type: string
              pattern: ^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$
            proof:
              type: string
              pattern: ^[\da-f]{32}$
          required:
            - uuid
          additionalProperties: false
          description: Attaches an enrolled host record to the VM with this UUID. Needs the scope "admin"
        takeOver:
          type: boolean
          description: Reassign the addresses to this host if they are already in use
        takeData:
          type: boolean
          description: Let the tenant change, or keep the data of another tenant's removed record of this name
      additionalProperties: false
    FleetCounts:
      type: object
      properties:
        hosts:
          type: integer
          format: int64
        ranges:
          type: integer
          format: int64
        networks:
          type: array
          items:
            type: object
            properties:
              name:
                type: string
              hosts:
                type: integer
                format: int64
              ranges:
                type: integer
                format: int64
            required:
              - name
              - hosts
              - ranges
        truncated:
          type: boolean
          description: Whether there are more than 10000 networks
      required:
        - hosts
        - ranges
        - networks
        - truncated
    FleetActivity:
      type: object
      properties:
        hosts:
          type: array
          items:
            type: object
            properties:
              id:
                type: string
              name:
                type: string
              asked:
                type:
                  - string
                  - "null"
                format: date-time
                description: The time of the host's last request in any node's request log
              status:
                type:
                  - integer
                  - "null"
                description: The HTTP status of the last request
                format: int64
              waiting:
                type: boolean
                description: Whether the host has an open long poll or stream
              reported:
                type:
                  - string
                  - "null"
                format: date-time
                description: When the guest reported its boot
              mayReport:
                type: boolean
                description: Whether one of the host's networks allows boot reports
            required:
              - id
              - name
              - asked
              - status
              - waiting
              - reported
              - mayReport
        complete:
          type: boolean
          description: False if a cluster member did not respond, or has lost part of its request log
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The cluster members that did not respond to the query
      required:
        - hosts
        - complete
        - silent
    FleetStates:
      type: object
      properties:
        total:
          type: object
          properties:
            hosts:
              type: integer
              format: int64
            served:
              type: integer
              format: int64
            refused:
              type: integer
              format: int64
            silent:
              type: integer
              format: int64
            failed:
              type: integer
              description: The number of guests, in any state, that report that they could not apply a change
              format: int64
            causes:
              type: array
              items:
                type: object
                properties:
                  cause:
                    type: string
                    enum:
                      - tokenMissing
                      - tokenInvalid
                      - proxy
                      - neutron
                      - noAccess
                      - unregistered
                      - unavailable
                      - overloaded
                      - noBootFiles
                      - gateway
                  count:
                    type: integer
                    format: int64
                required:
                  - cause
                  - count
              description: The causes of refusals, most common first
          required:
            - hosts
            - served
            - refused
            - silent
            - failed
            - causes
        networks:
          type: array
          items:
            type: object
            properties:
              hosts:
                type: integer
                format: int64
              served:
                type: integer
                format: int64
              refused:
                type: integer
                format: int64
              silent:
                type: integer
                format: int64
              failed:
                type: integer
                description: The number of guests, in any state, that report that they could not apply a change
                format: int64
              causes:
                type: array
                items:
                  type: object
                  properties:
                    cause:
                      type: string
                      enum:
                        - tokenMissing
                        - tokenInvalid
                        - proxy
                        - neutron
                        - noAccess
                        - unregistered
                        - unavailable
                        - overloaded
                        - noBootFiles
                        - gateway
                    count:
                      type: integer
                      format: int64
                  required:
                    - cause
                    - count
                description: The causes of refusals, most common first
              name:
                type: string
            required:
              - hosts
              - served
              - refused
              - silent
              - failed
              - causes
              - name
        withoutHost:
          type: array
          items:
            type: object
            properties:
              network:
                type: string
              refused:
                type: integer
                format: int64
            required:
              - network
              - refused
          description: The number of refused addresses without a host in each network, highest first
        tenants:
          type: array
          items:
            type: string
          description: The names of up to 1000 tenants
        truncated:
          type: boolean
          description: Whether there are more than 10000 networks
        surveyed:
          type: string
          format: date-time
          description: When the cluster members were queried
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The cluster members that did not respond to the query
      required:
        - total
        - networks
        - withoutHost
        - tenants
        - truncated
        - surveyed
        - silent
    RosterPage:
      type: object
      properties:
        hosts:
          type: array
          items:
            type: object
            properties:
              name:
                type: string
              id:
                type: string
                description: The unique id of this host record. It is never reused, not even for a new host with the same name
              instanceId:
                type: string
              tenant:
                type: string
                description: The owner of the host, such as a customer or a team; empty for none
              session:
                type: string
                enum:
                  - "off"
                  - reported
                  - required
              merge:
                type: boolean
                description: Whether the host's user-data and vendor-data are merged with those of its profiles, instead of replacing them
              identity:
                type: object
                properties:
                  audiences:
                    type: array
                    items:
                      type: string
                    description: The audiences for which the guest may request identity tokens
                  claims:
                    type: object
                    additionalProperties:
                      type: string
                    description: Additional JWT claims in the host's identity tokens
                required:
                  - audiences
                  - claims
              enrolled:
                $ref: "#/components/schemas/Enrolled"
              condition:
                $ref: "#/components/schemas/HostCondition"
              addresses:
                type: array
                items:
                  type: string
                description: The host's IP addresses
              macs:
                type: array
                items:
                  type: string
                description: The host's MAC addresses, if it has any
              networks:
                type: array
                items:
                  type: string
                description: The networks of the host's IP addresses, and the networks that were added explicitly
              mapping:
                type: object
                additionalProperties:
                  description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
              rules:
                type:
                  - array
                  - "null"
                items:
                  $ref: "#/components/schemas/Rule"
                description: The access rules. If null, the client may read all paths that its mapping points to
              next:
                type: object
                additionalProperties:
                  $ref: "#/components/schemas/Grant"
                description: For each network, a limit on what the next address of the host in that network may read. It is present if the host has released an address whose mapping and rules differed from those of the host, and contains the mapping and rules of that address
              profiles:
                type: array
                items:
                  type: string
                description: The host's profiles. Later profiles override earlier ones
              profileFiles:
                type: object
                additionalProperties:
                  type: array
                  items:
                    type: string
                description: The boot files that the host inherits, each with the profiles that provide it. Omitted in lists of hosts
              files:
                type: array
                items:
                  type: string
                description: The names of the host's own boot files
              warnings:
                type: array
                items:
                  type: string
                description: Warnings about the host's boot files. Omitted in lists of hosts, and if the caller may not read the files
              macWarnings:
                type: array
                items:
                  type: string
                description: Warnings about network configuration files that contain none of the host's MAC addresses
              differs:
                type: object
                additionalProperties:
                  $ref: "#/components/schemas/Grant"
                description: The IP addresses whose mapping or rules differ from those of the host's first address
              macsDiffer:
                type: object
                additionalProperties:
                  $ref: "#/components/schemas/Grant"
                description: The MAC addresses whose mapping or rules differ from those of the host's first address, if there are any
              standing:
                type:
                  - object
                  - "null"
                properties:
                  state:
                    type: string
                    enum:
                      - served
                      - refused
                      - silent
                  cause:
                    type:
                      - string
                      - "null"
                    enum:
                      - tokenMissing
                      - tokenInvalid
                      - proxy
                      - neutron
                      - noAccess
                      - unregistered
                      - unavailable
                      - overloaded
                      - noBootFiles
                      - gateway
                      - null
                    description: Why the guest is refused
                  asked:
                    type:
                      - string
                      - "null"
                    format: date-time
                    description: When the guest was last served or refused
                  failure:
                    type:
                      - object
                      - "null"
                    properties:
                      version:
                        type: integer
                        format: int64
                      step:
                        type: string
                        enum:
                          - render
                          - check
                          - install
                          - reload
                      path:
                        type: string
                    required:
                      - version
                      - step
                      - path
                required:
                  - state
                  - cause
                  - asked
                  - failure
                description: The status of the guest. Null until the cluster members have been queried once
              vm:
                type: object
                properties:
                  gateway:
                    type: string
                  name:
                    type: string
                    description: The hypervisor's name for the VM. May contain arbitrary text
                  uuid:
                    type:
                      - string
                      - "null"
                  product:
                    type:
                      - string
                      - "null"
                    description: The SMBIOS product name. May contain arbitrary text
                  drive:
                    type: string
                    enum:
                      - snippet
                      - plain
                      - unknown
                    description: Whether the VM's cloud-init drive has metad's snippet, which makes the guest fetch its boot files from metad. Absent without a drive
                  reboot:
                    type: string
                    enum:
                      - safe
                      - at-risk
                      - unknown
                    description: Whether a cloud-init guest can safely reboot while the cluster is unreachable
                  cause:
                    type:
                      - string
                      - "null"
                    description: Why `reboot` is `at-risk` or `unknown`
                  remedy:
                    type:
                      - string
                      - "null"
                required:
                  - gateway
                  - name
                  - uuid
                  - product
                  - reboot
                  - cause
                  - remedy
                description: The host's running VM, if a gateway reports one
            required:
              - name
              - id
              - instanceId
              - addresses
              - networks
              - mapping
              - rules
              - files
              - differs
              - standing
        cursor:
          type:
            - string
            - "null"
        total:
          type: integer
          description: The number of matching hosts on all pages. Absent with the default sort order
          format: int64
        surveyed:
          type:
            - string
            - "null"
          format: date-time
          description: When the cluster members were queried
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The cluster members that did not respond to the query
      required:
        - hosts
        - cursor
        - surveyed
        - silent
    ReportPage:
      type: object
      properties:
        reports:
          type: array
          items:
            $ref: "#/components/schemas/Report"
        cursor:
          type:
            - string
            - "null"
      required:
        - reports
        - cursor
    Report:
      type: object
      properties:
        name:
          type: string
        instanceId:
          type: string
        addresses:
          type: array
          items:
            type: string
        macs:
          type: array
          items:
            type: string
        allowed:
          type: boolean
          description: Whether one of the networks of the host allows reports
        boot:
          type:
            - object
            - "null"
          properties:
            time:
              type: string
              format: date-time
            address:
              type: string
              description: The address that sent the report
            hostname:
              type: string
            fqdn:
              type: string
            keys:
              type: array
              items:
                type: string
          required:
            - time
            - address
            - hostname
            - fqdn
            - keys
          description: From cloud-init's phone_home. The keys are the SSH host keys
        password:
          type:
            - object
            - "null"
          properties:
            time:
              type: string
              format: date-time
            address:
              type: string
              description: The address that sent the report
            encrypted:
              type: string
          required:
            - time
            - address
            - encrypted
      required:
        - name
        - instanceId
        - addresses
        - allowed
        - boot
        - password
    GroupPage:
      type: object
      properties:
        groups:
          type: array
          items:
            $ref: "#/components/schemas/Group"
        cursor:
          type:
            - string
            - "null"
      required:
        - groups
        - cursor
    Group:
      type: object
      properties:
        name:
          type: string
        profile:
          type:
            - string
            - "null"
        hosts:
          type: array
          items:
            type: string
        tenant:
          type: string
        presence:
          type:
            - string
            - "null"
          description: The branch that has one value for each present member
        ttl:
          type: integer
          description: The seconds after which a silent member becomes absent
          format: int64
        slots:
          type:
            - integer
            - "null"
          description: How many members may reload at once
          format: int64
        slotTimeout:
          type: integer
          description: The seconds after which a silent member loses its slot
          format: int64
        holders:
          type: array
          items:
            type: object
            properties:
              host:
                type: string
              since:
                type: string
                format: date-time
            required:
              - host
              - since
          description: The members that hold a reload slot
        warning:
          type:
            - string
            - "null"
          description: Why the group does not work as declared, or why silent members are kept
      required:
        - name
        - profile
        - hosts
        - tenant
        - presence
        - ttl
        - slots
        - slotTimeout
        - holders
        - warning
    GroupMemberPage:
      type: object
      properties:
        group-members:
          type: array
          items:
            $ref: "#/components/schemas/GroupMember"
        cursor:
          type:
            - string
            - "null"
      required:
        - group-members
        - cursor
    GroupMember:
      type: object
      properties:
        host:
          type: string
        state:
          type: string
          enum:
            - present
            - absent
            - member
            - excluded
          description: "`member`: the group has no presence. `excluded`: the host has another tenant, or another group takes precedence"
        since:
          type:
            - string
            - "null"
          format: date-time
          description: Since when the host has been present
      required:
        - host
        - state
        - since
    Condition:
      type: object
      properties:
        tree:
          type: string
          enum:
            - data
            - mapping
            - rule
            - host
            - range
            - profile
            - exposure
          default: data
        path:
          type: string
        version:
          type: integer
          exclusiveMinimum: 0
          format: int64
        absent:
          type: boolean
          enum:
            - true
        present:
          type: boolean
          enum:
            - true
        equals:
          type: string
      required:
        - path
      additionalProperties: false
      description: Has exactly one of version, absent, present and equals
    Operation:
      type: object
      properties:
        put:
          type: string
        post:
          type: string
        patch:
          type: string
        delete:
          type: string
        value: {}
        subs:
          type: array
          items:
            type: string
        hosts:
          type: array
          items:
            type: string
      additionalProperties: false
      description: "One write of a batch: put, post or patch with a value, or delete without a value"
    WritePreview:
      type: object
      properties:
        changes:
          type: array
          items:
            $ref: "#/components/schemas/Change"
          description: The changes that the write would make, limited to those that the caller may read
        records:
          type: array
          items:
            $ref: "#/components/schemas/RecordChange"
        truncated:
          type: boolean
          description: Whether there are more changes than these
        warnings:
          type: array
          items:
            type: string
        warningDetails:
          type: array
          items:
            anyOf:
              - $ref: "#/components/schemas/ProblemDetails"
              - type: "null"
          description: The details of each item in `warnings`. Absent if no warning has details
        undo:
          type: boolean
          description: Whether the write could be undone
        reach:
          type: object
          properties:
            hosts:
              type: integer
              format: int64
            addresses:
              type: integer
              format: int64
            ranges:
              type: integer
              format: int64
            exact:
              type: boolean
            refused:
              type: integer
              description: The number of guests that sent a request in the last 24 hours, and that would be refused after the write
              format: int64
            refusedExact:
              type: boolean
              description: False if the request logs are incomplete, so `refused` may be too low
          required:
            - hosts
            - addresses
            - ranges
            - exact
            - refused
            - refusedExact
          description: How many hosts, addresses and ranges the write affects. Present with `reach=true`, if the caller may read hosts and rules
        effects:
          type: array
          items:
            type: object
            properties:
              host:
                type:
                  - string
                  - "null"
              address:
                type:
                  - string
                  - "null"
              range:
                type:
                  - string
                  - "null"
              gains:
                type: object
                properties:
                  count:
                    type: integer
                    format: int64
                  paths:
                    type: array
                    items:
                      type: string
                    description: The paths of the first 50 values
                  exact:
                    type: boolean
                    description: False if the node has not checked all values, so `count` may be too low
                required:
                  - count
                  - paths
                  - exact
              losses:
                type: object
                properties:
                  count:
                    type: integer
                    format: int64
                  paths:
                    type: array
                    items:
                      type: string
                    description: The paths of the first 50 values
                  exact:
                    type: boolean
                    description: False if the node has not checked all values, so `count` may be too low
                required:
                  - count
                  - paths
                  - exact
            required:
              - host
              - address
              - range
              - gains
              - losses
          description: "With `reach`: the existing values that each client would gain or lose access to"
        effectsTruncated:
          type: boolean
          description: Whether `effects` is incomplete, because too many mappings and rules change
        emptyTargets:
          type: array
          items:
            type: string
          description: "With `reach`: up to 20 paths that mappings would newly point to, but that have no data"
      required:
        - changes
        - truncated
        - warnings
        - undo
    Change:
      type: object
      properties:
        kind:
          type: string
          enum:
            - data
            - mapping
            - rule
        path:
          type: string
        before: {}
        after: {}
        beforeLayers:
          type: array
          items:
            type: string
          description: The mapping key's target paths (layers), if the key merges several paths
        afterLayers:
          type: array
          items:
            type: string
          description: The mapping key's target paths (layers), if the key merges several paths
      required:
        - kind
        - path
    RecordChange:
      type: object
      properties:
        kind:
          type: string
          enum:
            - host
            - file
            - session
            - range
            - network
            - profile
            - tenant
            - exposure
        path:
          type: string
        before: {}
        after: {}
      required:
        - kind
        - path
    Lease:
      type: object
      properties:
        name:
          type: string
        id:
          type: string
          description: The value for the headers X-Metad-If-Lease and X-Metad-Lease
        token:
          type: integer
          description: The fencing token, which is higher for each acquisition
          format: int64
        holder:
          type: string
        ttl:
          type: number
        remaining:
          type: number
          description: About how many seconds the lease lasts without another renewal
        waiters:
          type: array
          items:
            type: string
          description: The holder names of the waiting clients, the next one first
        values:
          type: array
          items:
            type: string
          description: The paths of the lease's values that the sender may read
      required:
        - name
        - id
        - token
        - holder
        - ttl
        - remaining
        - waiters
        - values
    Explanation:
      type: object
      properties:
        version:
          type: integer
          format: int64
        ip:
          type: string
        host:
          type:
            - string
            - "null"
        network:
          type: string
        range:
          type:
            - string
            - "null"
        tenant:
          type: string
        exposed:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
        bootFiles:
          type: array
          items:
            type: string
        profileFiles:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
          description: The boot files that the host inherits, each with the profiles that provide it. Omitted in lists of hosts
        path:
          type: string
        rules:
          type:
            - integer
            - "null"
          format: int64
        mapping:
          type:
            - integer
            - "null"
          format: int64
        branches:
          type: array
          items:
            type: object
            properties:
              path:
                type: string
              data:
                type: string
              layer:
                type: integer
                format: int64
              leaves:
                type: array
                items:
                  type: object
                  properties:
                    path:
                      type: string
                    data:
                      type: string
                    visible:
                      type: boolean
                    shadowedBy:
                      type: string
                  required:
                    - path
                    - data
                    - visible
                  additionalProperties: {}
            required:
              - path
              - data
              - leaves
            additionalProperties: {}
        truncated:
          type: boolean
        refusals:
          type: array
          items:
            type: object
            properties:
              cause:
                type: string
              status:
                type: integer
                format: int64
              certain:
                type: boolean
              reason:
                type: string
            required:
              - cause
              - status
              - certain
              - reason
          description: The reasons for which the metadata port may refuse the client. `answer` is the response if none of them applies
        answer:
          type: object
          properties:
            status:
              type: integer
              format: int64
            document: {}
            truncated:
              type: boolean
          required:
            - status
            - truncated
      required:
        - version
        - ip
        - host
        - network
        - range
        - path
        - rules
        - mapping
        - branches
        - truncated
        - refusals
        - answer
    ReaderPage:
      type: object
      properties:
        readers:
          type: array
          items:
            $ref: "#/components/schemas/Reader"
        cursor:
          type:
            - string
            - "null"
      required:
        - readers
        - cursor
    Reader:
      type: object
      properties:
        host:
          type:
            - string
            - "null"
        address:
          type:
            - string
            - "null"
          description: The address that can read the path. Null for a range, and for a host that will be able to read the path once it gets an address
        range:
          type:
            - string
            - "null"
        value:
          type:
            - string
            - "null"
          description: The path of one value that the reader can see. Null if the reader sees only boot files
        keys:
          type: array
          items:
            type: string
          description: "Where the requested data appears for this reader (a host, address or range): up to 16 keys of its /self mapping"
        rule:
          type:
            - string
            - "null"
          description: The path of the rule that allows `value`. Null if the reader has no rules
        bootFiles:
          type: array
          items:
            type: string
          description: The reader's boot files at or below the path
      required:
        - host
        - address
        - range
        - value
        - keys
        - rule
        - bootFiles
    GuestRequests:
      type: object
      properties:
        requests:
          type: array
          items:
            $ref: "#/components/schemas/GuestRequest"
        truncated:
          type: boolean
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The cluster members that did not respond to the query
        gaps:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              cause:
                type: string
                enum:
                  - restart
                  - removal
                  - limit
              time:
                type: string
                format: date-time
            required:
              - node
              - cause
              - time
          description: Gaps in the request logs of the nodes. Requests before the time of a gap may be missing
      required:
        - requests
        - truncated
        - silent
        - gaps
    GuestRequest:
      type: object
      properties:
        time:
          type: string
          format: date-time
          description: The time of the last response, or of the start of an open request
        node:
          type: integer
          format: int64
        address:
          type: string
        identified:
          type: boolean
          description: False if the request did not identify a client. `address` is then the address of the proxy
        host:
          type:
            - string
            - "null"
          description: The host that has the address, if it already had the address at the time of the request. For a read from an earlier address, the requested host
        gateway:
          type: string
          description: "For a MAC address: the gateway through which this request came"
        vm:
          type: string
          description: The hypervisor's name for the VM. May contain arbitrary text
        uuid:
          type: string
          description: The UUID of the VM
        method:
          type: string
        path:
          type: string
          description: The requested path, without the query string. May contain arbitrary text from the guest
        kind:
          type: string
          enum:
            - read
            - wait
            - stream
        status:
          type:
            - integer
            - "null"
          description: Null before the first response
          format: int64
        version:
          type: integer
          format: int64
        waiting:
          type: boolean
        count:
          type: integer
          format: int64
        reason:
          type:
            - string
            - "null"
          description: Why the request was refused
        notEnrolled:
          type: object
          properties:
            cause:
              type: string
              maxLength: 128
              description: A code that never changes. Later releases may add codes
            host:
              type: string
              maxLength: 253
            nic:
              type: string
              maxLength: 128
            network:
              type: string
              maxLength: 128
            limit:
              type: integer
              minimum: 0
              format: int64
            message:
              type: string
              maxLength: 160
          required:
            - cause
          description: "If the VM was not enrolled: the reason, as a code with details"
        claim:
          anyOf:
            - type: object
              properties:
                applied:
                  type: integer
                  format: int64
              required:
                - applied
            - type: object
              properties:
                failed:
                  type: integer
                  format: int64
                step:
                  type: string
                  enum:
                    - render
                    - check
                    - install
                    - reload
              required:
                - failed
                - step
          description: The guest's latest report that it has applied a version of this path, or has failed to
      required:
        - time
        - node
        - address
        - identified
        - host
        - method
        - path
        - kind
        - status
        - version
        - waiting
        - count
        - reason
    GuestCounts:
      type: object
      properties:
        networks:
          type: array
          items:
            type: object
            properties:
              network:
                type: string
              served:
                type: integer
                description: "Served guests: hosts, and addresses without a host"
                format: int64
              refused:
                type: integer
                description: Refused guests
                format: int64
              causes:
                type: array
                items:
                  type: object
                  properties:
                    cause:
                      type: string
                      enum:
                        - tokenMissing
                        - tokenInvalid
                        - proxy
                        - neutron
                        - noAccess
                        - unregistered
                        - unavailable
                        - overloaded
                        - noBootFiles
                        - gateway
                    count:
                      type: integer
                      format: int64
                  required:
                    - cause
                    - count
                description: The causes of refusals, most common first
              lockedOut:
                type: boolean
                description: Whether so many guests are refused that `metadctl check health` shows a warning
              failed:
                type: integer
                description: The number of guests, in any state, that report that they could not apply a change
                format: int64
              steps:
                type: array
                items:
                  type: object
                  properties:
                    step:
                      type: string
                      enum:
                        - render
                        - check
                        - install
                        - reload
                    count:
                      type: integer
                      format: int64
                  required:
                    - step
                    - count
                description: The number of guests that failed at each step of applying a change, highest first
              hosts:
                type: object
                properties:
                  served:
                    type: integer
                    format: int64
                  refused:
                    type: integer
                    format: int64
                  silent:
                    type: integer
                    format: int64
                  failed:
                    type: integer
                    format: int64
                required:
                  - served
                  - refused
                  - silent
                  - failed
                description: The number of guests in each state, for guests that are registered as hosts
              addressesWithoutHost:
                type: object
                properties:
                  served:
                    type: integer
                    format: int64
                  refused:
                    type: integer
                    format: int64
                  silent:
                    type: integer
                    format: int64
                  failed:
                    type: integer
                    format: int64
                required:
                  - served
                  - refused
                  - silent
                  - failed
                description: The number of guests in each state, for guests that are not registered as hosts. A guest without recent requests is included only if it has reported a failure
            required:
              - network
              - served
              - refused
              - causes
              - lockedOut
              - failed
              - steps
              - hosts
              - addressesWithoutHost
        truncated:
          type: boolean
          description: Whether there are more than 1000 networks
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The cluster members that did not respond to the query
        misspelledRules:
          type: array
          items:
            type: string
          description: Describes up to 10 stored rules that a write would refuse as misspelled. Absent if there are none, or if the caller may not read rules
      required:
        - networks
        - truncated
        - silent
    Rollout:
      type: object
      properties:
        version:
          type: integer
          format: int64
        complete:
          type: boolean
          description: True if no host is `behind` or `unknown`. With `applied`, no host may be `failed` or `delivered` either
        exact:
          type: boolean
          description: False if the history does not record what this version, or a later version, changed
        unkept:
          type:
            - integer
            - "null"
          description: "If `exact` is false: the version whose changes are not recorded"
          format: int64
        supersededBy:
          type:
            - integer
            - "null"
          description: A later version that has replaced a change before a host received it. The rollout can then never complete
          format: int64
        counts:
          type: object
          properties:
            delivered:
              type: integer
              format: int64
            behind:
              type: integer
              format: int64
            idle:
              type: integer
              format: int64
            unknown:
              type: integer
              format: int64
            absent:
              type: integer
              description: The absent members of groups, for which the rollout does not wait. Omitted if there are none
              format: int64
            applied:
              type: integer
              description: The number of hosts that have applied the version. This count and `failed` are present only with applied=true
              format: int64
            failed:
              type: integer
              format: int64
          required:
            - delivered
            - behind
            - idle
            - unknown
        failingBefore:
          type: integer
          description: "Only with `applied`: how many of the failed hosts were failing before this version"
          format: int64
        hosts:
          type: array
          items:
            $ref: "#/components/schemas/RolloutHost"
        truncated:
          type: boolean
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
                format: int64
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The cluster members that did not respond to the query
      required:
        - version
        - complete
        - exact
        - unkept
        - supersededBy
        - counts
        - hosts
        - truncated
        - silent
    RolloutHost:
      type: object
      properties:
        state:
          type: string
          enum:
            - delivered
            - behind
            - idle
            - unknown
            - absent
            - applied
            - failed
        host:
          type:
            - string
            - "null"
        address:
          type:
            - string
            - "null"
          description: The address of the guest. Null for a whole range, and for a host that has no address and has sent no request
        range:
          type:
            - string
            - "null"
        node:
          type:
            - integer
            - "null"
          description: The node that served the request that determines `state`. `path`, `version`, `time` and `waiting` describe the same request
          format: int64
        path:
          type:
            - string
            - "null"
        version:
          type:
            - integer
            - "null"
          description: The last version that was sent for this path
          format: int64
        time:
          type:
            - string
            - "null"
          format: date-time
        waiting:
          type: boolean
        reason:
          type:
            - string
            - "null"
          description: Why the state is `unknown`, or why the host's last request was refused
        supersededBy:
          type:
            - integer
            - "null"
          description: The later version that replaced the change before this host received it
          format: int64
        claim:
          anyOf:
            - type: object
              properties:
                applied:
                  type: integer
                  format: int64
              required:
                - applied
            - type: object
              properties:
                failed:
                  type: integer
                  format: int64
                step:
                  type: string
                  enum:
                    - render
                    - check
                    - install
                    - reload
              required:
                - failed
                - step
            - type: "null"
          description: "Only with `applied`: the guest's latest report of an applied or failed version for this path"
        failingSince:
          type:
            - integer
            - "null"
          description: "Only with `applied`: the earlier version since which a failed host has been failing"
          format: int64
        lockedOut:
          type: boolean
          description: "Only with `applied`: whether a failed host has lost its access to the metadata"
      required:
        - state
        - host
        - address
        - range
        - node
        - path
        - version
        - time
        - waiting
        - reason
        - supersededBy
    HistoryEntry:
      type: object
      properties:
        version:
          type: integer
          format: int64
        time:
          type: string
          format: date-time
        author:
          type: string
        undo:
          type: boolean
        undid:
          type: integer
          description: The version that this one has undone. Only the last 1000 undos have it
          format: int64
        changed:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Change"
        trimmed:
          type: boolean
          description: Whether `changed` is null because the version is older than the history
        records:
          type: array
          items:
            $ref: "#/components/schemas/RecordChange"
        erased:
          type: array
          items:
            type: object
            properties:
              kind:
                type: string
                enum:
                  - data
                  - file
              path:
                type: string
              after: {}
            required:
              - kind
              - path
          description: Further changes, whose old values were erased
        within:
          type: array
          items:
            type: object
            properties:
              kind:
                type: string
                enum:
                  - data
                  - mapping
              path:
                type: string
            required:
              - kind
              - path
        owners:
          type: object
          additionalProperties:
            type: string
          description: For each address in `changed`, the host that has had the address from this version until now
      required:
        - version
        - time
        - author
        - undo
        - changed
    ErasePreview:
      type: object
      properties:
        path:
          type: string
        versions:
          type: integer
          description: The number of versions with old values at or below the path
          format: int64
        present:
          type: boolean
          description: Whether the path has current values. An erase does not remove them
        hidden:
          type: object
          properties:
            count:
              type: integer
              format: int64
            erased:
              type: boolean
              description: "Always true: an erase removes the hidden values"
          required:
            - count
            - erased
          description: The hidden values, if there are any. A value such as /a is hidden while a value such as /a/b exists
      required:
        - path
        - versions
        - present
    NetworkPage:
      type: object
      properties:
        networks:
          type: array
          items:
            $ref: "#/components/schemas/Network"
        cursor:
          type:
            - string
            - "null"
      required:
        - networks
        - cursor
    Network:
      type: object
      properties:
        name:
          type: string
        proxies:
          type: array
          items:
            type: string
          maxItems: 32
          default: []
          description: Addresses and ranges of the proxies that may specify this network in X-Metad-Network
        maxLag:
          type:
            - number
            - "null"
          minimum: 0
          maximum: 86400
          description: "Seconds that a node may lag behind the leader and still serve this network. null: no limit"
        session:
          type:
            - string
            - "null"
          enum:
            - "off"
            - reported
            - required
            - null
          description: "Whether reads need a session token, unless the client or its host has its own session mode. null: the cluster's default"
        neutron:
          type: boolean
          default: false
          description: Whether OpenStack's metadata proxy may request metadata for this network's hosts
        reports:
          type: boolean
          default: false
          description: Whether guests in this network may report that they have booted, and post their SSH host keys and password
        holdUnregistered:
          type: boolean
          description: Whether an unregistered guest gets 503 instead of 404 for its boot files, so that it retries until it is registered. Shown only if true. If a write omits this setting, it stays unchanged
        enroll:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 64
          description: "When an unregistered VM requests boot files through a gateway, it is enrolled (registered automatically) as a host with these profiles. Empty: no enrollment. Shown only if set. If a write omits this setting, it stays unchanged"
        enrollChoices:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 64
          description: Optional profiles. When a VM is enrolled, it also gets each of these profiles whose name matches one of the VM's tags. Shown only if set. If a write omits this setting, it stays unchanged
        enrollLimit:
          type:
            - integer
            - "null"
          minimum: 1
          maximum: 10000
          description: "The maximum number of enrolled hosts in this network. null: 1000. Shown only if set. If a write omits this setting, it stays unchanged"
        enrollFqdn:
          type: boolean
          description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. If a write omits this setting, it stays unchanged
        tenant:
          type: string
          pattern: ^\P{C}{0,255}$/u
          description: The network's owner, which becomes the tenant of each newly enrolled host; empty for none. Shown only if set. If a write omits this setting, it stays unchanged
      required:
        - name
    Gateway:
      type: object
      properties:
        name:
          type: string
        networks:
          type: array
          items:
            type: string
        managedBridges:
          type: array
          items:
            type: string
            pattern: ^[\w*][\w.+*-]{0,14}$
          maxItems: 16
          description: Patterns of the bridges on which the gateway may be assigned networks
        fingerprint:
          type: string
          description: The SHA-256 of the public key (SPKI), in hex
        created:
          type: string
          format: date-time
        expires:
          type:
            - string
            - "null"
          format: date-time
        warnings:
          type: array
          items:
            type: string
          description: "Only when a key is added: warnings about bridges and VLANs that the new key omits, or moves to another tenant"
      required:
        - name
        - networks
        - fingerprint
        - created
        - expires
    Sessions:
      type: object
      properties:
        default:
          type: string
          enum:
            - "off"
            - reported
            - required
        clients:
          type: object
          additionalProperties:
            type: string
            enum:
              - "off"
              - reported
              - required
        withoutToken:
          type: array
          items:
            type: object
            properties:
              client:
                type: string
              requests:
                type: integer
                format: int64
              lastSeen:
                type: string
                format: date-time
            required:
              - client
              - requests
              - lastSeen
          description: Clients that this node has seen without a valid token, the latest first
      required:
        - default
        - clients
        - withoutToken
    Identity:
      type: object
      properties:
        settings:
          type:
            - object
            - "null"
          properties:
            issuer:
              type: string
            algorithms:
              type: array
              items:
                type: string
                enum:
                  - RS256
                  - ES256
            lifetime:
              type: integer
              format: int64
            rotation:
              type: integer
              format: int64
          required:
            - issuer
            - algorithms
            - lifetime
            - rotation
          description: The issuer's settings. null if identity tokens are turned off
        keys:
          type: array
          items:
            type: object
            properties:
              id:
                type: string
              node:
                type: integer
                format: int64
              algorithm:
                type: string
                enum:
                  - RS256
                  - ES256
              state:
                type: string
                enum:
                  - next
                  - signing
                  - retired
              published:
                type: string
                format: date-time
              signsUntil:
                type: string
                format: date-time
              expires:
                type: string
                format: date-time
                description: When the key is removed from the published key set
            required:
              - id
              - node
              - algorithm
              - state
              - published
              - signsUntil
              - expires
      required:
        - settings
        - keys
    OwnCredential:
      type: object
      properties:
        name:
          type:
            - string
            - "null"
        scopes:
          $ref: "#/components/schemas/Scopes"
      required:
        - name
        - scopes
    Scopes:
      type: object
      properties:
        read:
          anyOf:
            - type: boolean
              enum:
                - true
            - type: array
              items:
                type: string
                pattern: ^\/
              minItems: 1
              maxItems: 100
        write:
          anyOf:
            - type: boolean
              enum:
                - true
            - type: array
              items:
                type: string
                pattern: ^\/
              minItems: 1
              maxItems: 100
        rules:
          type: boolean
          enum:
            - true
        addresses:
          anyOf:
            - type: boolean
              enum:
                - true
            - type: array
              items:
                type: string
              minItems: 1
              maxItems: 100
        metrics:
          type: boolean
          enum:
            - true
        backup:
          type: boolean
          enum:
            - true
        membership:
          type: boolean
          enum:
            - true
        admin:
          type: boolean
          enum:
            - true
      additionalProperties: false
    Credential:
      type: object
      properties:
        name:
          type: string
        type:
          type: string
          enum:
            - token
            - certificate
        scopes:
          $ref: "#/components/schemas/Scopes"
        created:
          type: string
          format: date-time
        expires:
          type:
            - string
            - "null"
          format: date-time
      required:
        - name
        - type
        - scopes
        - created
        - expires
    CreatedCredential:
      type: object
      properties:
        name:
          type: string
        type:
          type: string
          enum:
            - token
            - certificate
        scopes:
          $ref: "#/components/schemas/Scopes"
        created:
          type: string
          format: date-time
        expires:
          type:
            - string
            - "null"
          format: date-time
        token:
          type: string
      required:
        - name
        - type
        - scopes
        - created
        - expires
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
    MemberStatus:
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
          type:
            - integer
            - "null"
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
        silent:
          type: object
          additionalProperties:
            type: object
            properties:
              cause:
                type: string
                enum:
                  - down
                  - timeout
                  - failed
                  - otherCluster
                  - otherNode
                  - otherDisk
                  - noToken
                  - noTls
                  - noLink
              detail:
                type: string
                description: The error message, or the id of the unexpected node that responded at the member's address
              damage:
                type: string
                enum:
                  - repairing
                  - quarantined
                description: Present if the member reported that its data is damaged
              responds:
                type: boolean
                enum:
                  - true
                description: Present if the member still responds on its existing peer connection
            required:
              - cause
          description: The members that did not return a status, each with the cause. Only the first status in the list has this field
      required:
        - id
        - state
        - current_term
        - current_leader
        - last_log_index
        - last_applied
        - membership_config
        - replication
        - cluster
        - waits_for
        - removed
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
        - serving
        - stale
        - sync_fault
        - state_locked
        - blocked_wal_bytes
        - delays_ms
        - slow
        - round_trips_ms
        - timeouts_ms
        - clock_skew_ms
        - stuck_threads
        - overloaded
        - dropped_log_lines
        - config_invalid
        - expiries
        - comparison_overdue
        - damage
        - last_repair
        - unconfirmed_copy_of
    Invitation:
      type: object
      properties:
        id:
          type: string
        state:
          type: string
          enum:
            - valid
            - used
            - expired
            - revoked
        author:
          type: string
        created:
          type: string
          format: date-time
        expires:
          type:
            - string
            - "null"
          format: date-time
        uses:
          type:
            - integer
            - "null"
          format: int64
        used:
          type: integer
          format: int64
        removeAfterSeconds:
          type:
            - integer
            - "null"
          format: int64
        reports:
          type: boolean
        tokens:
          type: boolean
        learners:
          type: array
          items:
            type: integer
            format: int64
      required:
        - id
        - state
        - author
        - created
        - expires
        - uses
        - used
        - removeAfterSeconds
        - reports
        - tokens
        - learners
  parameters: {}
paths:
  /v1/data:
    get:
      operationId: getDataRoot
      tags:
        - data
      summary: Read a path, at the current or an earlier version, as a whole or in pages
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: wait
          in: query
          description: If true, wait up to a few seconds for a change after the version in If-None-Match (long poll)
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: version
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          required: false
          description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          name: hidden
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: All values at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema: {}
            application/yaml:
              schema: {}
            text/plain; charset=utf-8:
              schema:
                type: string
        "304":
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits a few seconds for a change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      tags:
        - data
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      operationId: replaceDataRoot
      summary: Replace the content of a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              description: An object or a list
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      tags:
        - data
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      operationId: mergeDataRoot
      summary: Merge a document into a path. A list replaces the old list
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              description: An object or a list
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      tags:
        - data
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      operationId: deleteDataRoot
      summary: Remove a path, or some of its children
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: array
            items:
              type: string
          required: false
          style: form
          explode: false
          name: subs
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/data/{path}:
    get:
      operationId: getData
      tags:
        - data
      summary: Read a path, at the current or an earlier version, as a whole or in pages
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: wait
          in: query
          description: If true, wait up to a few seconds for a change after the version in If-None-Match (long poll)
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: version
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          required: false
          description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          name: hidden
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: All values at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema: {}
            application/yaml:
              schema: {}
            text/plain; charset=utf-8:
              schema:
                type: string
        "304":
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits a few seconds for a change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      tags:
        - data
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      operationId: replaceData
      summary: Replace the content of a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema: {}
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      tags:
        - data
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      operationId: mergeData
      summary: Merge a document into a path. A list replaces the old list
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema: {}
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      tags:
        - data
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      operationId: deleteData
      summary: Remove a path, or some of its children
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: array
            items:
              type: string
          required: false
          style: form
          explode: false
          name: subs
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/mapping:
    get:
      operationId: getMappingRoot
      tags:
        - mapping
      summary: Read a path, at the current or an earlier version, as a whole or in pages
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: wait
          in: query
          description: If true, wait up to a few seconds for a change after the version in If-None-Match (long poll)
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: version
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          required: false
          description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          name: hidden
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
      responses:
        "200":
          description: All values at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema: {}
            application/yaml:
              schema: {}
            text/plain; charset=utf-8:
              schema:
                type: string
        "304":
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits a few seconds for a change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      tags:
        - mapping
      security:
        - {}
        - token:
            - rules
      operationId: replaceMappingRoot
      summary: Replace the content of a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties:
                type: object
                additionalProperties:
                  description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      tags:
        - mapping
      security:
        - {}
        - token:
            - rules
      operationId: mergeMappingRoot
      summary: Merge a document into a path. A list replaces the old list
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties:
                type: object
                additionalProperties:
                  description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      tags:
        - mapping
      security:
        - {}
        - token:
            - rules
      operationId: deleteMappingRoot
      summary: Remove a path, or some of its children
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: array
            items:
              type: string
          required: false
          style: form
          explode: false
          name: subs
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/mapping/{path}:
    get:
      operationId: getMapping
      tags:
        - mapping
      summary: Read a path, at the current or an earlier version, as a whole or in pages
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: wait
          in: query
          description: If true, wait up to a few seconds for a change after the version in If-None-Match (long poll)
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: version
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          required: false
          description: Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children
          name: hidden
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
      responses:
        "200":
          description: All values at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema: {}
            application/yaml:
              schema: {}
            text/plain; charset=utf-8:
              schema:
                type: string
        "304":
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits a few seconds for a change
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      tags:
        - mapping
      security:
        - {}
        - token:
            - rules
      operationId: replaceMapping
      summary: Replace the content of a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      tags:
        - mapping
      security:
        - {}
        - token:
            - rules
      operationId: mergeMapping
      summary: Merge a document into a path. A list replaces the old list
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      tags:
        - mapping
      security:
        - {}
        - token:
            - rules
      operationId: deleteMapping
      summary: Remove a path, or some of its children
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: array
            items:
              type: string
          required: false
          style: form
          explode: false
          name: subs
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/rule:
    get:
      operationId: getRules
      tags:
        - rule
      summary: Read the rules of all IP addresses in a network, or of some clients
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: array
            items:
              type: string
          required: false
          style: form
          explode: false
          name: hosts
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: Lists of rules by client
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rules"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Rules"
            text/plain; charset=utf-8:
              schema:
                type: string
        "304":
          description: Unchanged since the version in If-None-Match
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      operationId: postRules
      tags:
        - rule
      summary: Replace the list of rules of each client in the body
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: array
            items:
              type: string
            description: If given, the body may contain only these clients
          required: false
          description: If given, the body may contain only these clients
          style: form
          explode: false
          name: hosts
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Rules"
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: setRules
      tags:
        - rule
      summary: Replace the list of rules of each client in the body
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: array
            items:
              type: string
            description: If given, the body may contain only these clients
          required: false
          description: If given, the body may contain only these clients
          style: form
          explode: false
          name: hosts
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Rules"
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteRules
      tags:
        - rule
      summary: Remove the rules of the clients that are listed in the parameter "hosts"
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: array
            items:
              type: string
          required: true
          style: form
          explode: false
          name: hosts
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          required: false
          description: The network to use for requests that cover all clients, and for addresses without an "@NETWORK" suffix
          name: network
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/restore-hold:
    delete:
      operationId: confirmRestore
      tags:
        - history
      summary: Confirm a restore, so that the cluster serves guests and gateways. This does not change the data version
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/names:
    get:
      tags:
        - data
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      operationId: listNamesRoot
      summary: List the names directly below a path of the data
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: List only the names that start with this text
          required: false
          description: List only the names that start with this text
          name: prefix
          in: query
      responses:
        "200":
          description: A page of names. It is empty if the path does not exist, or holds a single value
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NamePage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/NamePage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/search:
    get:
      tags:
        - data
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      operationId: searchRoot
      summary: Find a text in the names and values at and below a path of the data
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: The text to find, ignoring case
          required: true
          description: The text to find, ignoring case
          name: text
          in: query
      responses:
        "200":
          description: A page of matches
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/MatchPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/MatchPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hidden:
    get:
      tags:
        - data
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      operationId: listHiddenRoot
      summary: List the hidden values above, at and below a path. A value such as /a is hidden while a value such as /a/b exists
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of hidden values
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/HiddenPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/HiddenPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/names/{path}:
    get:
      tags:
        - data
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      operationId: listNames
      summary: List the names directly below a path of the data
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: List only the names that start with this text
          required: false
          description: List only the names that start with this text
          name: prefix
          in: query
      responses:
        "200":
          description: A page of names. It is empty if the path does not exist, or holds a single value
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NamePage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/NamePage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/search/{path}:
    get:
      tags:
        - data
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      operationId: search
      summary: Find a text in the names and values at and below a path of the data
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: The text to find, ignoring case
          required: true
          description: The text to find, ignoring case
          name: text
          in: query
      responses:
        "200":
          description: A page of matches
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/MatchPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/MatchPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hidden/{path}:
    get:
      tags:
        - data
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      operationId: listHidden
      summary: List the hidden values above, at and below a path. A value such as /a is hidden while a value such as /a/b exists
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of hidden values
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/HiddenPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/HiddenPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/profiles:
    get:
      operationId: listProfiles
      tags:
        - profiles
      summary: List profiles, in byte order of their names
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of profiles
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ProfilePage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ProfilePage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/profiles/{name}:
    get:
      operationId: getProfile
      tags:
        - profiles
      summary: Read a profile
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The profile
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Profile"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Profile"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: putProfile
      tags:
        - profiles
      summary: Create or change a profile. Omitted fields stay unchanged. Boot files need the scope "admin"
      security:
        - {}
        - token:
            - rules
        - token:
            - write
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ProfileInput"
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteProfile
      tags:
        - profiles
      summary: Remove a profile and its boot files. Fails if a host uses the profile
      security:
        - {}
        - token:
            - rules
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also remove the profile's data at /profiles/NAME
          required: false
          description: Also remove the profile's data at /profiles/NAME
          name: data
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/profiles/{name}/files/{file}:
    get:
      operationId: getProfileFile
      tags:
        - profiles
      summary: Read a boot file as it was stored
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: file
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The content of the file
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/octet-stream:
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/profiles/{name}/files/{file}/sha256/{hash}:
    get:
      operationId: getProfileFileByHash
      tags:
        - profiles
      summary: Read the current or an earlier content of a boot file by its SHA-256 hash
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: file
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: hash
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The content of the file
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/octet-stream:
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/ranges:
    get:
      operationId: listRanges
      tags:
        - ranges
      summary: List ranges, in byte order of their names
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: List only the ranges of this network
          required: false
          description: List only the ranges of this network
          name: network
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of ranges
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RangePage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/RangePage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/ranges/{name}:
    get:
      operationId: getRange
      tags:
        - ranges
      summary: Read a range, such as 10.0.8.0/24 or 10.0.8.0/24@red
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The range
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Range"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Range"
        "304":
          description: Unchanged since the version in If-None-Match
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: putRange
      tags:
        - ranges
      summary: Set the mapping and the rules of a range. They apply to each address in the range that has none of its own
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                range:
                  type: string
                mapping:
                  type: object
                  additionalProperties:
                    description: A data path, a list of 1 to 16 data paths to merge (later paths override earlier ones), or an object with nested mapping keys
                rules:
                  type:
                    - array
                    - "null"
                  items:
                    $ref: "#/components/schemas/Rule"
                  description: The access rules. If null, the client may read all paths that its mapping points to
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteRange
      tags:
        - ranges
      summary: Remove a range
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/exposures:
    get:
      operationId: listExposures
      tags:
        - exposures
      summary: List the hosts, addresses and ranges that may see data of other tenants
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: List only the exposure of this host, address or range
          required: false
          description: List only the exposure of this host, address or range
          name: reader
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of exposures
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ExposurePage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ExposurePage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/leftovers:
    get:
      operationId: listLeftovers
      tags:
        - exposures
      summary: List the hosts and the data that keep an earlier tenant
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of branches
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/LeftoverPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/LeftoverPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/exposures/{name}:
    put:
      operationId: putExposure
      tags:
        - exposures
      summary: Replace and confirm what a host, an address or a range may see of other tenants
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                paths:
                  type: object
                  additionalProperties:
                    type: array
                    items:
                      type: string
                      minLength: 1
                      maxLength: 255
                  description: The other tenants that the reader may see at each path of its grant. "*" stands for every tenant
              required:
                - paths
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteExposure
      tags:
        - exposures
      summary: Withdraw all data of other tenants from a host, an address or a range
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hosts:
    get:
      operationId: listHosts
      tags:
        - hosts
      summary: List or find hosts, in byte order of their names
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            description: List only the hosts whose name starts with this text
          required: false
          description: List only the hosts whose name starts with this text
          name: prefix
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: Text to find, ignoring case, in a host's name or addresses, or in an enrolled VM's name, UUID or default host name
          required: false
          description: Text to find, ignoring case, in a host's name or addresses, or in an enrolled VM's name, UUID or default host name
          name: search
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
          required: false
          name: network
          in: query
        - schema:
            type: string
          required: false
          name: address
          in: query
        - schema:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          required: false
          name: profile
          in: query
        - schema:
            type: string
            maxLength: 1024
          required: false
          name: tenant
          in: query
        - schema:
            type: string
          required: false
          name: id
          in: query
        - schema:
            type: string
          required: false
          name: instance_id
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Include each host's `condition`: how the host record compares with the VMs that the gateways report"
          required: false
          description: "Include each host's `condition`: how the host record compares with the VMs that the gateways report"
          name: conditions
          in: query
      responses:
        "200":
          description: A page of hosts
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/HostPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/HostPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/clients:
    get:
      operationId: listUnnamedClients
      tags:
        - hosts
      summary: List the addresses that have a mapping or rules, but no host
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Has no effect
          required: false
          description: Has no effect
          name: macs
          in: query
      responses:
        "200":
          description: A page of clients
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClientPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ClientPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hosts/{name}:
    get:
      operationId: getHost
      tags:
        - hosts
      summary: Read a host
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: If-None-Match
          in: header
          description: The ETag of an earlier response
          schema:
            type: string
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The host
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Host"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Host"
        "304":
          description: Unchanged since the version in If-None-Match
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: putHost
      tags:
        - hosts
      summary: Register or change a host. Omitted fields stay unchanged
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/HostInput"
      responses:
        "200":
          description: The host. If the caller may not read hosts, or if the host was removed after the write, the response only confirms the write
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/WrittenHost"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WrittenHost"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    patch:
      operationId: patchHost
      tags:
        - hosts
      summary: Change some fields of an existing host
      security:
        - {}
        - token:
            - rules
        - token:
            - write
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/HostPatch"
      responses:
        "200":
          description: The host. If the caller may not read hosts, or if the host was removed after the write, the response only confirms the write
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/WrittenHost"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WrittenHost"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteHost
      tags:
        - hosts
      summary: Remove a host with its mappings, rules and boot files
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also remove the host's data at /nodes/NAME
          required: false
          description: Also remove the host's data at /nodes/NAME
          name: data
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hosts/{name}/files/{file}:
    get:
      operationId: getHostFile
      tags:
        - hosts
      summary: Read a boot file as it was stored
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: file
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The content of the file
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/octet-stream:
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hosts/{name}/files/{file}/sha256/{hash}:
    get:
      operationId: getHostFileByHash
      tags:
        - hosts
      summary: Read the current or an earlier content of a boot file by its SHA-256 hash
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: file
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: hash
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The content of the file
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/octet-stream:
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/hosts/{name}/addresses/{address}:
    put:
      operationId: bindAddress
      tags:
        - hosts
      summary: Add an address to a host
      security:
        - {}
        - token:
            - rules
        - token:
            - addresses
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: address
          in: path
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Reassign the address to this host if it is already in use
          required: false
          description: Reassign the address to this host if it is already in use
          name: take_over
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: releaseAddress
      tags:
        - hosts
      summary: Remove an address from a host, if the host still has that address
      security:
        - {}
        - token:
            - rules
        - token:
            - addresses
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            minLength: 1
          required: true
          name: address
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/orphans:
    get:
      operationId: listOrphans
      tags:
        - hosts
      summary: List the enrolled hosts whose VM no longer exists on any hypervisor
      description: Queries each gateway for its VMs, which can take 30 seconds. Returns 409 unless all gateways of the hosts' networks send a complete list.
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
          required: false
          name: network
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
      responses:
        "200":
          description: The hosts, by network and name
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
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        id:
                          type: string
                        enrolled:
                          $ref: "#/components/schemas/Enrolled"
                      required:
                        - name
                        - id
                        - enrolled
                  enrolled:
                    type: integer
                    description: How many enrolled hosts were checked
                    format: int64
                  doubtful:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        condition:
                          $ref: "#/components/schemas/HostCondition"
                      required:
                        - name
                        - condition
                    description: Hosts whose VM might have been deleted or changed
                  uuidsOnly:
                    type: array
                    items:
                      type: string
                    description: Gateways that list only the UUIDs of their VMs. On these gateways, a stopped VM whose UUID has changed is considered deleted
                required:
                  - hosts
                  - enrolled
                  - doubtful
            application/yaml:
              schema:
                type: object
                properties:
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        id:
                          type: string
                        enrolled:
                          $ref: "#/components/schemas/Enrolled"
                      required:
                        - name
                        - id
                        - enrolled
                  enrolled:
                    type: integer
                    description: How many enrolled hosts were checked
                    format: int64
                  doubtful:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        condition:
                          $ref: "#/components/schemas/HostCondition"
                      required:
                        - name
                        - condition
                    description: Hosts whose VM might have been deleted or changed
                  uuidsOnly:
                    type: array
                    items:
                      type: string
                    description: Gateways that list only the UUIDs of their VMs. On these gateways, a stopped VM whose UUID has changed is considered deleted
                required:
                  - hosts
                  - enrolled
                  - doubtful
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/enrollments/{address}:
    put:
      operationId: enrollVm
      tags:
        - hosts
      summary: Enroll the running VM that has this NIC, as its first request for boot files would
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: address
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/fleet:
    get:
      operationId: countFleet
      tags:
        - hosts
      summary: Count the hosts and ranges, in total and by network
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The networks that have hosts, ranges or settings, by name
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/FleetCounts"
            application/yaml:
              schema:
                $ref: "#/components/schemas/FleetCounts"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/activity:
    get:
      operationId: getActivity
      tags:
        - hosts
      summary: Show when the given hosts last sent a request to any node, and whether they have reported their boot
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: The ids of hosts, separated by commas
          required: true
          description: The ids of hosts, separated by commas
          name: ids
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: Unknown ids are left out
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/FleetActivity"
            application/yaml:
              schema:
                $ref: "#/components/schemas/FleetActivity"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/states:
    get:
      operationId: countStates
      tags:
        - hosts
      summary: Count the served, refused, silent (no recent request) and failed hosts of each network, on all nodes
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The counts, as of the time in `surveyed`
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/FleetStates"
            application/yaml:
              schema:
                $ref: "#/components/schemas/FleetStates"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/roster:
    get:
      operationId: listRoster
      tags:
        - hosts
      summary: List hosts with the state of their guests, filtered and sorted
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            maxLength: 1024
            description: The exact name of one host
          required: false
          description: The exact name of one host
          name: name
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: A case-insensitive substring of the name, of an address or of the instance id
          required: false
          description: A case-insensitive substring of the name, of an address or of the instance id
          name: search
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
          required: false
          name: network
          in: query
        - schema:
            type: string
            maxLength: 1024
          required: false
          name: tenant
          in: query
        - schema:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          required: false
          name: profile
          in: query
        - schema:
            type: string
            enum:
              - served
              - refused
              - silent
              - failed
          required: false
          name: state
          in: query
        - schema:
            type: string
            enum:
              - safe
              - at-risk
              - unknown
          required: false
          name: reboot
          in: query
        - schema:
            type: string
            enum:
              - name
              - state
              - asked
              - address
              - tenant
          required: false
          name: sort
          in: query
        - schema:
            type: string
            enum:
              - asc
              - desc
          required: false
          name: order
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Sorts numbers in names by value, so that web-2 comes before web-10
          required: false
          description: Sorts numbers in names by value, so that web-2 comes before web-10
          name: natural
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of hosts
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RosterPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/RosterPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/reports:
    get:
      operationId: listReports
      tags:
        - hosts
      summary: List the reports that guests have posted after booting, in byte order of the host names
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of reports
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReportPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ReportPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/reports/{name}:
    get:
      operationId: getReport
      tags:
        - hosts
      summary: Read the SSH host keys and the password that a host's guest has posted. Missing parts are null
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The report
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Report"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Report"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteReport
      tags:
        - hosts
      summary: Remove the SSH host keys and the password that a host's guest has posted, so that the guest can post them again
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/groups:
    get:
      operationId: listGroups
      tags:
        - hosts
      summary: List the groups that are declared below /_metad/groups, with their reload slots and warnings
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of groups
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GroupPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/GroupPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/group-members:
    get:
      operationId: listGroupMembers
      tags:
        - hosts
      summary: List the hosts of a group, and since when each has been present
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            description: The name of the group
          required: true
          description: The name of the group
          name: group
          in: query
      responses:
        "200":
          description: A page of members
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GroupMemberPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/GroupMemberPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/slots/{name}:
    delete:
      operationId: freeSlot
      tags:
        - hosts
      summary: Take the reload slot from a host, so that the next member of its group can reload
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/batch:
    post:
      operationId: batch
      tags:
        - batch
      summary: "Write data, mappings, rules, hosts, profiles and ranges together: all operations are applied, or none"
      security:
        - {}
        - token:
            - write
        - token:
            - rules
        - token:
            - addresses
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                if:
                  type: array
                  items:
                    $ref: "#/components/schemas/Condition"
                  maxItems: 1000
                  default: []
                do:
                  type: array
                  items:
                    $ref: "#/components/schemas/Operation"
                  minItems: 1
                  maxItems: 1000
                literal:
                  type: boolean
                  description: If true, the paths of conditions, rules and mapping targets are accepted even if they look misspelled or overridden
                expose:
                  type: boolean
                  description: If true, the batch may let a machine read a host or a profile of another tenant
              required:
                - do
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/batch-preview:
    post:
      operationId: previewBatch
      tags:
        - batch
      summary: "Preview: Write data, mappings, rules, hosts, profiles and ranges together: all operations are applied, or none"
      security:
        - {}
        - token:
            - write
        - token:
            - rules
        - token:
            - addresses
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          required: false
          description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          required: false
          description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          name: brief
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                if:
                  type: array
                  items:
                    $ref: "#/components/schemas/Condition"
                  maxItems: 1000
                  default: []
                do:
                  type: array
                  items:
                    $ref: "#/components/schemas/Operation"
                  minItems: 1
                  maxItems: 1000
                literal:
                  type: boolean
                  description: If true, the paths of conditions, rules and mapping targets are accepted even if they look misspelled or overridden
                expose:
                  type: boolean
                  description: If true, the batch may let a machine read a host or a profile of another tenant
              required:
                - do
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/leases:
    get:
      operationId: listLeases
      tags:
        - leases
      summary: List all leases
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of leases
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  leases:
                    type: array
                    items:
                      $ref: "#/components/schemas/Lease"
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - leases
                  - cursor
            application/yaml:
              schema:
                type: object
                properties:
                  leases:
                    type: array
                    items:
                      $ref: "#/components/schemas/Lease"
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - leases
                  - cursor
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/leases/{path}:
    get:
      operationId: listLeasesAt
      tags:
        - leases
      summary: List the leases at and below a path, with their holders, waiters and values
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of leases
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  leases:
                    type: array
                    items:
                      $ref: "#/components/schemas/Lease"
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - leases
                  - cursor
            application/yaml:
              schema:
                type: object
                properties:
                  leases:
                    type: array
                    items:
                      $ref: "#/components/schemas/Lease"
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - leases
                  - cursor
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      operationId: acquireLease
      tags:
        - leases
      summary: Acquire a lease, or wait until it is free
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            enum:
              - stay
            description: After a 409, keep the place in the queue for another request with the same Idempotency-Key
          required: false
          description: After a 409, keep the place in the queue for another request with the same Idempotency-Key
          name: x-metad-queue
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                ttl:
                  type: number
                  minimum: 1
                  maximum: 86400
                  description: How many seconds the lease lasts without a renewal
                holder:
                  type: string
                  description: "The name that readers of the lease see. Default: the author of the request"
                wait:
                  type: number
                  minimum: 0
                  maximum: 60
                  description: How many seconds to wait while somebody else holds the lease
              required:
                - ttl
              additionalProperties: false
      responses:
        "200":
          description: The sender holds the lease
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
                type: object
                properties:
                  name:
                    type: string
                  id:
                    type: string
                    description: The value for the headers X-Metad-If-Lease and X-Metad-Lease
                  token:
                    type: integer
                    description: The fencing token, which is higher for each acquisition
                    format: int64
                  holder:
                    type: string
                  ttl:
                    type: number
                  validFor:
                    type: number
                    description: The lease lasts at least this many seconds after the request was sent
                required:
                  - name
                  - id
                  - token
                  - holder
                  - ttl
                  - validFor
            application/yaml:
              schema:
                type: object
                properties:
                  name:
                    type: string
                  id:
                    type: string
                    description: The value for the headers X-Metad-If-Lease and X-Metad-Lease
                  token:
                    type: integer
                    description: The fencing token, which is higher for each acquisition
                    format: int64
                  holder:
                    type: string
                  ttl:
                    type: number
                  validFor:
                    type: number
                    description: The lease lasts at least this many seconds after the request was sent
                required:
                  - name
                  - id
                  - token
                  - holder
                  - ttl
                  - validFor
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: releaseLease
      tags:
        - leases
      summary: Release a lease and delete its values, or stop waiting for it
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 9007199254740991
            format: int64
          required: false
          name: token
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
            description: The Idempotency-Key of the acquisition to withdraw
          required: false
          description: The Idempotency-Key of the acquisition to withdraw
          name: waiter
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: renewLease
      tags:
        - leases
      summary: Renew a lease for its whole duration
      security:
        - {}
        - token:
            - write
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 9007199254740991
            format: int64
          required: true
          name: token
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
      responses:
        "200":
          description: The lease was renewed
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
                  code:
                    type: number
                    enum:
                      - 200
                  type:
                    type: string
                    enum:
                      - OK
                  validFor:
                    type: number
                    description: The lease lasts at least this many seconds after the request was sent
                required:
                  - code
                  - type
                  - validFor
            application/yaml:
              schema:
                type: object
                properties:
                  code:
                    type: number
                    enum:
                      - 200
                  type:
                    type: string
                    enum:
                      - OK
                  validFor:
                    type: number
                    description: The lease lasts at least this many seconds after the request was sent
                required:
                  - code
                  - type
                  - validFor
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/leased:
    get:
      operationId: listLeasedValues
      tags:
        - leases
      summary: List all values that belong to a lease
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of paths with their leases
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  values:
                    type: array
                    items:
                      type: object
                      properties:
                        path:
                          type: string
                        lease:
                          type:
                            - string
                            - "null"
                          description: The name of the lease, or null if the sender may not read it
                      required:
                        - path
                        - lease
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - values
                  - cursor
            application/yaml:
              schema:
                type: object
                properties:
                  values:
                    type: array
                    items:
                      type: object
                      properties:
                        path:
                          type: string
                        lease:
                          type:
                            - string
                            - "null"
                          description: The name of the lease, or null if the sender may not read it
                      required:
                        - path
                        - lease
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - values
                  - cursor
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/leased/{path}:
    get:
      operationId: listLeasedValuesAt
      tags:
        - leases
      summary: List the values at and below a path that belong to a lease
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: A page of paths with their leases
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  values:
                    type: array
                    items:
                      type: object
                      properties:
                        path:
                          type: string
                        lease:
                          type:
                            - string
                            - "null"
                          description: The name of the lease, or null if the sender may not read it
                      required:
                        - path
                        - lease
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - values
                  - cursor
            application/yaml:
              schema:
                type: object
                properties:
                  values:
                    type: array
                    items:
                      type: object
                      properties:
                        path:
                          type: string
                        lease:
                          type:
                            - string
                            - "null"
                          description: The name of the lease, or null if the sender may not read it
                      required:
                        - path
                        - lease
                  cursor:
                    type:
                      - string
                      - "null"
                required:
                  - values
                  - cursor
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/explain:
    get:
      operationId: explain
      tags:
        - clients
      summary: Explain which content a client sees at a path of the metadata port, and why
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: An IPv4 or IPv6 address, with @NETWORK outside the default network
          required: true
          description: An IPv4 or IPv6 address, with @NETWORK outside the default network
          name: ip
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: string
            default: /
          required: false
          name: path
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
      responses:
        "200":
          description: The branches of the data that the path refers to, and the rules that allow or forbid each value
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Explanation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Explanation"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/preview:
    get:
      operationId: previewRoot
      tags:
        - clients
      summary: Read a path of the metadata port as a given client would see it
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: An IPv4 or IPv6 address, with @NETWORK outside the default network
          required: true
          description: An IPv4 or IPv6 address, with @NETWORK outside the default network
          name: ip
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The response that the client gets
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema: {}
            application/yaml:
              schema: {}
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/preview/{path}:
    get:
      operationId: preview
      tags:
        - clients
      summary: Read a path of the metadata port as a given client would see it
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: string
            description: An IPv4 or IPv6 address, with @NETWORK outside the default network
          required: true
          description: An IPv4 or IPv6 address, with @NETWORK outside the default network
          name: ip
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The response that the client gets
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema: {}
            application/yaml:
              schema: {}
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/readers:
    get:
      operationId: listReadersRoot
      tags:
        - clients
      summary: List the hosts, addresses and ranges that can see anything at or below a path of the data
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: "A page of readers: first the addresses of hosts, then hosts that are missing an address, then other addresses, then ranges"
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReaderPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ReaderPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/readers/{path}:
    get:
      operationId: listReaders
      tags:
        - clients
      summary: List the hosts, addresses and ranges that can see anything at or below a path of the data
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: "A page of readers: first the addresses of hosts, then hosts that are missing an address, then other addresses, then ranges"
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReaderPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ReaderPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/requests:
    get:
      operationId: listRequests
      tags:
        - clients
      summary: List the latest request of each address for each path, on all nodes
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            maxLength: 253
            description: Lists only the requests from the addresses of this host, and its reads from earlier addresses
          required: false
          description: Lists only the requests from the addresses of this host, and its reads from earlier addresses
          name: host
          in: query
        - schema:
            type: string
          required: false
          name: address
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Lists only the last request of each address that has no host, mapping, rules or range, or whose guest is told to retry until its host is registered
          required: false
          description: Lists only the last request of each address that has no host, mapping, rules or range, or whose guest is told to retry until its host is registered
          name: unknown
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The requests, newest first
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GuestRequests"
            application/yaml:
              schema:
                $ref: "#/components/schemas/GuestRequests"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/guests:
    get:
      operationId: countGuests
      tags:
        - clients
      summary: Count the served, refused, silent (no recent request) and failed guests of each network, on all nodes
      security:
        - {}
        - token:
            - read
        - token:
            - rules
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
      responses:
        "200":
          description: The numbers of served, refused, silent (no recent request) and failed guests in each network. Networks with the most refused guests come first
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
                $ref: "#/components/schemas/GuestCounts"
            application/yaml:
              schema:
                $ref: "#/components/schemas/GuestCounts"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/rollout/{version}:
    get:
      tags:
        - clients
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: wait
          in: query
          description: Wait until the rollout is complete or superseded, or a host has failed
          schema:
            type: boolean
        - name: timeout
          in: query
          description: "Seconds to wait. Default: 25"
          schema:
            type: number
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: true
          name: version
          in: path
        - schema:
            type: array
            items:
              type: string
              enum:
                - delivered
                - behind
                - idle
                - unknown
                - absent
                - applied
                - failed
            description: "Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered"
          required: false
          description: "Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered"
          style: form
          explode: false
          name: state
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Requires the hosts to report that they have applied the version
          required: false
          description: Requires the hosts to report that they have applied the version
          name: applied
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host
          required: false
          description: Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host
          name: active
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long
          required: false
          description: The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long
          name: pause
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      operationId: getRollout
      summary: "Show the rollout of a version: which affected hosts were sent its changes, or have applied them"
      responses:
        "200":
          description: The hosts in each state
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rollout"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Rollout"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/delivery:
    get:
      tags:
        - clients
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: wait
          in: query
          description: Wait until the rollout is complete or superseded, or a host has failed
          schema:
            type: boolean
        - name: timeout
          in: query
          description: "Seconds to wait. Default: 25"
          schema:
            type: number
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: array
            items:
              type: string
              enum:
                - delivered
                - behind
                - idle
                - unknown
                - absent
                - applied
                - failed
            description: "Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered"
          required: false
          description: "Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered"
          style: form
          explode: false
          name: state
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Requires the hosts to report that they have applied the version
          required: false
          description: Requires the hosts to report that they have applied the version
          name: applied
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host
          required: false
          description: Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host
          name: active
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long
          required: false
          description: The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long
          name: pause
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: true
          name: version
          in: query
      operationId: getDeliveryRoot
      summary: Show which readers of a path were sent it at a version or later, or have applied it
      responses:
        "200":
          description: The hosts in each state
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rollout"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Rollout"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/delivery/{path}:
    get:
      tags:
        - clients
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: wait
          in: query
          description: Wait until the rollout is complete or superseded, or a host has failed
          schema:
            type: boolean
        - name: timeout
          in: query
          description: "Seconds to wait. Default: 25"
          schema:
            type: number
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: array
            items:
              type: string
              enum:
                - delivered
                - behind
                - idle
                - unknown
                - absent
                - applied
                - failed
            description: "Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered"
          required: false
          description: "Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered"
          style: form
          explode: false
          name: state
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Requires the hosts to report that they have applied the version
          required: false
          description: Requires the hosts to report that they have applied the version
          name: applied
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host
          required: false
          description: Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host
          name: active
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long
          required: false
          description: The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long
          name: pause
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: true
          name: version
          in: query
      operationId: getDelivery
      summary: Show which readers of a path were sent it at a version or later, or have applied it
      responses:
        "200":
          description: The hosts in each state
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rollout"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Rollout"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/history:
    get:
      operationId: getHistoryRoot
      tags:
        - history
      summary: List changes with their authors and times, newest first
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            enum:
              - data
              - mapping
              - rule
              - host
              - range
              - network
              - profile
          required: false
          name: tree
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: before
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: List the changes that the credential may read, even if it may not read the whole path
          required: false
          description: List the changes that the credential may read, even if it may not read the whole path
          name: partial
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: List only the versions whose author contains this text, ignoring case
          required: false
          description: List only the versions whose author contains this text, ignoring case
          name: author
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Include the names of the hosts whose mappings or rules have changed
          required: false
          description: Include the names of the hosts whose mappings or rules have changed
          name: owners
          in: query
      responses:
        "200":
          description: A page of the history
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  from:
                    type: integer
                    format: int64
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
                    format: int64
                required:
                  - from
                  - changes
                  - next
            application/yaml:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                    format: int64
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
                    format: int64
                required:
                  - from
                  - changes
                  - next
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/history/{path}:
    get:
      operationId: getHistory
      tags:
        - history
      summary: List changes with their authors and times, newest first
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: path
          in: path
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            enum:
              - data
              - mapping
              - rule
              - host
              - range
              - network
              - profile
          required: false
          name: tree
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: before
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: List the changes that the credential may read, even if it may not read the whole path
          required: false
          description: List the changes that the credential may read, even if it may not read the whole path
          name: partial
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: List only the versions whose author contains this text, ignoring case
          required: false
          description: List only the versions whose author contains this text, ignoring case
          name: author
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Include the names of the hosts whose mappings or rules have changed
          required: false
          description: Include the names of the hosts whose mappings or rules have changed
          name: owners
          in: query
      responses:
        "200":
          description: A page of the history
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  from:
                    type: integer
                    format: int64
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
                    format: int64
                required:
                  - from
                  - changes
                  - next
            application/yaml:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                    format: int64
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
                    format: int64
                required:
                  - from
                  - changes
                  - next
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/diff:
    get:
      operationId: diff
      tags:
        - history
      summary: Compare two versions
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            enum:
              - data
              - mapping
              - rule
              - host
              - range
              - network
              - profile
          required: false
          name: tree
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: true
          name: from
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: to
          in: query
        - schema:
            type: string
            default: /
          required: false
          name: path
          in: query
        - schema:
            type: string
            description: The cursor that the previous page returned
          required: false
          description: The cursor that the previous page returned
          name: cursor
          in: query
      responses:
        "200":
          description: Paths that differ
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  from:
                    type: integer
                    format: int64
                  to:
                    type: integer
                    format: int64
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/Change"
                  records:
                    type: array
                    items:
                      $ref: "#/components/schemas/RecordChange"
                  truncated:
                    type: boolean
                  cursor:
                    type:
                      - string
                      - "null"
                    description: The cursor for the next page; null on the last page
                required:
                  - from
                  - to
                  - changes
                  - truncated
                  - cursor
            application/yaml:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                    format: int64
                  to:
                    type: integer
                    format: int64
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/Change"
                  records:
                    type: array
                    items:
                      $ref: "#/components/schemas/RecordChange"
                  truncated:
                    type: boolean
                  cursor:
                    type:
                      - string
                      - "null"
                    description: The cursor for the next page; null on the last page
                required:
                  - from
                  - to
                  - changes
                  - truncated
                  - cursor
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/undo:
    post:
      operationId: undo
      tags:
        - history
      summary: "Undo a version: restore the content that it removed or replaced"
      security:
        - {}
        - token:
            - write
        - token:
            - rules
      x-limited-to-paths: true
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                version:
                  type: integer
                  exclusiveMinimum: 0
                  format: int64
                overwrite:
                  type: boolean
                  default: false
                expose:
                  type: boolean
                  default: false
                reviewedAt:
                  type: integer
                  exclusiveMinimum: 0
                  description: Limits `overwrite` to the changes up to this version, such as that of a preview
                  format: int64
              required:
                - version
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/undo-preview:
    post:
      operationId: previewUndo
      tags:
        - history
      summary: "Preview: Undo a version: restore the content that it removed or replaced"
      security:
        - {}
        - token:
            - write
        - token:
            - rules
      x-limited-to-paths: true
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          required: false
          description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          required: false
          description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          name: brief
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                version:
                  type: integer
                  exclusiveMinimum: 0
                  format: int64
                overwrite:
                  type: boolean
                  default: false
                expose:
                  type: boolean
                  default: false
                reviewedAt:
                  type: integer
                  exclusiveMinimum: 0
                  description: Limits `overwrite` to the changes up to this version, such as that of a preview
                  format: int64
              required:
                - version
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/changes:
    get:
      operationId: getChanges
      tags:
        - history
      summary: List or wait for the changes after a version, oldest first
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      x-limited-to-paths: true
      parameters:
        - name: wait
          in: query
          description: Wait for a change
          schema:
            type: boolean
        - name: timeout
          in: query
          description: "Seconds to wait. Default: 25"
          schema:
            type: number
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 1
            maximum: 999999999
          required: false
          name: limit
          in: query
        - schema:
            type: string
            enum:
              - data
              - mapping
              - rule
              - host
              - range
              - network
              - profile
          required: false
          name: tree
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            description: "List the versions after this one. Default: the current version"
            format: int64
          required: false
          description: "List the versions after this one. Default: the current version"
          name: from
          in: query
        - schema:
            type: string
            default: /
          required: false
          name: path
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: List the changes that the credential may read, even if it may not read the whole path
          required: false
          description: List the changes that the credential may read, even if it may not read the whole path
          name: partial
          in: query
      responses:
        "200":
          description: A page of changes. After status 410, get the current version, read the data again, and continue from that version
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        version:
                          type: integer
                          format: int64
                        time:
                          type: string
                          format: date-time
                        author:
                          type: string
                        undo:
                          type: boolean
                        undid:
                          type: integer
                          description: The version that this one has undone. Only the last 1000 undos have it
                          format: int64
                        changed:
                          type: array
                          items:
                            $ref: "#/components/schemas/Change"
                        trimmed:
                          type: boolean
                          description: Whether `changed` is null because the version is older than the history
                        records:
                          type: array
                          items:
                            $ref: "#/components/schemas/RecordChange"
                        erased:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - data
                                  - file
                              path:
                                type: string
                              after: {}
                            required:
                              - kind
                              - path
                          description: Further changes, whose old values were erased
                        within:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - data
                                  - mapping
                              path:
                                type: string
                            required:
                              - kind
                              - path
                        owners:
                          type: object
                          additionalProperties:
                            type: string
                          description: For each address in `changed`, the host that has had the address from this version until now
                      required:
                        - version
                        - time
                        - author
                        - undo
                        - changed
                  next:
                    type: integer
                    description: The value of "from" for the next request. It also advances past versions without matching changes
                    format: int64
                required:
                  - changes
                  - next
            application/yaml:
              schema:
                type: object
                properties:
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        version:
                          type: integer
                          format: int64
                        time:
                          type: string
                          format: date-time
                        author:
                          type: string
                        undo:
                          type: boolean
                        undid:
                          type: integer
                          description: The version that this one has undone. Only the last 1000 undos have it
                          format: int64
                        changed:
                          type: array
                          items:
                            $ref: "#/components/schemas/Change"
                        trimmed:
                          type: boolean
                          description: Whether `changed` is null because the version is older than the history
                        records:
                          type: array
                          items:
                            $ref: "#/components/schemas/RecordChange"
                        erased:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - data
                                  - file
                              path:
                                type: string
                              after: {}
                            required:
                              - kind
                              - path
                          description: Further changes, whose old values were erased
                        within:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - data
                                  - mapping
                              path:
                                type: string
                            required:
                              - kind
                              - path
                        owners:
                          type: object
                          additionalProperties:
                            type: string
                          description: For each address in `changed`, the host that has had the address from this version until now
                      required:
                        - version
                        - time
                        - author
                        - undo
                        - changed
                  next:
                    type: integer
                    description: The value of "from" for the next request. It also advances past versions without matching changes
                    format: int64
                required:
                  - changes
                  - next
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/erase:
    post:
      operationId: erase
      tags:
        - history
      summary: Permanently remove the old values at and below a path from the history. Each node then rewrites its database files
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                path:
                  type: string
                  description: A path in the data. For a boot file, use /nodes/HOST/cloud-init/FILE or /profiles/NAME/cloud-init/FILE
              required:
                - path
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/erase-preview:
    post:
      operationId: previewErase
      tags:
        - history
      summary: Count what an erase would remove
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                path:
                  type: string
                  description: A path in the data. For a boot file, use /nodes/HOST/cloud-init/FILE or /profiles/NAME/cloud-init/FILE
              required:
                - path
              additionalProperties: false
      responses:
        "200":
          description: A summary of the old and current values at and below the path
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
                $ref: "#/components/schemas/ErasePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ErasePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/networks:
    get:
      operationId: listNetworks
      tags:
        - networks
      summary: List the networks that have settings
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 1000
          required: false
          name: limit
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
          required: false
          name: cursor
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Has no effect
          required: false
          description: Has no effect
          name: hold
          in: query
      responses:
        "200":
          description: A page of networks, sorted by name
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NetworkPage"
            application/yaml:
              schema:
                $ref: "#/components/schemas/NetworkPage"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/networks/{name}:
    get:
      operationId: getNetwork
      tags:
        - networks
      summary: Show the settings of a network
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The settings
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Network"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Network"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      tags:
        - networks
      security:
        - {}
        - token:
            - admin
      operationId: setNetwork
      summary: Replace the settings of a network
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                proxies:
                  type: array
                  items:
                    type: string
                  maxItems: 32
                  default: []
                  description: Addresses and ranges of the proxies that may specify this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  description: "Seconds that a node may lag behind the leader and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  description: "Whether reads need a session token, unless the client or its host has its own session mode. null: the cluster's default"
                neutron:
                  type: boolean
                  default: false
                  description: Whether OpenStack's metadata proxy may request metadata for this network's hosts
                reports:
                  type: boolean
                  default: false
                  description: Whether guests in this network may report that they have booted, and post their SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 instead of 404 for its boot files, so that it retries until it is registered. Shown only if true. If a write omits this setting, it stays unchanged
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "When an unregistered VM requests boot files through a gateway, it is enrolled (registered automatically) as a host with these profiles. Empty: no enrollment. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Optional profiles. When a VM is enrolled, it also gets each of these profiles whose name matches one of the VM's tags. Shown only if set. If a write omits this setting, it stays unchanged
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "The maximum number of enrolled hosts in this network. null: 1000. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. If a write omits this setting, it stays unchanged
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: The network's owner, which becomes the tenant of each newly enrolled host; empty for none. Shown only if set. If a write omits this setting, it stays unchanged
                name:
                  type: string
                  description: The network's name. If present, it must match the name in the URL
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    patch:
      tags:
        - networks
      security:
        - {}
        - token:
            - admin
      operationId: patchNetwork
      summary: Change some settings of a network
      x-max-body-values: 5000
      description: Omitted settings stay unchanged, or get their defaults if the network has no settings.
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                proxies:
                  type: array
                  items:
                    type: string
                  maxItems: 32
                  description: Addresses and ranges of the proxies that may specify this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  description: "Seconds that a node may lag behind the leader and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  description: "Whether reads need a session token, unless the client or its host has its own session mode. null: the cluster's default"
                neutron:
                  type: boolean
                  description: Whether OpenStack's metadata proxy may request metadata for this network's hosts
                reports:
                  type: boolean
                  description: Whether guests in this network may report that they have booted, and post their SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 instead of 404 for its boot files, so that it retries until it is registered. Shown only if true. If a write omits this setting, it stays unchanged
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "When an unregistered VM requests boot files through a gateway, it is enrolled (registered automatically) as a host with these profiles. Empty: no enrollment. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Optional profiles. When a VM is enrolled, it also gets each of these profiles whose name matches one of the VM's tags. Shown only if set. If a write omits this setting, it stays unchanged
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "The maximum number of enrolled hosts in this network. null: 1000. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. If a write omits this setting, it stays unchanged
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: The network's owner, which becomes the tenant of each newly enrolled host; empty for none. Shown only if set. If a write omits this setting, it stays unchanged
                name:
                  type: string
                  description: The network's name. If present, it must match the name in the URL
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      tags:
        - networks
      security:
        - {}
        - token:
            - admin
      operationId: deleteNetwork
      summary: Remove the settings of a network. Its hosts and ranges stay
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/networks-preview/{name}:
    put:
      tags:
        - networks
      security:
        - {}
        - token:
            - admin
      operationId: previewSetNetwork
      summary: "Preview: Replace the settings of a network"
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          required: false
          description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          required: false
          description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          name: brief
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                proxies:
                  type: array
                  items:
                    type: string
                  maxItems: 32
                  default: []
                  description: Addresses and ranges of the proxies that may specify this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  description: "Seconds that a node may lag behind the leader and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  description: "Whether reads need a session token, unless the client or its host has its own session mode. null: the cluster's default"
                neutron:
                  type: boolean
                  default: false
                  description: Whether OpenStack's metadata proxy may request metadata for this network's hosts
                reports:
                  type: boolean
                  default: false
                  description: Whether guests in this network may report that they have booted, and post their SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 instead of 404 for its boot files, so that it retries until it is registered. Shown only if true. If a write omits this setting, it stays unchanged
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "When an unregistered VM requests boot files through a gateway, it is enrolled (registered automatically) as a host with these profiles. Empty: no enrollment. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Optional profiles. When a VM is enrolled, it also gets each of these profiles whose name matches one of the VM's tags. Shown only if set. If a write omits this setting, it stays unchanged
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "The maximum number of enrolled hosts in this network. null: 1000. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. If a write omits this setting, it stays unchanged
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: The network's owner, which becomes the tenant of each newly enrolled host; empty for none. Shown only if set. If a write omits this setting, it stays unchanged
                name:
                  type: string
                  description: The network's name. If present, it must match the name in the URL
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    patch:
      tags:
        - networks
      security:
        - {}
        - token:
            - admin
      operationId: previewPatchNetwork
      summary: "Preview: Change some settings of a network"
      x-max-body-values: 5000
      description: Omitted settings stay unchanged, or get their defaults if the network has no settings.
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          required: false
          description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          required: false
          description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          name: brief
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                proxies:
                  type: array
                  items:
                    type: string
                  maxItems: 32
                  description: Addresses and ranges of the proxies that may specify this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  description: "Seconds that a node may lag behind the leader and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  description: "Whether reads need a session token, unless the client or its host has its own session mode. null: the cluster's default"
                neutron:
                  type: boolean
                  description: Whether OpenStack's metadata proxy may request metadata for this network's hosts
                reports:
                  type: boolean
                  description: Whether guests in this network may report that they have booted, and post their SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 instead of 404 for its boot files, so that it retries until it is registered. Shown only if true. If a write omits this setting, it stays unchanged
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "When an unregistered VM requests boot files through a gateway, it is enrolled (registered automatically) as a host with these profiles. Empty: no enrollment. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Optional profiles. When a VM is enrolled, it also gets each of these profiles whose name matches one of the VM's tags. Shown only if set. If a write omits this setting, it stays unchanged
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "The maximum number of enrolled hosts in this network. null: 1000. Shown only if set. If a write omits this setting, it stays unchanged"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. If a write omits this setting, it stays unchanged
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: The network's owner, which becomes the tenant of each newly enrolled host; empty for none. Shown only if set. If a write omits this setting, it stays unchanged
                name:
                  type: string
                  description: The network's name. If present, it must match the name in the URL
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      tags:
        - networks
      security:
        - {}
        - token:
            - admin
      operationId: previewDeleteNetwork
      summary: "Preview: Remove the settings of a network. Its hosts and ranges stay"
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          required: false
          description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          required: false
          description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          name: brief
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
        - schema:
            type: string
            description: '"*", or the ETag of an earlier response'
          required: false
          description: '"*", or the ETag of an earlier response'
          name: if-match
          in: header
        - schema:
            type: string
            enum:
              - "*"
          required: false
          name: if-none-match
          in: header
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/gateways:
    get:
      operationId: listGateways
      tags:
        - gateways
      summary: List the keys of the gateways
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: All keys, sorted by gateway name and then by age
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  gateways:
                    type: array
                    items:
                      $ref: "#/components/schemas/Gateway"
                required:
                  - gateways
            application/yaml:
              schema:
                type: object
                properties:
                  gateways:
                    type: array
                    items:
                      $ref: "#/components/schemas/Gateway"
                required:
                  - gateways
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    patch:
      operationId: assignGateways
      tags:
        - gateways
      summary: Change the networks and the preferred nodes of gateways, in one write
      description: Returns 409 if a bridge or VLAN is assigned to another network, or if a gateway has not yet confirmed the withdrawal of that network.
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 57344
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                gateways:
                  anyOf:
                    - type: string
                      enum:
                        - all
                    - type: array
                      items:
                        type: string
                        pattern: ^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$
                      maxItems: 4000
                add:
                  type: array
                  items:
                    type: object
                    properties:
                      network:
                        type: string
                        pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                      bridge:
                        type: string
                        pattern: ^\w[\w.+-]{0,14}$
                      vlan:
                        type: integer
                        minimum: 1
                        maximum: 4094
                    required:
                      - network
                      - bridge
                    additionalProperties: false
                  maxItems: 8192
                like:
                  type: string
                  pattern: ^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$
                  description: The name of a gateway whose assigned networks are copied to `gateways`
                remove:
                  type: array
                  items:
                    type: object
                    properties:
                      network:
                        type: string
                        pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                      bridge:
                        type: string
                        pattern: ^\w[\w.+-]{0,14}$
                      vlan:
                        type: integer
                        minimum: 1
                        maximum: 4094
                    required:
                      - network
                    additionalProperties: false
                  maxItems: 8192
                  description: The networks to withdraw, before `add` is applied. A network without `bridge` is withdrawn from all bridges
                prefer:
                  type: array
                  items:
                    type: string
                    maxLength: 128
                    pattern: ^https:\/\/([\w.-]+|\[[\da-fA-F:.]+\])(:[1-9]\d*)?$
                  maxItems: 16
                  description: The manage port URLs of the nodes that the gateways try first. Replaces the previous list
                force:
                  type: boolean
                  description: Assigns the added bridges and VLANs even if other networks use them, and withdraws the conflicting assignments from all gateways
                accept:
                  type: boolean
                  description: "After a restore: the gateways replace their stored assignments with those of the restored cluster"
                dryRun:
                  type: boolean
                  description: Returns the result with its warnings, and changes nothing
              required:
                - gateways
              additionalProperties: false
      responses:
        "200":
          description: The change is stored. The gateways apply it within seconds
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
                type: object
                properties:
                  gateways:
                    type: array
                    items:
                      type: string
                    description: The gateways whose assignment now includes the change, or included it already
                  skipped:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        reason:
                          type: string
                      required:
                        - name
                        - reason
                    description: The gateways to which no part of the change was applied
                  revision:
                    type: integer
                    format: int64
                  cluster:
                    type: string
                    description: The id of the cluster. A restore changes it
                  warnings:
                    type: array
                    items:
                      type: string
                  disruptive:
                    type: boolean
                    description: Whether the change moves a bridge or VLAN to another tenant, or leaves running VMs without metadata
                required:
                  - gateways
                  - skipped
                  - revision
            application/yaml:
              schema:
                type: object
                properties:
                  gateways:
                    type: array
                    items:
                      type: string
                    description: The gateways whose assignment now includes the change, or included it already
                  skipped:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        reason:
                          type: string
                      required:
                        - name
                        - reason
                    description: The gateways to which no part of the change was applied
                  revision:
                    type: integer
                    format: int64
                  cluster:
                    type: string
                    description: The id of the cluster. A restore changes it
                  warnings:
                    type: array
                    items:
                      type: string
                  disruptive:
                    type: boolean
                    description: Whether the change moves a bridge or VLAN to another tenant, or leaves running VMs without metadata
                required:
                  - gateways
                  - skipped
                  - revision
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/gateways/{name}:
    put:
      operationId: addGateway
      tags:
        - gateways
      summary: Register a public key for a gateway. Its earlier keys stay valid
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 6024
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                networks:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                  maxItems: 256
                  description: The networks whose VMs the gateway may serve. May be empty if managedBridges is set
                segments:
                  type: array
                  items:
                    type: object
                    properties:
                      network:
                        type: string
                        pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                      bridge:
                        type: string
                        pattern: ^\w[\w.+-]{0,14}$
                      vlan:
                        type: integer
                        minimum: 1
                        maximum: 4094
                    required:
                      - network
                      - bridge
                    additionalProperties: false
                  maxItems: 256
                  description: The bridges and VLANs of the networks in `networks`. Assignments of other networks to these bridges and VLANs are then refused
                managedBridges:
                  type: array
                  items:
                    type: string
                    pattern: ^[\w*][\w.+*-]{0,14}$
                  maxItems: 16
                  description: Patterns of the bridges on which the gateway may be assigned networks
                publicKey:
                  type: string
                  maxLength: 1024
                  description: Ed25519, as PEM
                expires:
                  type:
                    - string
                    - "null"
                  maxLength: 64
              required:
                - networks
                - publicKey
              additionalProperties: false
      responses:
        "200":
          description: The key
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
                $ref: "#/components/schemas/Gateway"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Gateway"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: removeGateway
      tags:
        - gateways
      summary: Revoke all keys of a gateway, or with keep=newest all but its newest key
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            enum:
              - newest
          required: false
          name: keep
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/gateway-status:
    get:
      tags:
        - gateways
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      operationId: listGatewayStatus
      summary: List the status and the problems of each gateway
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
      responses:
        "200":
          description: All gateways, by name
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
                  gateways:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        state:
                          type: string
                          enum:
                            - up
                            - refused
                            - silent
                            - "off"
                            - new
                            - unknown
                        problems:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - silent
                                  - unguarded
                                  - key
                                  - connection
                                  - clusters
                                  - duplicate
                                  - shared
                                  - warnings
                                  - restore
                                  - assignment
                                  - unserved
                              message:
                                type: string
                            required:
                              - kind
                              - message
                        removed:
                          type: boolean
                          description: Whether all keys of the gateway are revoked
                        markedOff:
                          type:
                            - string
                            - "null"
                          format: date-time
                        lastContactMs:
                          type:
                            - integer
                            - "null"
                          description: Milliseconds since the gateway last contacted any node
                          format: int64
                        addresses:
                          type: array
                          items:
                            type: string
                        key:
                          type:
                            - string
                            - "null"
                          description: The fingerprint of the key that the gateway last used
                        release:
                          type:
                            - string
                            - "null"
                          description: The gateway's release. If the gateway has sent no report, this field, `guard`, `authorities` and `counts` are null
                        guard:
                          type:
                            - boolean
                            - "null"
                        authorities:
                          type:
                            - array
                            - "null"
                          items:
                            type: string
                          description: The SHA-256 of each CA certificate that the gateway trusts. Empty if it uses the system's CAs
                        counts:
                          type:
                            - object
                            - "null"
                          properties:
                            served:
                              type: integer
                              format: int64
                            unserved:
                              type: integer
                              format: int64
                            ignored:
                              type: integer
                              format: int64
                          required:
                            - served
                            - unserved
                            - ignored
                        assignment:
                          type: object
                          properties:
                            state:
                              type: string
                              enum:
                                - applied
                                - pending
                                - waiting
                            revision:
                              type: integer
                              description: The latest revision that changed the gateway's assignment
                              format: int64
                            applied:
                              type: integer
                              description: The revision of the assignments that the gateway has confirmed as applied, or 0 if it has confirmed none
                              format: int64
                            prefer:
                              type: array
                              items:
                                type: string
                          required:
                            - state
                            - revision
                            - applied
                            - prefer
                      required:
                        - name
                        - state
                        - problems
                        - removed
                        - markedOff
                        - lastContactMs
                        - addresses
                        - key
                        - release
                        - guard
                        - authorities
                        - counts
                  unresponsive:
                    type: array
                    items:
                      type: object
                      properties:
                        node:
                          type: integer
                          format: int64
                        reason:
                          type: string
                        awaySince:
                          type: string
                          format: date-time
                      required:
                        - node
                        - reason
                    description: The cluster members that did not respond to the query
                  enrollment:
                    type: array
                    items:
                      type: object
                      properties:
                        network:
                          type: string
                        hosts:
                          type: integer
                          description: The number of enrolled hosts in the network
                          format: int64
                        limit:
                          type: integer
                          format: int64
                        nearLimit:
                          type: boolean
                        refused:
                          type: integer
                          description: The number of running VMs that cannot be enrolled
                          format: int64
                        examples:
                          type: array
                          items:
                            type: object
                            properties:
                              vm:
                                type: string
                              problem:
                                type: string
                              remedy:
                                type: string
                            required:
                              - vm
                              - problem
                              - remedy
                      required:
                        - network
                        - hosts
                        - limit
                        - nearLimit
                        - refused
                        - examples
                    description: The networks that enroll or refuse VMs, if any
                  revision:
                    type: integer
                    description: The newest revision of assignments that this node knows
                    format: int64
                  cluster:
                    type: string
                    description: The id of the cluster to which `revision` belongs
                required:
                  - gateways
                  - unresponsive
            application/yaml:
              schema:
                type: object
                properties:
                  gateways:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        state:
                          type: string
                          enum:
                            - up
                            - refused
                            - silent
                            - "off"
                            - new
                            - unknown
                        problems:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - silent
                                  - unguarded
                                  - key
                                  - connection
                                  - clusters
                                  - duplicate
                                  - shared
                                  - warnings
                                  - restore
                                  - assignment
                                  - unserved
                              message:
                                type: string
                            required:
                              - kind
                              - message
                        removed:
                          type: boolean
                          description: Whether all keys of the gateway are revoked
                        markedOff:
                          type:
                            - string
                            - "null"
                          format: date-time
                        lastContactMs:
                          type:
                            - integer
                            - "null"
                          description: Milliseconds since the gateway last contacted any node
                          format: int64
                        addresses:
                          type: array
                          items:
                            type: string
                        key:
                          type:
                            - string
                            - "null"
                          description: The fingerprint of the key that the gateway last used
                        release:
                          type:
                            - string
                            - "null"
                          description: The gateway's release. If the gateway has sent no report, this field, `guard`, `authorities` and `counts` are null
                        guard:
                          type:
                            - boolean
                            - "null"
                        authorities:
                          type:
                            - array
                            - "null"
                          items:
                            type: string
                          description: The SHA-256 of each CA certificate that the gateway trusts. Empty if it uses the system's CAs
                        counts:
                          type:
                            - object
                            - "null"
                          properties:
                            served:
                              type: integer
                              format: int64
                            unserved:
                              type: integer
                              format: int64
                            ignored:
                              type: integer
                              format: int64
                          required:
                            - served
                            - unserved
                            - ignored
                        assignment:
                          type: object
                          properties:
                            state:
                              type: string
                              enum:
                                - applied
                                - pending
                                - waiting
                            revision:
                              type: integer
                              description: The latest revision that changed the gateway's assignment
                              format: int64
                            applied:
                              type: integer
                              description: The revision of the assignments that the gateway has confirmed as applied, or 0 if it has confirmed none
                              format: int64
                            prefer:
                              type: array
                              items:
                                type: string
                          required:
                            - state
                            - revision
                            - applied
                            - prefer
                      required:
                        - name
                        - state
                        - problems
                        - removed
                        - markedOff
                        - lastContactMs
                        - addresses
                        - key
                        - release
                        - guard
                        - authorities
                        - counts
                  unresponsive:
                    type: array
                    items:
                      type: object
                      properties:
                        node:
                          type: integer
                          format: int64
                        reason:
                          type: string
                        awaySince:
                          type: string
                          format: date-time
                      required:
                        - node
                        - reason
                    description: The cluster members that did not respond to the query
                  enrollment:
                    type: array
                    items:
                      type: object
                      properties:
                        network:
                          type: string
                        hosts:
                          type: integer
                          description: The number of enrolled hosts in the network
                          format: int64
                        limit:
                          type: integer
                          format: int64
                        nearLimit:
                          type: boolean
                        refused:
                          type: integer
                          description: The number of running VMs that cannot be enrolled
                          format: int64
                        examples:
                          type: array
                          items:
                            type: object
                            properties:
                              vm:
                                type: string
                              problem:
                                type: string
                              remedy:
                                type: string
                            required:
                              - vm
                              - problem
                              - remedy
                      required:
                        - network
                        - hosts
                        - limit
                        - nearLimit
                        - refused
                        - examples
                    description: The networks that enroll or refuse VMs, if any
                  revision:
                    type: integer
                    description: The newest revision of assignments that this node knows
                    format: int64
                  cluster:
                    type: string
                    description: The id of the cluster to which `revision` belongs
                required:
                  - gateways
                  - unresponsive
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/gateway-status/{name}:
    get:
      tags:
        - gateways
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      operationId: getGatewayStatus
      summary: Show the status of a gateway, with its NICs
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
      responses:
        "200":
          description: The gateway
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
                  name:
                    type: string
                  state:
                    type: string
                    enum:
                      - up
                      - refused
                      - silent
                      - "off"
                      - new
                      - unknown
                  problems:
                    type: array
                    items:
                      type: object
                      properties:
                        kind:
                          type: string
                          enum:
                            - silent
                            - unguarded
                            - key
                            - connection
                            - clusters
                            - duplicate
                            - shared
                            - warnings
                            - restore
                            - assignment
                            - unserved
                        message:
                          type: string
                      required:
                        - kind
                        - message
                  removed:
                    type: boolean
                    description: Whether all keys of the gateway are revoked
                  markedOff:
                    type:
                      - string
                      - "null"
                    format: date-time
                  lastContactMs:
                    type:
                      - integer
                      - "null"
                    description: Milliseconds since the gateway last contacted any node
                    format: int64
                  addresses:
                    type: array
                    items:
                      type: string
                  key:
                    type:
                      - string
                      - "null"
                    description: The fingerprint of the key that the gateway last used
                  release:
                    type:
                      - string
                      - "null"
                    description: The gateway's release. If the gateway has sent no report, this field, `guard`, `authorities` and `counts` are null
                  guard:
                    type:
                      - boolean
                      - "null"
                  authorities:
                    type:
                      - array
                      - "null"
                    items:
                      type: string
                    description: The SHA-256 of each CA certificate that the gateway trusts. Empty if it uses the system's CAs
                  counts:
                    type:
                      - object
                      - "null"
                    properties:
                      served:
                        type: integer
                        format: int64
                      unserved:
                        type: integer
                        format: int64
                      ignored:
                        type: integer
                        format: int64
                    required:
                      - served
                      - unserved
                      - ignored
                  assignment:
                    type: object
                    properties:
                      state:
                        type: string
                        enum:
                          - applied
                          - pending
                          - waiting
                      revision:
                        type: integer
                        description: The latest revision that changed the gateway's assignment
                        format: int64
                      applied:
                        type: integer
                        description: The revision of the assignments that the gateway has confirmed as applied, or 0 if it has confirmed none
                        format: int64
                      prefer:
                        type: array
                        items:
                          type: string
                    required:
                      - state
                      - revision
                      - applied
                      - prefer
                  nics:
                    type: array
                    items:
                      type: object
                      properties:
                        state:
                          type: string
                          enum:
                            - served
                            - unserved
                            - ignored
                        mac:
                          type: string
                        network:
                          type: string
                        vm:
                          type: string
                        uuid:
                          type: string
                        tap:
                          type: string
                        reason:
                          type: string
                          description: Why the NIC is not served, or why its VM is not enrolled
                        host:
                          type:
                            - string
                            - "null"
                        drive:
                          type: string
                          enum:
                            - snippet
                            - plain
                            - unknown
                          description: The state of the VM's cloud-init drive, if it has a drive
                      required:
                        - state
                        - mac
                        - network
                        - vm
                        - uuid
                        - tap
                        - reason
                        - host
                  warnings:
                    type: array
                    items:
                      type: string
                  assigned:
                    type: array
                    items:
                      type: object
                      properties:
                        network:
                          type: string
                          pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                        bridge:
                          type: string
                          pattern: ^\w[\w.+-]{0,14}$
                        vlan:
                          type: integer
                          minimum: 1
                          maximum: 4094
                      required:
                        - network
                        - bridge
                      additionalProperties: false
                required:
                  - name
                  - state
                  - problems
                  - removed
                  - markedOff
                  - lastContactMs
                  - addresses
                  - key
                  - release
                  - guard
                  - authorities
                  - counts
                  - nics
                  - warnings
            application/yaml:
              schema:
                type: object
                properties:
                  name:
                    type: string
                  state:
                    type: string
                    enum:
                      - up
                      - refused
                      - silent
                      - "off"
                      - new
                      - unknown
                  problems:
                    type: array
                    items:
                      type: object
                      properties:
                        kind:
                          type: string
                          enum:
                            - silent
                            - unguarded
                            - key
                            - connection
                            - clusters
                            - duplicate
                            - shared
                            - warnings
                            - restore
                            - assignment
                            - unserved
                        message:
                          type: string
                      required:
                        - kind
                        - message
                  removed:
                    type: boolean
                    description: Whether all keys of the gateway are revoked
                  markedOff:
                    type:
                      - string
                      - "null"
                    format: date-time
                  lastContactMs:
                    type:
                      - integer
                      - "null"
                    description: Milliseconds since the gateway last contacted any node
                    format: int64
                  addresses:
                    type: array
                    items:
                      type: string
                  key:
                    type:
                      - string
                      - "null"
                    description: The fingerprint of the key that the gateway last used
                  release:
                    type:
                      - string
                      - "null"
                    description: The gateway's release. If the gateway has sent no report, this field, `guard`, `authorities` and `counts` are null
                  guard:
                    type:
                      - boolean
                      - "null"
                  authorities:
                    type:
                      - array
                      - "null"
                    items:
                      type: string
                    description: The SHA-256 of each CA certificate that the gateway trusts. Empty if it uses the system's CAs
                  counts:
                    type:
                      - object
                      - "null"
                    properties:
                      served:
                        type: integer
                        format: int64
                      unserved:
                        type: integer
                        format: int64
                      ignored:
                        type: integer
                        format: int64
                    required:
                      - served
                      - unserved
                      - ignored
                  assignment:
                    type: object
                    properties:
                      state:
                        type: string
                        enum:
                          - applied
                          - pending
                          - waiting
                      revision:
                        type: integer
                        description: The latest revision that changed the gateway's assignment
                        format: int64
                      applied:
                        type: integer
                        description: The revision of the assignments that the gateway has confirmed as applied, or 0 if it has confirmed none
                        format: int64
                      prefer:
                        type: array
                        items:
                          type: string
                    required:
                      - state
                      - revision
                      - applied
                      - prefer
                  nics:
                    type: array
                    items:
                      type: object
                      properties:
                        state:
                          type: string
                          enum:
                            - served
                            - unserved
                            - ignored
                        mac:
                          type: string
                        network:
                          type: string
                        vm:
                          type: string
                        uuid:
                          type: string
                        tap:
                          type: string
                        reason:
                          type: string
                          description: Why the NIC is not served, or why its VM is not enrolled
                        host:
                          type:
                            - string
                            - "null"
                        drive:
                          type: string
                          enum:
                            - snippet
                            - plain
                            - unknown
                          description: The state of the VM's cloud-init drive, if it has a drive
                      required:
                        - state
                        - mac
                        - network
                        - vm
                        - uuid
                        - tap
                        - reason
                        - host
                  warnings:
                    type: array
                    items:
                      type: string
                  assigned:
                    type: array
                    items:
                      type: object
                      properties:
                        network:
                          type: string
                          pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                        bridge:
                          type: string
                          pattern: ^\w[\w.+-]{0,14}$
                        vlan:
                          type: integer
                          minimum: 1
                          maximum: 4094
                      required:
                        - network
                        - bridge
                      additionalProperties: false
                required:
                  - name
                  - state
                  - problems
                  - removed
                  - markedOff
                  - lastContactMs
                  - addresses
                  - key
                  - release
                  - guard
                  - authorities
                  - counts
                  - nics
                  - warnings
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: markGateway
      tags:
        - gateways
      summary: Mark a gateway as intentionally shut down, or remove the mark. This does not change the data version
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "off":
                  type: boolean
              required:
                - "off"
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/sessions:
    get:
      operationId: getSessions
      tags:
        - sessions
      summary: Show which clients need a session token, and which ones this node has seen without one
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The session modes, and the clients that were seen without a valid token
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Sessions"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Sessions"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: setSessions
      tags:
        - sessions
      summary: Change which clients need a session token
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 15000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                default:
                  type: string
                  enum:
                    - "off"
                    - reported
                    - required
                  description: The default session mode. It applies unless the client, its host or its network has its own mode
                clients:
                  type: object
                  additionalProperties:
                    type:
                      - string
                      - "null"
                    enum:
                      - "off"
                      - reported
                      - required
                      - null
                  default: {}
                  description: Session modes by client address. null removes a client's mode. Unlisted clients stay unchanged
                newKey:
                  type: boolean
                  default: false
                  description: Whether to replace the signing key, which invalidates all existing session tokens
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/sessions-preview:
    put:
      operationId: previewSetSessions
      tags:
        - sessions
      summary: "Preview: Change which clients need a session token"
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 15000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          required: false
          description: Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          required: false
          description: Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`
          name: brief
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                default:
                  type: string
                  enum:
                    - "off"
                    - reported
                    - required
                  description: The default session mode. It applies unless the client, its host or its network has its own mode
                clients:
                  type: object
                  additionalProperties:
                    type:
                      - string
                      - "null"
                    enum:
                      - "off"
                      - reported
                      - required
                      - null
                  default: {}
                  description: Session modes by client address. null removes a client's mode. Unlisted clients stay unchanged
                newKey:
                  type: boolean
                  default: false
                  description: Whether to replace the signing key, which invalidates all existing session tokens
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/identity:
    get:
      operationId: getIdentity
      tags:
        - identity
      summary: Show the issuer of identity tokens, and its keys
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The settings and the keys
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Identity"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Identity"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    put:
      operationId: putIdentity
      tags:
        - identity
      summary: Turn identity tokens on, or replace the issuer's settings
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                issuer:
                  type: string
                  description: The issuer's URL, which tokens contain in the JWT claim "iss"
                algorithms:
                  type: array
                  items:
                    type: string
                    enum:
                      - RS256
                      - ES256
                  minItems: 1
                  maxItems: 2
                  default:
                    - RS256
                  description: The signing algorithms that a guest may request. The first one is the default
                lifetime:
                  type: integer
                  minimum: 5
                  maximum: 3600
                  default: 300
                  description: The lifetime of a token, in seconds
                rotation:
                  type: integer
                  minimum: 5
                  maximum: 31622400
                  default: 2592000
                  description: How long a signing key is used before it is replaced, in seconds
              required:
                - issuer
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: deleteIdentity
      tags:
        - identity
      summary: Turn identity tokens off, and withdraw all signing keys
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/identity/rotate:
    post:
      operationId: rotateKeys
      tags:
        - identity
      summary: Replace all signing keys. Tokens that were already issued stay valid
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                after:
                  type: integer
                  minimum: 0
                  maximum: 31622400
                  default: 60
                  description: How many more seconds the current keys may be used for signing
              additionalProperties: false
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/identity/keys/{id}:
    delete:
      operationId: withdrawKey
      tags:
        - identity
      summary: Withdraw a signing key, or all keys if the id is "all". Tokens signed with a withdrawn key become invalid
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: id
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/whoami:
    get:
      operationId: whoami
      tags:
        - credentials
      summary: Show the name and the scopes of the sender's own credential
      security:
        - {}
        - token:
            - read
        - token:
            - write
        - token:
            - rules
        - token:
            - metrics
        - token:
            - backup
        - token:
            - membership
        - token:
            - admin
        - token:
            - addresses
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: The caller's credential. The name is null for the manage token, and if the port requires no authentication
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
              schema:
                type: string
            X-Metad-Stale:
              description: '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead'
              schema:
                type: string
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OwnCredential"
            application/yaml:
              schema:
                $ref: "#/components/schemas/OwnCredential"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/credentials:
    get:
      operationId: listCredentials
      tags:
        - credentials
      summary: List the credentials, without their tokens
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: The minimum version that the response must have, like the query parameter min_version
          schema:
            type: string
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            enum:
              - local
              - linearizable
          required: false
          name: consistency
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
            format: int64
          required: false
          name: min_version
          in: query
        - schema:
            type: string
            pattern: ^(?:\d+(?:\.\d+)?)?$
          required: false
          name: max_lag
          in: query
      responses:
        "200":
          description: All credentials, sorted by name
          headers:
            X-Metad-RequestID:
              description: The ID of the request in the audit, error and debug logs
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the request read or created, if any
              schema:
                type: string
            ETag:
              description: The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag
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
                  credentials:
                    type: array
                    items:
                      $ref: "#/components/schemas/Credential"
                required:
                  - credentials
            application/yaml:
              schema:
                type: object
                properties:
                  credentials:
                    type: array
                    items:
                      $ref: "#/components/schemas/Credential"
                required:
                  - credentials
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/credentials/{name}:
    put:
      operationId: createCredential
      tags:
        - credentials
      summary: Create a token, or authorize a client certificate. Existing tokens with the same name stay valid
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                scopes:
                  $ref: "#/components/schemas/Scopes"
                expires:
                  type:
                    - string
                    - "null"
                certificate:
                  type: boolean
                  default: false
              required:
                - scopes
              additionalProperties: false
      responses:
        "200":
          description: The credential. Its token is never shown again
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
                $ref: "#/components/schemas/CreatedCredential"
            application/yaml:
              schema:
                $ref: "#/components/schemas/CreatedCredential"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    delete:
      operationId: revokeCredential
      tags:
        - credentials
      summary: Revoke all credentials with this name. With keep=newest, revoke only the tokens that are older than the newest token
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            minLength: 1
          required: true
          name: name
          in: path
        - schema:
            type: string
            enum:
              - newest
          required: false
          name: keep
          in: query
        - schema:
            type: string
            description: Format JSON with line breaks; "false" turns it off
          required: false
          description: Format JSON with line breaks; "false" turns it off
          name: pretty
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
        - schema:
            type: string
            description: Apply the write only if the lease with this id is held
          required: false
          description: Apply the write only if the lease with this id is held
          name: x-metad-if-lease
          in: header
        - schema:
            type: string
            description: Like X-Metad-If-Lease, and the values end with the lease
          required: false
          description: Like X-Metad-If-Lease, and the values end with the lease
          name: x-metad-lease
          in: header
      responses:
        "200":
          description: The write was committed, and has been applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/status:
    get:
      operationId: getStatus
      tags:
        - node
      summary: Show the status of this node and its view of the cluster, in the JSON format of the openraft library
      security:
        - {}
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/members:
    get:
      operationId: getMembers
      tags:
        - members
      summary: Show the status of this node, followed by the status of each reachable member
      security:
        - {}
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The status of each member, in the format of /v1/cluster/status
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
                    type: array
                    items:
                      $ref: "#/components/schemas/MemberStatus"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/add-learner:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/remove-learner:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/change-membership:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/transfer-leader:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/moved:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/found:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/snapshot:
    post:
      operationId: takeSnapshot
      tags:
        - node
      summary: Take a snapshot of the state of this node
      security:
        - {}
        - token:
            - membership
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/shrink:
    post:
      operationId: shrink
      tags:
        - node
      summary: Rewrite the database files of this node to return unused space to the file system
      security:
        - {}
        - token:
            - membership
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/backup:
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
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/compare:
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
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/last-backup:
    get:
      tags:
        - node
      operationId: getLastBackup
      summary: Show the id of the cluster, its time and its last recorded backups, as this node knows them
      security:
        - {}
        - token:
            - backup
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The id of the cluster, its last recorded backups and its current time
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
                      cluster:
                        type:
                          - string
                          - "null"
                        description: "The id of the cluster. Null: the node has none yet"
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
                      now:
                        type:
                          - string
                          - "null"
                        format: date-time
                        description: "The time that the nodes share, which follows the median of the voters' clocks. Null: this node does not know it yet"
                      disputed:
                        type: boolean
                        enum:
                          - true
                        description: Present while members have different data and neither a quorum nor an operator has determined which copy is correct
                    required:
                      - cluster
                      - last_backup
                      - backup_places
                      - now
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      tags:
        - node
      operationId: recordBackup
      summary: Record that a backup is safely stored. Does not create a data version
      security:
        - {}
        - token:
            - backup
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
              type: object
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
                place:
                  type: object
                  properties:
                    name:
                      type: string
                      description: "The name of a backup place: a folder, or a prefix in a bucket"
                    scheduled:
                      type: boolean
                      description: Whether backups to this place (folder or bucket prefix) are scheduled. If false, the place is monitored for overdue backups only after its second backup
                    checked:
                      type: boolean
                      description: Whether the client that stored the backup confirmed that it exists by listing the folder or bucket prefix
                  required:
                    - name
                    - scheduled
                    - checked
                  additionalProperties: false
                  description: The name of the folder or bucket prefix that contains the backup. If set, the backup is also recorded as the latest one there
              required:
                - cluster
                - location
                - version
                - checksum
                - bytes
                - encrypted
                - every_seconds
              additionalProperties: false
      responses:
        "200":
          description: Recorded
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/backup-places:
    delete:
      tags:
        - node
      operationId: retireBackupPlace
      summary: Stop monitoring a place (folder or bucket prefix) for overdue backups. Does not create a data version
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: "The name of a backup place: a folder, or a prefix in a bucket"
          required: true
          description: "The name of a backup place: a folder, or a prefix in a bucket"
          name: name
          in: query
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
      responses:
        "200":
          description: Retired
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/invitations:
    get:
      tags:
        - members
      security:
        - {}
        - token:
            - admin
      operationId: listInvitations
      summary: List the invitations for learners, without their secrets
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The invitations, oldest first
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
                    type: array
                    items:
                      $ref: "#/components/schemas/Invitation"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
    post:
      tags:
        - members
      security:
        - {}
        - token:
            - admin
      operationId: createInvitation
      summary: "Create an invitation: a secret with which new nodes can join the cluster as learners"
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                uses:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 1000000
                  default: 1
                  description: How many learners may join
                expires:
                  type:
                    - string
                    - "null"
                  default: 1h
                removeAfter:
                  type:
                    - string
                    - "null"
                  default: 1d
                  description: How long a learner may be disconnected before it is removed
                reports:
                  type: boolean
                  default: false
                  description: Whether learners that join with this invitation may forward the SSH host keys and passwords that guests report
                tokens:
                  type: boolean
                  default: false
                  description: Whether learners that join with this invitation may forward requests for identity tokens
              additionalProperties: false
      responses:
        "200":
          description: The invitation. Its secret is never shown again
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
                type: object
                properties:
                  Ok:
                    type: object
                    properties:
                      id:
                        type: string
                      state:
                        type: string
                        enum:
                          - valid
                          - used
                          - expired
                          - revoked
                      author:
                        type: string
                      created:
                        type: string
                        format: date-time
                      expires:
                        type:
                          - string
                          - "null"
                        format: date-time
                      uses:
                        type:
                          - integer
                          - "null"
                        format: int64
                      used:
                        type: integer
                        format: int64
                      removeAfterSeconds:
                        type:
                          - integer
                          - "null"
                        format: int64
                      reports:
                        type: boolean
                      tokens:
                        type: boolean
                      learners:
                        type: array
                        items:
                          type: integer
                          format: int64
                      invitation:
                        type: string
                      addresses:
                        type: array
                        items:
                          type: string
                    required:
                      - id
                      - state
                      - author
                      - created
                      - expires
                      - uses
                      - used
                      - removeAfterSeconds
                      - reports
                      - tokens
                      - learners
                      - invitation
                      - addresses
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/invitations/{id}:
    delete:
      tags:
        - members
      security:
        - {}
        - token:
            - admin
      operationId: revokeInvitation
      summary: Revoke an invitation. Learners that have already joined with it remain members
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            pattern: ^[\da-f]{12}$
          required: true
          name: id
          in: path
        - schema:
            type: string
            pattern: ^[!-~]{1,255}$
          required: false
          name: idempotency-key
          in: header
        - schema:
            type: string
          required: false
          name: x-metad-author
          in: header
      responses:
        "200":
          description: The revoked invitation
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
                type: object
                properties:
                  Ok:
                    $ref: "#/components/schemas/Invitation"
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /v1/cluster/debug:
    post:
      operationId: collectDiagnostics
      tags:
        - node
      summary: Profile this node, and return its diagnostics for a support bundle. It needs no quorum
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                duration_ms:
                  type: integer
                  minimum: 100
                  maximum: 60000
              required:
                - duration_ms
              additionalProperties: false
      responses:
        "200":
          description: The diagnostics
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
                      id:
                        type: integer
                        format: int64
                      process:
                        type: object
                        additionalProperties: {}
                        description: Versions, uptime, and the use of memory and CPU
                      settings:
                        type:
                          - object
                          - "null"
                        additionalProperties: {}
                        description: The redacted settings of the node. Null if the consensus thread did not respond
                      consensus:
                        type:
                          - object
                          - "null"
                        properties:
                          heap:
                            type: object
                            additionalProperties: {}
                            description: V8's heap statistics
                          profile:
                            type: object
                            additionalProperties: {}
                            description: A CPU profile in the format of Chrome DevTools
                          log:
                            type: array
                            items:
                              type: object
                              properties:
                                time:
                                  type: string
                              required:
                                - time
                              additionalProperties: {}
                            description: Recent log lines, redacted
                        required:
                          - heap
                          - profile
                          - log
                        description: Diagnostics of the consensus thread. Null if the consensus thread did not respond
                      http:
                        type: object
                        properties:
                          heap:
                            type: object
                            additionalProperties: {}
                            description: V8's heap statistics
                          profile:
                            type: object
                            additionalProperties: {}
                            description: A CPU profile in the format of Chrome DevTools
                          log:
                            type: array
                            items:
                              type: object
                              properties:
                                time:
                                  type: string
                              required:
                                - time
                              additionalProperties: {}
                            description: Recent log lines, redacted
                        required:
                          - heap
                          - profile
                          - log
                    required:
                      - id
                      - process
                      - settings
                      - consensus
                      - http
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /.well-known/openid-configuration:
    get:
      operationId: getOpenidConfiguration
      tags:
        - identity
      summary: The OpenID configuration of the issuer
      security: []
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The OpenID configuration of the issuer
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /.well-known/jwks.json:
    get:
      operationId: getKeySet
      tags:
        - identity
      summary: The public keys that verify identity tokens
      security: []
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The public keys that verify identity tokens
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /health:
    get:
      operationId: getHealth
      tags:
        - node
      summary: Whether the process is running
      security: []
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /ready:
    get:
      operationId: getReady
      tags:
        - node
      summary: Whether the node can serve requests
      security: []
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The node is ready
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
                      - ready
                required:
                  - status
        "503":
          description: The node is not ready. The body lists the reasons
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
                      - notReady
                  reasons:
                    type: array
                    items:
                      type: string
                required:
                  - status
                  - reasons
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /current:
    get:
      operationId: getCurrent
      tags:
        - node
      summary: Whether the node serves up-to-date metadata
      security: []
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
        - schema:
            type: integer
            minimum: 1
            maximum: 60000
            description: Also respond with 503 while the node needs more than this many milliseconds for a read barrier (confirming with the leader that it is up to date)
          required: false
          description: Also respond with 503 while the node needs more than this many milliseconds for a read barrier (confirming with the leader that it is up to date)
          name: max_delay_ms
          in: query
      responses:
        "200":
          description: The node is up to date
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
                      - current
                required:
                  - status
        "503":
          description: The node is stale, is stopping, or needs more than `max_delay_ms` to confirm that it is up to date. The body lists the reasons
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
                      - notCurrent
                  reasons:
                    type: array
                    items:
                      type: string
                required:
                  - status
                  - reasons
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
  /metrics:
    get:
      operationId: getMetrics
      tags:
        - node
      summary: Metrics in the text format of Prometheus
      security:
        - {}
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
            text/plain:
              schema:
                type: string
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header, the response is plain text
          schema:
            type: string
            default: application/json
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
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Problem"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Problem"
            text/plain; charset=utf-8:
              schema:
                type: string
webhooks: {}

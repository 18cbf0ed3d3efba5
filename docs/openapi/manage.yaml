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
          description: What is wrong, without `position`, `parameter` and `advice`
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
          required:
            - list
            - index
          description: The refused item of a batch
        parameter:
          type: string
          description: The refused parameter or header
        path:
          type: string
          description: The path of the data that this is about
        file:
          type: string
          description: The boot file that this is about. `cause` starts with this name
        advice:
          type: string
          description: What to do, in words
        remedy:
          type: string
          description: "What would help: takeOver, overwrite, expose, readHistory, listAnew, useRange, sessionOff, fillTarget, listWarnings, waitForBackup. Later releases may add names"
      required:
        - cause
      description: The parts of a message. Its words may change in any release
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
    NamePage:
      type: object
      properties:
        names:
          type: array
          items:
            type: string
          description: Branches end with a slash
        cursor:
          type:
            - string
            - "null"
          description: Null on the last page. Other pages may be empty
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
          description: The matches that are hidden values, if there are any
        cursor:
          type:
            - string
            - "null"
          description: Null on the last page. Other pages may be empty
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
          description: "By path. The first page also has those above the path: null if the sender may not read them"
        cursor:
          type:
            - string
            - "null"
          description: Null on the last page. Other pages may be empty
      required:
        - values
        - cursor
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
          description: 1 allows; 0, null or none forbids
      required:
        - path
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
          description: Its user-data and vendor-data add to those of earlier profiles. Shown only if set
        files:
          type: array
          items:
            type: string
        hosts:
          type: integer
          description: The number of hosts that have it. /v1/hosts?profile=NAME lists them
        warnings:
          type: array
          items:
            type: string
          description: About its boot files. Not in lists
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
          description: 'Replaces the boot files user-data, vendor-data, meta-data, network-config, network_data.json. Each is a text, or {"base64": "…"}'
        data:
          description: Replaces /profiles/NAME
        tenant:
          type: string
          description: Giving the profile to a host of another tenant warns; empty for none
        merge:
          type: boolean
          description: Its user-data and vendor-data add to those of earlier profiles. Needs the scope "admin", and feature level 8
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
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
      required:
        - range
        - mapping
        - rules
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
          description: Of this life of the host. No other host ever gets it
        instanceId:
          type: string
        tenant:
          type: string
        session:
          type: string
          enum:
            - "off"
            - reported
            - required
        merge:
          type: boolean
          description: Its user-data and vendor-data add to those of its profiles, instead of replacing them. Shown only if set. Needs feature level 8
        identity:
          type: object
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The host may ask for a token for each of these
            claims:
              type: object
              additionalProperties:
                type: string
              description: Further claims of its tokens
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
          description: Its IP addresses
        macs:
          type: array
          items:
            type: string
          description: Its MAC addresses, if it has any
        networks:
          type: array
          items:
            type: string
          description: Those of its IP addresses, and those that a write has named
        mapping:
          type: object
          additionalProperties:
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: "By network: what a released address saw, if that differs. The next address there gets no more"
        profiles:
          type: array
          items:
            type: string
          description: Later ones win
        profileFiles:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
          description: The boot files that come from profiles, each with the names of these. Not in lists
        files:
          type: array
          items:
            type: string
          description: The names of its boot files
        warnings:
          type: array
          items:
            type: string
          description: About its boot files. Only for a single host, and if the sender may read the files
        macWarnings:
          type: array
          items:
            type: string
          description: Like `warnings`, about files that name none of its MAC addresses
        differs:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The IP addresses whose mapping or rules are not those of the first address
        macsDiffer:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The same for MAC addresses, if any differs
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
          description: Through gateways, the host serves only the VM with this UUID
        vm:
          type: string
          description: The VM's name at that time. Its owner has chosen it, and it need not be unique
        proof:
          type: string
          description: The hypervisor's id for the VM, which outlasts its NICs and its UUID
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
          description: The command in the remedy, if it is safe to run as it is
        vm:
          type:
            - object
            - "null"
          properties:
            gateway:
              type: string
            name:
              type: string
              description: Its present name. Any text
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
              description: False if it could be another VM that has copied a MAC address or the UUID
            drive:
              type: string
              enum:
                - snippet
                - plain
                - unknown
              description: Its cloud-init drive. Absent if it has none, or is stopped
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
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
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
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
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
          description: Of this life of the host. No other host ever gets it
        instanceId:
          type: string
        tenant:
          type: string
        session:
          type: string
          enum:
            - "off"
            - reported
            - required
        merge:
          type: boolean
          description: Its user-data and vendor-data add to those of its profiles, instead of replacing them. Shown only if set. Needs feature level 8
        identity:
          type: object
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The host may ask for a token for each of these
            claims:
              type: object
              additionalProperties:
                type: string
              description: Further claims of its tokens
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
          description: Its IP addresses
        macs:
          type: array
          items:
            type: string
          description: Its MAC addresses, if it has any
        networks:
          type: array
          items:
            type: string
          description: Those of its IP addresses, and those that a write has named
        mapping:
          type: object
          additionalProperties:
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: "By network: what a released address saw, if that differs. The next address there gets no more"
        profiles:
          type: array
          items:
            type: string
          description: Later ones win
        profileFiles:
          type: object
          additionalProperties:
            type: array
            items:
              type: string
          description: The boot files that come from profiles, each with the names of these. Not in lists
        files:
          type: array
          items:
            type: string
          description: The names of its boot files
        warnings:
          type: array
          items:
            type: string
          description: About its boot files. Only for a single host, and if the sender may read the files
        macWarnings:
          type: array
          items:
            type: string
          description: Like `warnings`, about files that name none of its MAC addresses
        differs:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The IP addresses whose mapping or rules are not those of the first address
        macsDiffer:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: The same for MAC addresses, if any differs
    HostInput:
      type: object
      properties:
        addresses:
          type: array
          items:
            type: string
          maxItems: 256
          description: IP addresses, each as ADDRESS or ADDRESS@NETWORK. Only a body with "macs" may lack it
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
          description: Further networks in which the scope "addresses" may give the host an address
        mapping:
          type: object
          additionalProperties:
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: "By network: what a released address saw, if that differs. The next address there gets no more"
        data:
          description: Replaces /nodes/NAME
        cloudInit:
          type: object
          additionalProperties: {}
          description: 'Replaces the boot files user-data, vendor-data, meta-data, network-config, network_data.json. Each is a text, or {"base64": "…"}'
        profiles:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 16
          description: Replaces its profiles, of which later ones win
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
          description: Its user-data and vendor-data add to those of its profiles, instead of replacing them. Shown only if set. Needs feature level 8
        identity:
          type:
            - object
            - "null"
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The host may ask for a token for each of these
            claims:
              type: object
              additionalProperties:
                type: string
              description: Further claims of its tokens
          required:
            - audiences
          description: Lets the host ask for identity tokens; null for none. Only an admin may change a host that has one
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
          description: Makes an enrolled host serve the VM with this UUID. Needs the scope "admin", and feature level 8
        takeOver:
          type: boolean
          description: Take the addresses from their present owners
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
          description: IP addresses, each as ADDRESS or ADDRESS@NETWORK. Only a body with "macs" may lack it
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
          description: Further networks in which the scope "addresses" may give the host an address
        mapping:
          type: object
          additionalProperties:
            description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
        rules:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Rule"
          description: "null: the targets of the mapping are readable"
        next:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/Grant"
          description: "By network: what a released address saw, if that differs. The next address there gets no more"
        data:
          description: Replaces /nodes/NAME
        cloudInit:
          type: object
          additionalProperties: {}
          description: 'Replaces the boot files user-data, vendor-data, meta-data, network-config, network_data.json. Each is a text, or {"base64": "…"}'
        profiles:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 16
          description: Replaces its profiles, of which later ones win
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
          description: Its user-data and vendor-data add to those of its profiles, instead of replacing them. Shown only if set. Needs feature level 8
        identity:
          type:
            - object
            - "null"
          properties:
            audiences:
              type: array
              items:
                type: string
              description: The host may ask for a token for each of these
            claims:
              type: object
              additionalProperties:
                type: string
              description: Further claims of its tokens
          required:
            - audiences
          description: Lets the host ask for identity tokens; null for none. Only an admin may change a host that has one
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
          description: Makes an enrolled host serve the VM with this UUID. Needs the scope "admin", and feature level 8
        takeOver:
          type: boolean
          description: Take the addresses from their present owners
      additionalProperties: false
    FleetCounts:
      type: object
      properties:
        hosts:
          type: integer
        ranges:
          type: integer
        networks:
          type: array
          items:
            type: object
            properties:
              name:
                type: string
              hosts:
                type: integer
              ranges:
                type: integer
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
                description: Its last request that a node remembers
              status:
                type:
                  - integer
                  - "null"
                description: Of that request
              waiting:
                type: boolean
                description: Whether it has an open long poll or stream
              reported:
                type:
                  - string
                  - "null"
                format: date-time
                description: When its guest reported its boot
              mayReport:
                type: boolean
                description: Whether one of its networks allows reports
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
          description: "False: a member is silent, or has lost requests"
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The members that have not answered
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
            served:
              type: integer
            refused:
              type: integer
            silent:
              type: integer
            failed:
              type: integer
              description: Those, in any state, that say that they could not apply a change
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
                required:
                  - cause
                  - count
              description: The commonest first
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
              served:
                type: integer
              refused:
                type: integer
              silent:
                type: integer
              failed:
                type: integer
                description: Those, in any state, that say that they could not apply a change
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
                  required:
                    - cause
                    - count
                description: The commonest first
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
            required:
              - network
              - refused
          description: The refused addresses without a host, the most first
        tenants:
          type: array
          items:
            type: string
          description: Up to 1000
        truncated:
          type: boolean
          description: Whether there are more than 10000 networks
        surveyed:
          type: string
          format: date-time
          description: When the members were asked
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The members that have not answered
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
                description: Of this life of the host. No other host ever gets it
              instanceId:
                type: string
              tenant:
                type: string
              session:
                type: string
                enum:
                  - "off"
                  - reported
                  - required
              merge:
                type: boolean
                description: Its user-data and vendor-data add to those of its profiles, instead of replacing them. Shown only if set. Needs feature level 8
              identity:
                type: object
                properties:
                  audiences:
                    type: array
                    items:
                      type: string
                    description: The host may ask for a token for each of these
                  claims:
                    type: object
                    additionalProperties:
                      type: string
                    description: Further claims of its tokens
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
                description: Its IP addresses
              macs:
                type: array
                items:
                  type: string
                description: Its MAC addresses, if it has any
              networks:
                type: array
                items:
                  type: string
                description: Those of its IP addresses, and those that a write has named
              mapping:
                type: object
                additionalProperties:
                  description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
              rules:
                type:
                  - array
                  - "null"
                items:
                  $ref: "#/components/schemas/Rule"
                description: "null: the targets of the mapping are readable"
              next:
                type: object
                additionalProperties:
                  $ref: "#/components/schemas/Grant"
                description: "By network: what a released address saw, if that differs. The next address there gets no more"
              profiles:
                type: array
                items:
                  type: string
                description: Later ones win
              profileFiles:
                type: object
                additionalProperties:
                  type: array
                  items:
                    type: string
                description: The boot files that come from profiles, each with the names of these. Not in lists
              files:
                type: array
                items:
                  type: string
                description: The names of its boot files
              warnings:
                type: array
                items:
                  type: string
                description: About its boot files. Only for a single host, and if the sender may read the files
              macWarnings:
                type: array
                items:
                  type: string
                description: Like `warnings`, about files that name none of its MAC addresses
              differs:
                type: object
                additionalProperties:
                  $ref: "#/components/schemas/Grant"
                description: The IP addresses whose mapping or rules are not those of the first address
              macsDiffer:
                type: object
                additionalProperties:
                  $ref: "#/components/schemas/Grant"
                description: The same for MAC addresses, if any differs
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
                    description: Why it is refused
                  asked:
                    type:
                      - string
                      - "null"
                    format: date-time
                    description: When it was last served or refused
                  failure:
                    type:
                      - object
                      - "null"
                    properties:
                      version:
                        type: integer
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
                description: Null until the first survey has ended
              vm:
                type: object
                properties:
                  gateway:
                    type: string
                  name:
                    type: string
                    description: The hypervisor's name for it. Any text
                  uuid:
                    type:
                      - string
                      - "null"
                  product:
                    type:
                      - string
                      - "null"
                    description: The SMBIOS product. Any text
                  drive:
                    type: string
                    enum:
                      - snippet
                      - plain
                      - unknown
                    description: Whether its cloud-init drive has metad's snippet. Absent without a drive
                  reboot:
                    type: string
                    enum:
                      - safe
                      - at-risk
                      - unknown
                    description: Whether a cloud-init guest can reboot without the cluster
                  cause:
                    type:
                      - string
                      - "null"
                    description: Why it is at risk, or unknown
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
                description: Its running VM, if a gateway reports one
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
          description: The matching hosts of all pages; absent in the default order
        surveyed:
          type:
            - string
            - "null"
          format: date-time
          description: When the members were asked
        silent:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The members that have not answered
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
              description: The address that sent it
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
              description: The address that sent it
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
          default: data
        path:
          type: string
        version:
          type: integer
          exclusiveMinimum: 0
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
      description: Has either put, post or patch with a value, or delete
    WritePreview:
      type: object
      properties:
        changes:
          type: array
          items:
            $ref: "#/components/schemas/Change"
          description: As far as the sender may read them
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
          description: One item for each warning. Absent if none has details
        undo:
          type: boolean
          description: Whether the write could be undone
        reach:
          type: object
          properties:
            hosts:
              type: integer
            addresses:
              type: integer
            ranges:
              type: integer
            exact:
              type: boolean
            refused:
              type: integer
              description: The guests that asked in the last 24 hours, and would be refused
            refusedExact:
              type: boolean
              description: "False: requests may be missing, so `refused` may be too low"
          required:
            - hosts
            - addresses
            - ranges
            - exact
            - refused
            - refusedExact
          description: With `reach=true`, if the sender may read hosts and rules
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
                  paths:
                    type: array
                    items:
                      type: string
                    description: The first 50
                  exact:
                    type: boolean
                    description: "False: there may be more"
                required:
                  - count
                  - paths
                  - exact
              losses:
                type: object
                properties:
                  count:
                    type: integer
                  paths:
                    type: array
                    items:
                      type: string
                    description: The first 50
                  exact:
                    type: boolean
                    description: "False: there may be more"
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
          description: "With `reach`: the present values that changed mappings and rules would show or hide"
        effectsTruncated:
          type: boolean
          description: Whether more of them change than were compared
        emptyTargets:
          type: array
          items:
            type: string
          description: "With `reach`: up to 20 new targets and layers of mappings that have no data"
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
          description: The mapping target as a list, if it has layers
        afterLayers:
          type: array
          items:
            type: string
          description: The mapping target as a list, if it has layers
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
        path:
          type: string
        before: {}
        after: {}
      required:
        - kind
        - path
    Explanation:
      type: object
      properties:
        version:
          type: integer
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
          description: The boot files that come from profiles, each with the names of these. Not in lists
        path:
          type: string
        rules:
          type:
            - integer
            - "null"
        mapping:
          type:
            - integer
            - "null"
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
              certain:
                type: boolean
              reason:
                type: string
            required:
              - cause
              - status
              - certain
              - reason
          description: Why the metadata port may refuse the client. `answer` is for a request that meets none of them
        answer:
          type: object
          properties:
            status:
              type: integer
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
          description: Null for a range, and for the next address of a host
        range:
          type:
            - string
            - "null"
        value:
          type:
            - string
            - "null"
          description: The path of one value that it sees. Null if it sees only boot files
        keys:
          type: array
          items:
            type: string
          description: Up to 16 keys of its mapping that show such values below /self
        rule:
          type:
            - string
            - "null"
          description: The path of the rule that allows `value`. Null if it has no rules
        bootFiles:
          type: array
          items:
            type: string
          description: Its boot files at or below the path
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
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The members that have not answered
        gaps:
          type: array
          items:
            type: object
            properties:
              node:
                type: integer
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
          description: Requests before these times may be missing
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
          description: Of the last response, or of the start of an open request
        node:
          type: integer
        address:
          type: string
        identified:
          type: boolean
          description: "False: the request names no client, and `address` is that of its proxy"
        host:
          type:
            - string
            - "null"
          description: The host that has the address, if it had it then
        gateway:
          type: string
          description: "For a MAC address: the gateway through which this request came"
        vm:
          type: string
          description: The hypervisor's name for the VM. Any text
        uuid:
          type: string
          description: The UUID of the VM
        method:
          type: string
        path:
          type: string
          description: Any text that the guest chose, without the query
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
        version:
          type: integer
        waiting:
          type: boolean
        count:
          type: integer
        reason:
          type:
            - string
            - "null"
          description: Why it was refused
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
            message:
              type: string
              maxLength: 160
          required:
            - cause
          description: The reason as a code with facts, if a VM was not enrolled
        claim:
          anyOf:
            - type: object
              properties:
                applied:
                  type: integer
              required:
                - applied
            - type: object
              properties:
                failed:
                  type: integer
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
          description: The last one that the guest has made for this path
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
              refused:
                type: integer
                description: Refused guests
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
                  required:
                    - cause
                    - count
                description: The commonest first
              lockedOut:
                type: boolean
                description: Whether so many are refused that `metadctl check health` warns
              failed:
                type: integer
                description: Guests, in any state, that say that they could not apply a change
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
                  required:
                    - step
                    - count
                description: The failed guests, the commonest step first
              hosts:
                type: object
                properties:
                  served:
                    type: integer
                  refused:
                    type: integer
                  silent:
                    type: integer
                  failed:
                    type: integer
                required:
                  - served
                  - refused
                  - silent
                  - failed
                description: The guests that are hosts
              addressesWithoutHost:
                type: object
                properties:
                  served:
                    type: integer
                  refused:
                    type: integer
                  silent:
                    type: integer
                  failed:
                    type: integer
                required:
                  - served
                  - refused
                  - silent
                  - failed
                description: The other guests. A silent one counts only if it has failed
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
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The members that have not answered
      required:
        - networks
        - truncated
        - silent
    Rollout:
      type: object
      properties:
        version:
          type: integer
        complete:
          type: boolean
          description: Whether no host is behind or unknown; with `applied`, nor failed or only delivered
        exact:
          type: boolean
          description: "False: the changes of the version, or of a later one, are not known"
        unkept:
          type:
            - integer
            - "null"
          description: That version
        supersededBy:
          type:
            - integer
            - "null"
          description: A later version that has replaced a change before a host got it. Then waiting can't help
        counts:
          type: object
          properties:
            delivered:
              type: integer
            behind:
              type: integer
            idle:
              type: integer
            unknown:
              type: integer
            applied:
              type: integer
              description: This and the next one only with `applied`
            failed:
              type: integer
          required:
            - delivered
            - behind
            - idle
            - unknown
        failingBefore:
          type: integer
          description: "Only with `applied`: how many of the failed hosts were failing before this version"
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
              reason:
                type: string
              awaySince:
                type: string
                format: date-time
            required:
              - node
              - reason
          description: The members that have not answered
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
          description: Null for a whole range, and for a host that has none and has not asked
        range:
          type:
            - string
            - "null"
        node:
          type:
            - integer
            - "null"
          description: This and the next four describe the request that decides
        path:
          type:
            - string
            - "null"
        version:
          type:
            - integer
            - "null"
          description: The last one that was sent for this path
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
          description: Why it is unknown, or why its last request was refused
        supersededBy:
          type:
            - integer
            - "null"
          description: The later version that has replaced a change that it lacks
        claim:
          anyOf:
            - type: object
              properties:
                applied:
                  type: integer
              required:
                - applied
            - type: object
              properties:
                failed:
                  type: integer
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
          description: "Only with `applied`: the last one for this path"
        failingSince:
          type:
            - integer
            - "null"
          description: "Only with `applied`: the earlier version since which a failed host has been failing"
        lockedOut:
          type: boolean
          description: "Only with `applied`: whether a failed host has lost its access"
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
        time:
          type: string
          format: date-time
        author:
          type: string
        undo:
          type: boolean
        changed:
          type:
            - array
            - "null"
          items:
            $ref: "#/components/schemas/Change"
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
          description: For each address in `changed`, the host that has had it from this version until now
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
          description: The number of versions with old values there
        present:
          type: boolean
          description: Whether there are present values, which stay
        hidden:
          type: object
          properties:
            count:
              type: integer
            erased:
              type: boolean
              description: "False below feature level 4: they stay"
          required:
            - count
            - erased
          description: The values that values below them hide, if there are any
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
          description: Addresses and ranges of the proxies that may name this network in X-Metad-Network
        maxLag:
          type:
            - number
            - "null"
          minimum: 0
          maximum: 86400
          default: null
          description: "Seconds that a node may be behind and still serve this network. null: no limit"
        session:
          type:
            - string
            - "null"
          enum:
            - "off"
            - reported
            - required
            - null
          default: null
          description: "Session mode of the clients that have none from /v1/sessions or their host. null: the default"
        neutron:
          type: boolean
          default: false
          description: Whether OpenStack's metadata proxy may ask for its hosts
        reports:
          type: boolean
          default: false
          description: Whether its hosts may report their boot, SSH host keys and password
        holdUnregistered:
          type: boolean
          description: Whether an unregistered guest gets 503 on the boot paths, so that it waits. Shown only if true. A write that omits it keeps it. Needs feature level 6
        enroll:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 64
          description: "A VM without a host gets one with these profiles, when it asks a gateway for boot files. Empty: no enrollment. Shown only if set. A write that omits it keeps it. Needs feature level 7"
        enrollChoices:
          type: array
          items:
            type: string
            pattern: ^[a-zA-Z\d][\w.-]{0,62}$
          maxItems: 64
          description: Further profiles. A VM that is enrolled gets each one for which it has a tag of that name. Shown only if set. A write that omits it keeps it. Needs feature level 7
        enrollLimit:
          type:
            - integer
            - "null"
          minimum: 1
          maximum: 10000
          description: "How many enrolled hosts it may have. null: 1000. Shown only if set. A write that omits it keeps it. Needs feature level 7"
        enrollFqdn:
          type: boolean
          description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. A write that omits it keeps it. Needs feature level 8
        tenant:
          type: string
          pattern: ^\P{C}{0,255}$/u
          description: Its owner, which each newly enrolled host gets; empty for none. Shown only if set. A write that omits it keeps it. Needs feature level 8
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
          description: Patterns of the bridges on which it may be assigned networks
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
          description: "Only for a new key: the bridges and VLANs that it drops, or moves to another tenant"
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
            rotation:
              type: integer
          required:
            - issuer
            - algorithms
            - lifetime
            - rotation
          description: "null: identity is off"
        keys:
          type: array
          items:
            type: object
            properties:
              id:
                type: string
              node:
                type: integer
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
                description: When it leaves the key set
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
    NewCredential:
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
    MemberStatus:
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
          type:
            - boolean
            - "null"
          description: Whether most of its voters belong to another cluster now
        links:
          type: object
          additionalProperties:
            type: boolean
          description: Whether the node is connected to each other member
        fault_tolerance:
          type:
            - integer
            - "null"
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
          type:
            - integer
            - "null"
          minimum: 0
          description: The version of the node's data
        erased_version:
          type:
            - integer
            - "null"
          minimum: 0
          description: The version of the last erase in the node's state
        cleared_version:
          type:
            - integer
            - "null"
          minimum: 0
          description: The version of the last erase that has left the node's files
        rewrite:
          type:
            - string
            - "null"
          description: What a rewrite of its files is doing, or why the last one failed
        disk_free_bytes:
          type:
            - number
            - "null"
        disk_short:
          type: boolean
          description: Whether the disk has no room for more writes
        writable_bytes:
          type: object
          additionalProperties:
            type: number
          description: How many bytes of writes fit on each member's disk
        state_bytes:
          type:
            - integer
            - "null"
          minimum: 0
          description: The size of the state
        max_state_bytes:
          type:
            - integer
            - "null"
          minimum: 0
          description: The limit of the state while this node leads (0 = no limit)
        stale:
          type:
            - boolean
            - "null"
          description: Whether the node lacks a recent proof that it has all committed writes
        sync_fault:
          type:
            - string
            - "null"
          description: Why the node can't sync its log
        delays_ms:
          type:
            - object
            - "null"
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
          type:
            - object
            - "null"
          additionalProperties:
            type:
              - integer
              - "null"
            minimum: 0
          description: The node's round trip to each other voter that responds
        timeouts_ms:
          type:
            - object
            - "null"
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
          type:
            - array
            - "null"
          items:
            type: integer
            minimum: 0
          description: "On the leader: the members that are waiting for a snapshot"
        leader_priority:
          type:
            - integer
            - "null"
          minimum: 0
          description: The preference for this node as the leader
        clock_skew_ms:
          type:
            - number
            - "null"
          description: How far the node's clock is ahead of the cluster's time
        stuck_threads:
          type:
            - array
            - "null"
          items:
            type: string
          description: Threads of the node that don't respond
        dropped_log_lines:
          type:
            - integer
            - "null"
          minimum: 0
          description: Log lines that the node has dropped since its start
        config_invalid:
          type:
            - boolean
            - "null"
          description: Whether metad --check would refuse the node's files as they are now
        exposures:
          type:
            - array
            - "null"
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
          type:
            - array
            - "null"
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
          type:
            - object
            - "null"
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
          type:
            - array
            - "null"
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
          type:
            - array
            - "null"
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
          type:
            - boolean
            - "null"
          description: Whether no comparison has confirmed this node's rows in the planned time
        damage:
          type:
            - string
            - "null"
          description: Why the node serves nothing until it is repaired, and what the repair waits for
        repairing:
          type:
            - array
            - "null"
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
          type:
            - object
            - "null"
          properties:
            Ok:
              type: "null"
          required:
            - Ok
        vote:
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
          type:
            - string
            - "null"
          description: The id of the node's data directory
        instances:
          type:
            - object
            - "null"
          additionalProperties:
            type:
              - string
              - "null"
          description: The same for each member, as the membership records it
        inferred:
          type: boolean
          enum:
            - true
          description: It runs release 0.1.0 and can't be asked safely. The node that answers has made this status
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
                description: The error, or the id of the other node
              damage:
                type: string
                enum:
                  - repairing
                  - quarantined
                description: The member has said that it is damaged
            required:
              - cause
          description: The members that gave no status. Only the first status has it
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
        - disk_free_bytes
        - disk_short
        - writable_bytes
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
        used:
          type: integer
        removeAfterSeconds:
          type:
            - integer
            - "null"
        reports:
          type: boolean
        tokens:
          type: boolean
        learners:
          type: array
          items:
            type: integer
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
          description: Long poll; see 304
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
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
            description: Read in pages, and include hidden values, as /v1/changes does
          required: false
          description: Read in pages, and include hidden values, as /v1/changes does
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
          description: All leaves at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits some seconds for a change
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
              anyOf:
                - type: object
                  additionalProperties: {}
                - type: array
                  items: {}
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Merge a document into a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
              anyOf:
                - type: object
                  additionalProperties: {}
                - type: array
                  items: {}
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: Long poll; see 304
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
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
            description: Read in pages, and include hidden values, as /v1/changes does
          required: false
          description: Read in pages, and include hidden values, as /v1/changes does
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
          description: All leaves at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits some seconds for a change
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Merge a document into a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: Long poll; see 304
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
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
            description: Read in pages, and include hidden values, as /v1/changes does
          required: false
          description: Read in pages, and include hidden values, as /v1/changes does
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
          name: network
          in: query
      responses:
        "200":
          description: All leaves at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits some seconds for a change
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
                  description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Merge a document into a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
                  description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: Long poll; see 304
          schema:
            type: boolean
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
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
            description: Read in pages, and include hidden values, as /v1/changes does
          required: false
          description: Read in pages, and include hidden values, as /v1/changes does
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
          name: network
          in: query
      responses:
        "200":
          description: All leaves at and below the path, or a page of them
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: Unchanged since the version in If-None-Match. With wait=true, the node first waits some seconds for a change
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
              description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Merge a document into a path
      x-max-body-values: 200000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
              description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: The start of the names
          required: false
          description: The start of the names
          name: prefix
          in: query
      responses:
        "200":
          description: A page of names; none for a missing path or a value
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: The text to find, in upper or lower case
          required: true
          description: The text to find, in upper or lower case
          name: text
          in: query
      responses:
        "200":
          description: A page of matches
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: List the values above, at and below a path of the data that values below them hide
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: The start of the names
          required: false
          description: The start of the names
          name: prefix
          in: query
      responses:
        "200":
          description: A page of names; none for a missing path or a value
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: The text to find, in upper or lower case
          required: true
          description: The text to find, in upper or lower case
          name: text
          in: query
      responses:
        "200":
          description: A page of matches
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: List the values above, at and below a path of the data that values below them hide
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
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
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Remove the rules of the clients that "hosts" names
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          name: hosts
          in: query
        - schema:
            type: string
            pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
            description: The network of the whole collection, and of addresses without "@NETWORK"
          required: false
          description: The network of the whole collection, and of addresses without "@NETWORK"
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Create or change a profile. Parts that are left out stay as they are. Boot files need the scope "admin"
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Remove a profile that no host has, with its boot files
      security:
        - {}
        - token:
            - rules
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
            description: Remove /profiles/NAME, too
          required: false
          description: Remove /profiles/NAME, too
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The bytes
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/octet-stream:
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
      summary: Read the content of a boot file that has this hash, now or in the history
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The bytes
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/octet-stream:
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
      summary: Set the mapping and the rules for the addresses of a range that have none of their own
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                    description: A path of the data, a list of 1 to 16 paths (later ones win), or an object with more keys
                rules:
                  type:
                    - array
                    - "null"
                  items:
                    $ref: "#/components/schemas/Rule"
                  description: "null: the targets of the mapping are readable"
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: The start of the name
          required: false
          description: The start of the name
          name: prefix
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: Any part of the name, an address, or an enrolled VM's name, UUID or default host name, in any case
          required: false
          description: Any part of the name, an address, or an enrolled VM's name, UUID or default host name, in any case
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
            description: "Add the `condition` of each host: how it compares with what the gateways report"
          required: false
          description: "Add the `condition` of each host: how it compares with what the gateways report"
          name: conditions
          in: query
      responses:
        "200":
          description: A page of hosts
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: List MAC addresses too
          required: false
          description: List MAC addresses too
          name: macs
          in: query
      responses:
        "200":
          description: A page of clients
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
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
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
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
      summary: Register or change a host. Parts that are left out stay as they are
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: The host. Only a confirmation if the sender may not read hosts, or if the host has ended since
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/WrittenHost"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WrittenHost"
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
      summary: Change parts of a host that exists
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
          description: The format of the response. Without this header it is text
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
          description: The host. Only a confirmation if the sender may not read hosts, or if the host has ended since
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/WrittenHost"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WrittenHost"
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
          description: The format of the response. Without this header it is text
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
            description: Remove /nodes/NAME, too
          required: false
          description: Remove /nodes/NAME, too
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The bytes
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/octet-stream:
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
      summary: Read the content of a boot file that has this hash, now or in the history
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The bytes
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/octet-stream:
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
      summary: Give a host a further address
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
          description: The format of the response. Without this header it is text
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
            description: Take it from its present owner
          required: false
          description: Take it from its present owner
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Take an address from a host, if it still has it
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: List the enrolled hosts whose VM no hypervisor has any more
      description: Asks each gateway for its VMs, which can take 30 seconds. Answers 409 unless all gateways of their networks send a complete list.
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                    description: Hosts whose VM may be gone or changed
                  uuidsOnly:
                    type: array
                    items:
                      type: string
                    description: Gateways that list only UUIDs, and so cannot raise every doubt
                required:
                  - hosts
                  - enrolled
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
                    description: Hosts whose VM may be gone or changed
                  uuidsOnly:
                    type: array
                    items:
                      type: string
                    description: Gateways that list only UUIDs, and so cannot raise every doubt
                required:
                  - hosts
                  - enrolled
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
          description: The format of the response. Without this header it is text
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
          required: false
          name: x-metad-author
          in: header
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Count the hosts and ranges, in all and by network
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Tell when some hosts last asked any node, and whether they have reported
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Count the served, refused, silent and failed hosts of each network, on all nodes
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The counts, as of `surveyed`
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
          schema:
            type: string
        - schema:
            type: string
            maxLength: 1024
            description: The whole name of one host
          required: false
          description: The whole name of one host
          name: name
          in: query
        - schema:
            type: string
            maxLength: 1024
            description: Any part of the name, of an address or of the instance id, in any case
          required: false
          description: Any part of the name, of an address or of the instance id, in any case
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
            description: Compare the numbers in names by their value
          required: false
          description: Compare the numbers in names by their value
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: List the hosts that have reported, in byte order of their names
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Read what a host has reported. Missing parts are null
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Remove the report of a host, so that it can report again
      security:
        - {}
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
              required:
                - do
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          required: false
          description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          required: false
          description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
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
              required:
                - do
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The branches that the path shows, and the rules that decide
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Read a path of the metadata port as a client does
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The answer that the client gets
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Read a path of the metadata port as a client does
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The answer that the client gets
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: "A page: the addresses of hosts, then hosts that lack an address, then other addresses, then ranges"
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: "A page: the addresses of hosts, then hosts that lack an address, then other addresses, then ranges"
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
          schema:
            type: string
        - schema:
            type: string
            maxLength: 253
            description: Only the addresses of this host
          required: false
          description: Only the addresses of this host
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
            description: The last request of each address that has no host, mapping, rules or range, or that waits for its registration
          required: false
          description: The last request of each address that has no host, mapping, rules or range, or that waits for its registration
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
          description: The newest first
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Count the served, refused, silent and failed guests of each network, on all nodes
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
          description: The format of the response. Without this header it is text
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
          description: The networks with the most refused guests first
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
                $ref: "#/components/schemas/GuestCounts"
            application/yaml:
              schema:
                $ref: "#/components/schemas/GuestCounts"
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
      operationId: getRollout
      tags:
        - clients
      summary: Sort the hosts that a version concerns by whether they were sent its changes, or have applied them
      security:
        - {}
        - token:
            - read
        - token:
            - rules
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
          schema:
            type: string
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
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
                - applied
                - failed
            description: "The states whose hosts are listed. Default: behind,unknown; with `applied` also failed,delivered"
          required: false
          description: "The states whose hosts are listed. Default: behind,unknown; with `applied` also failed,delivered"
          style: form
          explode: false
          name: state
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: The hosts must say that they have applied the version. Release 0.4.0 ignores this, and its answer lacks `counts.applied`
          required: false
          description: The hosts must say that they have applied the version. Release 0.4.0 ignores this, and its answer lacks `counts.applied`
          name: applied
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: Only open requests and those of this many last seconds count. So an earlier restart, or a member that has been away for longer, leaves nothing unknown
          required: false
          description: Only open requests and those of this many last seconds count. So an earlier restart, or a member that has been away for longer, leaves nothing unknown
          name: active
          in: query
        - schema:
            type: integer
            minimum: 1
            maximum: 31536000
            description: Each running guest asks at least once in this many seconds. So a range is unknown only for this long after a restart, or after a member has gone away. Release 0.5.0 ignores this
          required: false
          description: Each running guest asks at least once in this many seconds. So a range is unknown only for this long after a restart, or after a member has gone away. Release 0.5.0 ignores this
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
          description: The hosts in each state
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: Only versions whose author contains this text, in any case
          required: false
          description: Only versions whose author contains this text, in any case
          name: author
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Name the hosts whose mappings or rules have changed
          required: false
          description: Name the hosts whose mappings or rules have changed
          name: owners
          in: query
      responses:
        "200":
          description: A page of the history
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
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
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
                required:
                  - from
                  - changes
                  - next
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: Only versions whose author contains this text, in any case
          required: false
          description: Only versions whose author contains this text, in any case
          name: author
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: Name the hosts whose mappings or rules have changed
          required: false
          description: Name the hosts whose mappings or rules have changed
          name: owners
          in: query
      responses:
        "200":
          description: A page of the history
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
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
                  changes:
                    type: array
                    items:
                      $ref: "#/components/schemas/HistoryEntry"
                  next:
                    type:
                      - integer
                      - "null"
                required:
                  - from
                  - changes
                  - next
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          required: true
          name: from
          in: query
        - schema:
            type: integer
            minimum: 0
            maximum: 9007199254740991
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
            description: The cursor of the page before
          required: false
          description: The cursor of the page before
          name: cursor
          in: query
      responses:
        "200":
          description: Paths that differ
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
              schema:
                type: string
          content:
            application/json:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                  to:
                    type: integer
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
                    description: Leads to the next page; null on the last one
                required:
                  - from
                  - to
                  - changes
                  - truncated
            application/yaml:
              schema:
                type: object
                properties:
                  from:
                    type: integer
                  to:
                    type: integer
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
                    description: Leads to the next page; null on the last one
                required:
                  - from
                  - to
                  - changes
                  - truncated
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
          description: The format of the response. Without this header it is text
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
                overwrite:
                  type: boolean
                  default: false
                expose:
                  type: boolean
                  default: false
              required:
                - version
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          required: false
          description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          required: false
          description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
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
                overwrite:
                  type: boolean
                  default: false
                expose:
                  type: boolean
                  default: false
              required:
                - version
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: "List the versions after this one. Default: the present version"
          required: false
          description: "List the versions after this one. Default: the present version"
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
          description: A page of changes. After status 410, list anew
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                        time:
                          type: string
                          format: date-time
                        author:
                          type: string
                        undo:
                          type: boolean
                        changed:
                          type: array
                          items:
                            $ref: "#/components/schemas/Change"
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
                          description: For each address in `changed`, the host that has had it from this version until now
                      required:
                        - version
                        - time
                        - author
                        - undo
                        - changed
                  next:
                    type: integer
                    description: The next "from". It also advances over the changes of others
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
                        time:
                          type: string
                          format: date-time
                        author:
                          type: string
                        undo:
                          type: boolean
                        changed:
                          type: array
                          items:
                            $ref: "#/components/schemas/Change"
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
                          description: For each address in `changed`, the host that has had it from this version until now
                      required:
                        - version
                        - time
                        - author
                        - undo
                        - changed
                  next:
                    type: integer
                    description: The next "from". It also advances over the changes of others
                required:
                  - changes
                  - next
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
      summary: Remove the old values at and below a path, for good. Each node then rewrites its files
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                path:
                  type: string
                  description: Of the data. A boot file counts as /nodes/HOST/cloud-init/FILE, or /profiles/NAME/cloud-init/FILE
              required:
                - path
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
                  description: Of the data. A boot file counts as /nodes/HOST/cloud-init/FILE, or /profiles/NAME/cloud-init/FILE
              required:
                - path
              additionalProperties: false
      responses:
        "200":
          description: What the state has at and below the path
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
                $ref: "#/components/schemas/ErasePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/ErasePreview"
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
            description: Also show the setting `holdUnregistered`
          required: false
          description: Also show the setting `holdUnregistered`
          name: hold
          in: query
      responses:
        "200":
          description: One page, by name
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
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
                  description: Addresses and ranges of the proxies that may name this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  default: null
                  description: "Seconds that a node may be behind and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  default: null
                  description: "Session mode of the clients that have none from /v1/sessions or their host. null: the default"
                neutron:
                  type: boolean
                  default: false
                  description: Whether OpenStack's metadata proxy may ask for its hosts
                reports:
                  type: boolean
                  default: false
                  description: Whether its hosts may report their boot, SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 on the boot paths, so that it waits. Shown only if true. A write that omits it keeps it. Needs feature level 6
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "A VM without a host gets one with these profiles, when it asks a gateway for boot files. Empty: no enrollment. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Further profiles. A VM that is enrolled gets each one for which it has a tag of that name. Shown only if set. A write that omits it keeps it. Needs feature level 7
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "How many enrolled hosts it may have. null: 1000. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. A write that omits it keeps it. Needs feature level 8
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: Its owner, which each newly enrolled host gets; empty for none. Shown only if set. A write that omits it keeps it. Needs feature level 8
                name:
                  type: string
                  description: The name in the path
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      description: The others stay, or get their defaults if the network has no settings. Needs feature level 7.
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                  description: Addresses and ranges of the proxies that may name this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  description: "Seconds that a node may be behind and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  description: "Session mode of the clients that have none from /v1/sessions or their host. null: the default"
                neutron:
                  type: boolean
                  description: Whether OpenStack's metadata proxy may ask for its hosts
                reports:
                  type: boolean
                  description: Whether its hosts may report their boot, SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 on the boot paths, so that it waits. Shown only if true. A write that omits it keeps it. Needs feature level 6
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "A VM without a host gets one with these profiles, when it asks a gateway for boot files. Empty: no enrollment. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Further profiles. A VM that is enrolled gets each one for which it has a tag of that name. Shown only if set. A write that omits it keeps it. Needs feature level 7
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "How many enrolled hosts it may have. null: 1000. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. A write that omits it keeps it. Needs feature level 8
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: Its owner, which each newly enrolled host gets; empty for none. Shown only if set. A write that omits it keeps it. Needs feature level 8
                name:
                  type: string
                  description: The name in the path
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
          description: Committed, and applied on this node
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          required: false
          description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          required: false
          description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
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
                  description: Addresses and ranges of the proxies that may name this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  default: null
                  description: "Seconds that a node may be behind and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  default: null
                  description: "Session mode of the clients that have none from /v1/sessions or their host. null: the default"
                neutron:
                  type: boolean
                  default: false
                  description: Whether OpenStack's metadata proxy may ask for its hosts
                reports:
                  type: boolean
                  default: false
                  description: Whether its hosts may report their boot, SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 on the boot paths, so that it waits. Shown only if true. A write that omits it keeps it. Needs feature level 6
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "A VM without a host gets one with these profiles, when it asks a gateway for boot files. Empty: no enrollment. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Further profiles. A VM that is enrolled gets each one for which it has a tag of that name. Shown only if set. A write that omits it keeps it. Needs feature level 7
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "How many enrolled hosts it may have. null: 1000. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. A write that omits it keeps it. Needs feature level 8
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: Its owner, which each newly enrolled host gets; empty for none. Shown only if set. A write that omits it keeps it. Needs feature level 8
                name:
                  type: string
                  description: The name in the path
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
      description: The others stay, or get their defaults if the network has no settings. Needs feature level 7.
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
            description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          required: false
          description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          required: false
          description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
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
                  description: Addresses and ranges of the proxies that may name this network in X-Metad-Network
                maxLag:
                  type:
                    - number
                    - "null"
                  minimum: 0
                  maximum: 86400
                  description: "Seconds that a node may be behind and still serve this network. null: no limit"
                session:
                  type:
                    - string
                    - "null"
                  enum:
                    - "off"
                    - reported
                    - required
                    - null
                  description: "Session mode of the clients that have none from /v1/sessions or their host. null: the default"
                neutron:
                  type: boolean
                  description: Whether OpenStack's metadata proxy may ask for its hosts
                reports:
                  type: boolean
                  description: Whether its hosts may report their boot, SSH host keys and password
                holdUnregistered:
                  type: boolean
                  description: Whether an unregistered guest gets 503 on the boot paths, so that it waits. Shown only if true. A write that omits it keeps it. Needs feature level 6
                enroll:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: "A VM without a host gets one with these profiles, when it asks a gateway for boot files. Empty: no enrollment. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollChoices:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-zA-Z\d][\w.-]{0,62}$
                  maxItems: 64
                  description: Further profiles. A VM that is enrolled gets each one for which it has a tag of that name. Shown only if set. A write that omits it keeps it. Needs feature level 7
                enrollLimit:
                  type:
                    - integer
                    - "null"
                  minimum: 1
                  maximum: 10000
                  description: "How many enrolled hosts it may have. null: 1000. Shown only if set. A write that omits it keeps it. Needs feature level 7"
                enrollFqdn:
                  type: boolean
                  description: Whether a new VM named web1.example.com gets that FQDN, and the host name web1. Shown only if true. A write that omits it keeps it. Needs feature level 8
                tenant:
                  type: string
                  pattern: ^\P{C}{0,255}$/u
                  description: Its owner, which each newly enrolled host gets; empty for none. Shown only if set. A write that omits it keeps it. Needs feature level 8
                name:
                  type: string
                  description: The name in the path
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          description: The format of the response. Without this header it is text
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
            description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          required: false
          description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          required: false
          description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: All keys, by name and age
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      description: Answers 409 if a bridge or VLAN has another network, or a gateway has not confirmed its withdrawal.
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 57344
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                  description: Adds all networks that are assigned to this gateway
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
                  description: "Comes before add. Without a bridge: on all bridges"
                prefer:
                  type: array
                  items:
                    type: string
                    maxLength: 128
                    pattern: ^https:\/\/([\w.-]+|\[[\da-fA-F:.]+\])(:[1-9]\d*)?$
                  maxItems: 16
                  description: Replaces the manage ports that they use first
                force:
                  type: boolean
                  description: Takes the added bridges and VLANs from their old networks, on all gateways
                accept:
                  type: boolean
                  description: "After a restore: they replace their assignments with those of this cluster"
                dryRun:
                  type: boolean
                  description: Returns the result with its warnings, and changes nothing
              required:
                - gateways
              additionalProperties: false
      responses:
        "200":
          description: Stored. The gateways follow within seconds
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
                type: object
                properties:
                  gateways:
                    type: array
                    items:
                      type: string
                    description: Those that have the change, or had it already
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
                    description: Those that got no part of it
                  revision:
                    type: integer
                  cluster:
                    type: string
                    description: The id of the cluster. A restore changes it
                  warnings:
                    type: array
                    items:
                      type: string
                  disruptive:
                    type: boolean
                    description: It moves a bridge or VLAN to another tenant, or leaves running VMs without metadata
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
                    description: Those that have the change, or had it already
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
                    description: Those that got no part of it
                  revision:
                    type: integer
                  cluster:
                    type: string
                    description: The id of the cluster. A restore changes it
                  warnings:
                    type: array
                    items:
                      type: string
                  disruptive:
                    type: boolean
                    description: It moves a bridge or VLAN to another tenant, or leaves running VMs without metadata
                required:
                  - gateways
                  - skipped
                  - revision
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
      summary: Accept a key of a gateway. Earlier keys of the name stay valid
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 6024
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                networks:
                  type: array
                  items:
                    type: string
                    pattern: ^[a-z0-9][a-z0-9._-]{0,62}$
                  maxItems: 256
                  description: The networks whose NICs it may name. May be empty with managedBridges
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
                  description: The bridges and VLANs of those networks. No other network is then assigned there
                managedBridges:
                  type: array
                  items:
                    type: string
                    pattern: ^[\w*][\w.+*-]{0,14}$
                  maxItems: 16
                  description: Patterns of the bridges on which it may be assigned networks
                publicKey:
                  type: string
                  maxLength: 1024
                  description: Ed25519, as PEM
                expires:
                  type:
                    - string
                    - "null"
                  maxLength: 64
                  default: null
              required:
                - networks
                - publicKey
              additionalProperties: false
      responses:
        "200":
          description: The key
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
                $ref: "#/components/schemas/Gateway"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Gateway"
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
      summary: Revoke all keys of a gateway, or with keep=newest only its older ones
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: List the condition and the problems of each gateway
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                          description: Whether all its keys are revoked
                        markedOff:
                          type:
                            - string
                            - "null"
                          format: date-time
                        lastContactMs:
                          type:
                            - integer
                            - "null"
                          description: The time since any node last heard it
                        addresses:
                          type: array
                          items:
                            type: string
                        key:
                          type:
                            - string
                            - "null"
                          description: The fingerprint of the key that it last used
                        release:
                          type:
                            - string
                            - "null"
                          description: Null, like the following fields, if it has sent no report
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
                          description: "The SHA-256 of each trusted CA. Empty: the system's"
                        counts:
                          type:
                            - object
                            - "null"
                          properties:
                            served:
                              type: integer
                            unserved:
                              type: integer
                            ignored:
                              type: integer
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
                              description: The last one that has changed its assignment
                            applied:
                              type: integer
                              description: The revision that it has confirmed, or 0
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
                        reason:
                          type: string
                        awaySince:
                          type: string
                          format: date-time
                      required:
                        - node
                        - reason
                    description: The members that have not answered
                  enrollment:
                    type: array
                    items:
                      type: object
                      properties:
                        network:
                          type: string
                        hosts:
                          type: integer
                          description: The number of its enrolled hosts
                        limit:
                          type: integer
                        nearLimit:
                          type: boolean
                        refused:
                          type: integer
                          description: The number of running VMs that cannot get a host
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
                    description: The networks that enroll VMs, if there are any
                  revision:
                    type: integer
                    description: The newest revision of assignments that this node knows
                  cluster:
                    type: string
                    description: The id of the cluster that counts the revision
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
                          description: Whether all its keys are revoked
                        markedOff:
                          type:
                            - string
                            - "null"
                          format: date-time
                        lastContactMs:
                          type:
                            - integer
                            - "null"
                          description: The time since any node last heard it
                        addresses:
                          type: array
                          items:
                            type: string
                        key:
                          type:
                            - string
                            - "null"
                          description: The fingerprint of the key that it last used
                        release:
                          type:
                            - string
                            - "null"
                          description: Null, like the following fields, if it has sent no report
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
                          description: "The SHA-256 of each trusted CA. Empty: the system's"
                        counts:
                          type:
                            - object
                            - "null"
                          properties:
                            served:
                              type: integer
                            unserved:
                              type: integer
                            ignored:
                              type: integer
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
                              description: The last one that has changed its assignment
                            applied:
                              type: integer
                              description: The revision that it has confirmed, or 0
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
                        reason:
                          type: string
                        awaySince:
                          type: string
                          format: date-time
                      required:
                        - node
                        - reason
                    description: The members that have not answered
                  enrollment:
                    type: array
                    items:
                      type: object
                      properties:
                        network:
                          type: string
                        hosts:
                          type: integer
                          description: The number of its enrolled hosts
                        limit:
                          type: integer
                        nearLimit:
                          type: boolean
                        refused:
                          type: integer
                          description: The number of running VMs that cannot get a host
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
                    description: The networks that enroll VMs, if there are any
                  revision:
                    type: integer
                    description: The newest revision of assignments that this node knows
                  cluster:
                    type: string
                    description: The id of the cluster that counts the revision
                required:
                  - gateways
                  - unresponsive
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
      summary: Show the condition of a gateway, with its NICs
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                    description: Whether all its keys are revoked
                  markedOff:
                    type:
                      - string
                      - "null"
                    format: date-time
                  lastContactMs:
                    type:
                      - integer
                      - "null"
                    description: The time since any node last heard it
                  addresses:
                    type: array
                    items:
                      type: string
                  key:
                    type:
                      - string
                      - "null"
                    description: The fingerprint of the key that it last used
                  release:
                    type:
                      - string
                      - "null"
                    description: Null, like the following fields, if it has sent no report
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
                    description: "The SHA-256 of each trusted CA. Empty: the system's"
                  counts:
                    type:
                      - object
                      - "null"
                    properties:
                      served:
                        type: integer
                      unserved:
                        type: integer
                      ignored:
                        type: integer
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
                        description: The last one that has changed its assignment
                      applied:
                        type: integer
                        description: The revision that it has confirmed, or 0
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
                          description: Why it is not served, or why its VM is not enrolled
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
                          description: The cloud-init drive of its VM, if it has one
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
                    description: Whether all its keys are revoked
                  markedOff:
                    type:
                      - string
                      - "null"
                    format: date-time
                  lastContactMs:
                    type:
                      - integer
                      - "null"
                    description: The time since any node last heard it
                  addresses:
                    type: array
                    items:
                      type: string
                  key:
                    type:
                      - string
                      - "null"
                    description: The fingerprint of the key that it last used
                  release:
                    type:
                      - string
                      - "null"
                    description: Null, like the following fields, if it has sent no report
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
                    description: "The SHA-256 of each trusted CA. Empty: the system's"
                  counts:
                    type:
                      - object
                      - "null"
                    properties:
                      served:
                        type: integer
                      unserved:
                        type: integer
                      ignored:
                        type: integer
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
                        description: The last one that has changed its assignment
                      applied:
                        type: integer
                        description: The revision that it has confirmed, or 0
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
                          description: Why it is not served, or why its VM is not enrolled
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
                          description: The cloud-init drive of its VM, if it has one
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
      summary: Mark a gateway as off on purpose, or remove the mark. It makes no version
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                "off":
                  type: boolean
              required:
                - "off"
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The modes and the clients
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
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
                default:
                  type: string
                  enum:
                    - "off"
                    - reported
                    - required
                  description: The mode of clients that have none in "clients", from their host or from their network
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
                  description: Modes by client. null removes one. Other clients keep theirs
                newKey:
                  type: boolean
                  default: false
                  description: Whether to make all present tokens invalid
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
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
            description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          required: false
          description: Find whom the write reaches, who would be refused, and what changed mappings and rules show
          name: reach
          in: query
        - schema:
            type: string
            enum:
              - "true"
              - "false"
            description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          required: false
          description: "Without `reach`: the node may leave out the changes of a write that only adds hosts and their data"
          name: brief
          in: query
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
                default:
                  type: string
                  enum:
                    - "off"
                    - reported
                    - required
                  description: The mode of clients that have none in "clients", from their host or from their network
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
                  description: Modes by client. null removes one. Other clients keep theirs
                newKey:
                  type: boolean
                  default: false
                  description: Whether to make all present tokens invalid
              additionalProperties: false
      responses:
        "200":
          description: What the write would do. Nothing is written. If the write would be refused, so is its preview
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
                $ref: "#/components/schemas/WritePreview"
            application/yaml:
              schema:
                $ref: "#/components/schemas/WritePreview"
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Turn identity on, or replace its settings
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                issuer:
                  type: string
                  description: The claim "iss"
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
                  description: A host may ask for each of these. The first one is the default
                lifetime:
                  type: integer
                  minimum: 5
                  maximum: 3600
                  default: 300
                  description: Of a token, in seconds
                rotation:
                  type: integer
                  minimum: 5
                  maximum: 31622400
                  default: 2592000
                  description: Seconds for which a key signs
              required:
                - issuer
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Turn identity off, and withdraw all keys
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Replace all signing keys. Their tokens stay valid
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                  description: Seconds for which the present keys may still sign
              additionalProperties: false
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Remove a key from the key set, or every key for "all". Their tokens become invalid
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: The name is null for the port's own token, and on an open port
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - name: X-Metad-Version
          in: header
          description: Same as min_version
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
          description: All credentials, by name
          headers:
            X-Metad-RequestID:
              description: Names the request in the audit, error and debug log
              schema:
                type: string
            X-Metad-Version:
              description: The version of the state that the response shows or has made, if any
              schema:
                type: string
            ETag:
              description: For If-Match and If-None-Match, if the response has one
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
      summary: Make a new token, or accept a client certificate. Earlier tokens of the name stay valid
      security:
        - {}
        - token:
            - admin
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                scopes:
                  $ref: "#/components/schemas/Scopes"
                expires:
                  type:
                    - string
                    - "null"
                  default: null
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
                $ref: "#/components/schemas/NewCredential"
            application/yaml:
              schema:
                $ref: "#/components/schemas/NewCredential"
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
      summary: Revoke all credentials of a name, or with keep=newest only its older tokens
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      responses:
        "200":
          description: Committed, and applied on this node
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
                $ref: "#/components/schemas/Confirmation"
            application/yaml:
              schema:
                $ref: "#/components/schemas/Confirmation"
            text/plain; charset=utf-8:
              schema:
                type: string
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
      summary: Show the status of this node and its view of the cluster, in the form of openraft
      security:
        - {}
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
      summary: Show the status of this node, then of each member that answers it
      security:
        - {}
        - token:
            - metrics
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The status of each, as in /v1/cluster/status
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
                    type: array
                    items:
                      $ref: "#/components/schemas/MemberStatus"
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
      summary: Tell this node new addresses of members. The leader records them, as soon as there is one
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
      summary: Let the members in initial_cluster found their cluster. ?without=3,4 leaves these members out
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
      summary: Rewrite the files of this node, to give their free pages back to the disk
      security:
        - {}
        - token:
            - membership
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
      summary: Download a backup. With consistency=local, the state of this node as it is, which needs no quorum
      security:
        - {}
        - token:
            - backup
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
      summary: Let all nodes compare their rows. It makes no version, and needs feature level 6
      security:
        - {}
        - token:
            - membership
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: Three fields of the status, and the time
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
                      now:
                        type:
                          - string
                          - "null"
                        format: date-time
                        description: "The cluster's time. Null: this node does not know it yet"
                      disputed:
                        type: boolean
                        enum:
                          - true
                        description: Set while members have different data, and nobody has decided which are right
                    required:
                      - cluster
                      - last_backup
                      - backup_places
                      - now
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
      summary: Record that a backup is safely stored. It makes no version, and needs feature level 5
      security:
        - {}
        - token:
            - backup
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
                place:
                  type: object
                  properties:
                    name:
                      type: string
                      description: "The name of a place: a folder, or a prefix in a bucket"
                    scheduled:
                      type: boolean
                      description: Whether more backups will follow. If not, the place is watched from its second backup on
                    checked:
                      type: boolean
                      description: Whether the sender has found the backup in a listing of the place
                  required:
                    - name
                    - scheduled
                    - checked
                  additionalProperties: false
                  description: Also sets the record of this place. Needs feature level 6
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
      summary: Stop expecting backups in a place. It makes no version, and needs feature level 6
      security:
        - {}
        - token:
            - admin
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - schema:
            type: string
            description: "The name of a place: a folder, or a prefix in a bucket"
          required: true
          description: "The name of a place: a folder, or a prefix in a bucket"
          name: name
          in: query
      responses:
        "200":
          description: Retired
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The oldest first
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
                    type: array
                    items:
                      $ref: "#/components/schemas/Invitation"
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
      summary: Make an invitation, with which learners join by themselves
      x-max-body-values: 5000
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
                  description: How long a learner may be absent before it is removed
                reports:
                  type: boolean
                  default: false
                  description: Whether its learners pass on guests' reports
                tokens:
                  type: boolean
                  default: false
                  description: Whether its learners pass on requests for identity tokens
              additionalProperties: false
      responses:
        "200":
          description: The invitation. Its secret is never shown again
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
                      used:
                        type: integer
                      removeAfterSeconds:
                        type:
                          - integer
                          - "null"
                      reports:
                        type: boolean
                      tokens:
                        type: boolean
                      learners:
                        type: array
                        items:
                          type: integer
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
      summary: Revoke an invitation. Its learners stay members
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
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
          required: false
          name: x-metad-author
          in: header
      responses:
        "200":
          description: The revoked invitation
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
                    $ref: "#/components/schemas/Invitation"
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
          description: The format of the response. Without this header it is text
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
                      id:
                        type: integer
                      process:
                        type: object
                        additionalProperties: {}
                        description: Versions, uptime, and the use of memory and CPU
                      settings:
                        type:
                          - object
                          - "null"
                        additionalProperties: {}
                        description: Redacted. Null if the consensus thread did not respond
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
                        description: Null if the consensus thread did not respond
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The OpenID configuration of the issuer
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The public keys that verify identity tokens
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
      responses:
        "200":
          description: The node is ready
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
                      - ready
                required:
                  - status
        "503":
          description: The node is not ready, with the reasons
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
                      - notReady
                  reasons:
                    type: array
                    items:
                      type: string
                required:
                  - status
                  - reasons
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
      summary: Whether the node serves metadata that are not stale
      security: []
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
        - schema:
            type: integer
            minimum: 1
            maximum: 60000
            description: Also respond with 503 while the read barriers of the node take longer than this
          required: false
          description: Also respond with 503 while the read barriers of the node take longer than this
          name: max_delay_ms
          in: query
      responses:
        "200":
          description: The node is current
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
                      - current
                required:
                  - status
        "503":
          description: The node is stale, stopping or slower than `max_delay_ms`, with the reasons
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
                      - notCurrent
                  reasons:
                    type: array
                    items:
                      type: string
                required:
                  - status
                  - reasons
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
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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
            text/plain:
              schema:
                type: string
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
      summary: This document
      security:
        - {}
        - token:
            - read
      x-limited-to-paths: true
      parameters:
        - name: Accept
          in: header
          description: The format of the response. Without this header it is text
          schema:
            type: string
            default: application/json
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

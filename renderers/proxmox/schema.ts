/** What lab/services/proxmox.yaml holds, by schema.json beside this file; written by npm run schema. */
export type ProxmoxService = {
  readonly version: 8 | 9
  readonly repository?: 'no-subscription' | 'enterprise'
  readonly datacenter?: {
    readonly keyboard?: string
    readonly language?: string
    readonly console?: 'html5' | 'vv' | 'xtermjs'
    readonly bandwidth?: number
    readonly migration?: { readonly network: string; readonly encrypted?: boolean }
    readonly macPrefix?: string
    readonly emailFrom?: string
    readonly shutdown?: 'conditional' | 'freeze' | 'failover' | 'migrate'
  }
  readonly storage?: {
    readonly [name: string]: {
      readonly dir?: string
      readonly mountpoint?: boolean
      readonly shared?: boolean
      readonly btrfs?: string
      readonly lvm?: string
      readonly lvmthin?: string
      readonly zfspool?: string
      readonly sparse?: boolean
      readonly nfs?: { readonly network?: string; readonly server: string; readonly export: string }
      readonly cifs?: {
        readonly server: string
        readonly share: string
        readonly subdir?: string
        readonly username?: string
        readonly domain?: string
      }
      readonly pbs?: {
        readonly server: string
        readonly datastore: string
        readonly namespace?: string
        readonly username: string
        readonly encrypted?: boolean
        readonly fingerprint?: string
      }
      readonly rbd?: {
        readonly pool: string
        readonly dataPool?: string
        readonly namespace?: string
        readonly krbd?: boolean
        readonly monitors?: readonly string[]
        readonly username?: string
      }
      readonly cephfs?: {
        readonly name?: string
        readonly subdir?: string
        readonly fuse?: boolean
        readonly monitors?: readonly string[]
        readonly username?: string
      }
      readonly existing?: string
      readonly options?: { readonly [name: string]: string | number | boolean }
      readonly content: readonly ('images' | 'rootdir' | 'vztmpl' | 'iso' | 'backup' | 'snippets' | 'import')[]
      readonly nodes?: readonly string[]
    }
  }
  readonly realms?: {
    readonly [name: string]: {
      readonly servers?: readonly string[]
      readonly port?: number
      readonly mode?: 'ldap' | 'ldaps' | 'ldap+starttls'
      readonly verify?: boolean
      readonly baseDn?: string
      readonly userAttribute?: string
      readonly bindDn?: string
      readonly filter?: string
      readonly groupDn?: string
      readonly comment?: string
      readonly default?: boolean
      readonly sync?: {
        readonly schedule?: string
        readonly scope?: 'users' | 'groups' | 'both'
        readonly enableNew?: boolean
        readonly removeVanished?: readonly ('acl' | 'entry' | 'properties')[]
        readonly enabled?: boolean
        readonly job?: string
      }
      readonly openid?: {
        readonly issuerUrl: string
        readonly clientId: string
        readonly clientSecret?: boolean
        readonly usernameClaim?: string
        readonly autocreate?: boolean
        readonly scopes?: readonly string[]
        readonly groupsClaim?: string
        readonly groupsAutocreate?: boolean
        readonly groupsOverwrite?: boolean
        readonly queryUserinfo?: boolean
        readonly prompt?: string
        readonly acrValues?: readonly string[]
        readonly audiences?: readonly string[]
      }
    }
  }
  readonly users?: {
    readonly [name: string]: {
      readonly existing?: boolean
      readonly enabled?: boolean
      readonly expires?: string
      readonly firstName?: string
      readonly lastName?: string
      readonly email?: string
      readonly comment?: string
      readonly tokens?: {
        readonly [name: string]: {
          readonly existing?: boolean
          readonly secret?: string
          readonly privilegeSeparation?: boolean
          readonly expires?: string
          readonly comment?: string
        }
      }
    }
  }
  readonly groups?: { readonly [name: string]: { readonly comment?: string; readonly members?: readonly string[] } }
  readonly roles?: { readonly [name: string]: readonly string[] }
  readonly pools?: {
    readonly [name: string]: {
      readonly comment?: string
      readonly guests?: readonly string[]
      readonly storage?: readonly string[]
    }
  }
  readonly access?: readonly {
    readonly path: string
    readonly groups?: readonly string[]
    readonly users?: readonly string[]
    readonly tokens?: readonly string[]
    readonly roles: readonly string[]
    readonly propagate?: boolean
  }[]
  readonly certificate?: string | { readonly [name: string]: string }
  readonly watch?: boolean | { readonly importedGuests: readonly number[] }
  readonly backups?: {
    readonly storage: string
    readonly all?: boolean
    readonly exclude?: readonly (string | number)[]
    readonly at?: string
    readonly jobs?: { readonly daily?: string; readonly weekly?: string }
    readonly keep?: {
      readonly all?: boolean
      readonly days?: number
      readonly weeks?: number
      readonly months?: number
      readonly years?: number
    }
  }
  readonly ha?: {
    readonly resources: {
      readonly [name: string]: {
        readonly state?: 'started' | 'stopped' | 'disabled' | 'ignored'
        readonly storage?: string
        readonly restarts?: number
        readonly relocations?: number
      }
    }
    readonly placement?: {
      readonly [name: string]: {
        readonly guests: readonly string[]
        readonly nodes: { readonly [name: string]: number }
        readonly only?: boolean
      }
    }
  }
  readonly antiAffinity?: { readonly [name: string]: readonly string[] }
  readonly guests?: {
    readonly [name: string]: {
      readonly display?: 'spice' | 'vnc'
      readonly monitors?: number
      readonly audio?: boolean
      readonly usb?: number
      readonly sharing?: boolean
      readonly boot?: boolean
    }
  }
}

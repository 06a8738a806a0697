/** Types for a file that a service deploys to a host, and for how that file is compared and merged. */
import type { BinaryContent, Id, LabPath } from './lab.ts'
import type { HostEffect, HostAction } from './host-effect.ts'
import type { ConfigFileNormalizerName } from '../formats/normalizers.ts'

/** Text, with placeholders for values that are known only at deployment time, or one `BinaryContent`. */
export type FileContent = readonly (string | SecretPlaceholder | SerialPlaceholder | BinaryContent)[]

/** Replaced with the secret's value when a step is staged. */
export interface SecretPlaceholder {
  readonly secret: Id
  readonly kind: SecretKind
  /**
   * Which half of a key pair to insert. Use "whole" for other secrets. "thumbprint" is the hash of an RSA public key by
   * RFC 7638.
   */
  readonly half: 'whole' | 'private' | 'public' | 'thumbprint'
  /**
   * The host that generates this key pair, if the pair is not stored as a lab secret. The private key never leaves that
   * host, and must be the only content of any file that uses it. The part's `needs` must list openssl.
   */
  readonly madeOn?: string
  /** ASCII characters that the value must not contain, because they have a special meaning at this position. */
  readonly without?: string
  /** The form that the value must have. `quorate secrets generate` creates such a value. */
  readonly format?: SecretFormat
  /** "dotenv": the value may have any characters, and is written in double quotes with the escapes that Compose reads. */
  readonly quoting?: 'dotenv'
}

/** A password can be any text, but only the lab's own hosts need to know it. */
export type SecretFormat = 'uuid' | 'acme-account-key' | 'password'

/**
 * Replaced with the running cluster's serial number + 1 when a step is staged (for "corosync", the config_version).
 * Ignored in comparisons.
 */
export interface SerialPlaceholder {
  readonly serial: Id
}

/** vrrp-password: 1–8 printable characters. rsa-key-pair: PKCS#1 PEM, 2048 bits or more. text: one line. certificate-and-key: certificates and
 * the private key of the first, in PEM. x25519-key-pair: 32 bytes in base64. */
export type SecretKind = 'vrrp-password' | 'rsa-key-pair' | 'x25519-key-pair' | 'text' | 'certificate-and-key'

export interface ManagedFile {
  /** The absolute path on the host. Only [A-Za-z0-9._@:+-], "/" and escapes such as \x2d are allowed, and no "..". */
  readonly path: string
  /** Four octal digits, such as "0644". On pmxcfs, the file system decides the mode. */
  readonly mode: string
  /** User and group, such as "root:root". */
  readonly owner: string
  readonly store: 'disk' | 'pmxcfs'
  readonly text: FileContent
  /** Set for a copy of a file that others wrote. It may be empty or lack a final newline, and its name may have spaces. */
  readonly isVerbatim?: true
  /** The lab paths that the file was rendered from. */
  readonly from: readonly LabPath[]
  readonly onChange: HostEffect
  /**
   * The local copy that pmxcfs writes on every node. Set for a file on pmxcfs whose serial number may only increase,
   * such as corosync.conf.
   */
  readonly copy?: NodeLocalCopy
  /**
   * Set if other programs also write the file. `text` then contains only quorate's entries, and all other entries are
   * preserved. If absent, quorate owns the whole file.
   */
  readonly own?: EntryOwnership
  /**
   * Set if the host may need the file to boot, to be reachable or to allow logins.
   * true: when its part is removed, the file remains on the host, unmanaged.
   * "unless-taken-out": the file remains if the whole service or the host leaves the lab. It is deleted if only the
   * file is removed from the service.
   * "if-host-leaves": the file remains only if the host leaves the lab.
   */
  readonly stays?: true | 'unless-taken-out' | 'if-host-leaves'
  /**
   * Set together with `stays` for a file that the user wrote. If it remains, it is reported as still in effect.
   * "manual": `stays: true` also applies if only this file leaves its part.
   * "tested": a step can test the host without the file, so it is removed after all if quorate created it.
   */
  readonly removal?: 'tested' | 'manual'
  /**
   * If the path is a symbolic link with exactly one of these targets, the link is left alone and counts as this file.
   * Any other link is refused.
   */
  readonly acceptedLinks?: readonly string[]
  /** A hand-written file at this path is left alone and unmanaged, instead of needing --adopt. Set it with `stays`. */
  readonly unlessHandWritten?: true
  /** Lets quorate recognize a hand-written file as equivalent. If absent, files are compared byte by byte. */
  readonly syntax?: FileSyntax
}

/**
 * Declares which differences in a line-based file do not matter to the program that reads it. All other differences
 * matter, as does everything in quotation marks. Declaring too little is safe, because quorate then asks the user about
 * the difference.
 */
export interface FileSyntax {
  /** Characters that start a comment at the beginning of a line, such as "#;". */
  readonly comments: string
  /** A comment may also start after a space. */
  readonly inline?: true
  /** Lines may be indented. */
  readonly indents?: true
  /**
   * The separator between key and value. "=" and ":" may be surrounded by spaces. With " ", any amount of white space
   * may separate all words.
   */
  readonly between: '=' | ':' | ' '
  /** Keys are case-insensitive. */
  readonly foldsKeys?: true
  /** "lines": the order of all lines matters. "keys": only the order of lines with the same key matters. */
  readonly order: 'lines' | 'keys'
  /**
   * Keys whose lines may appear in any order, regardless of `order`. Write them in lower case if `foldsKeys` is set.
   */
  readonly sets?: readonly string[]
  /** A line that ends in "{" opens a block, and a line with only "}" closes it. Order is compared within each block. */
  readonly blocks?: true
  /** Keys inside blocks that have no effect, whatever their value. */
  readonly idle?: readonly string[]
  /** Keys that only identify their block. A block that contains nothing else has no effect. */
  readonly naming?: readonly string[]
  /** The file has the interfaces(5) format, and is compared by the configuration that it produces. */
  readonly stanzas?: true
  /** The file is compared with this normalizer from normalizers.ts. */
  readonly form?: ConfigFileNormalizerName
}

/**
 * Defines the entries of a shared file: sections of a Proxmox VE section config, "key: value" lines before the first
 * "[", or colon-separated records.
 */
export type EntryOwnership =
  /**
   * `replaces` lists unmanaged sections that quorate's own sections supersede. It maps a section ID to the name of a
   * list property. The section is removed only if quorate's sections cover every item in that list.
   * `deployedCopy` is set if the sections contain secrets, and has the same meaning as for tokens.
   */
  | { readonly by: 'sections'; readonly replaces?: Readonly<Record<string, string>>; readonly deployedCopy?: string }
  /**
   * `waits`: another program creates the file, and quorate adds its keys once the file exists.
   * With `goes`, quorate overwrites existing keys. A key that is removed from the lab is deleted only if it starts with
   * a prefix in `goes`.
   * Without `goes`, quorate never overwrites existing keys, and deletes every key of its own that is removed from the
   * lab.
   */
  | { readonly by: 'keys'; readonly waits?: true; readonly goes?: readonly string[] }
  /**
   * `kinds`: the record types, keyed by first field. They are in the order that the file needs, with each type before
   * those that refer to it.
   * `keeps`: the names of entries that were created by others. They stay in the file when they leave the lab.
   */
  | {
      readonly by: 'records'
      readonly kinds: Readonly<Record<string, RecordLayout>>
      readonly keeps?: readonly string[]
    }
  /**
   * "NAME VALUE" lines, whose values are secrets. `deployedCopy` is the path of a managed file with the same text, which
   * is compared with the entries to detect drift.
   */
  | { readonly by: 'tokens'; readonly deployedCopy: string }

/** The field positions in a record. Field 0 is the record type. */
export interface RecordLayout {
  readonly name: number
  /** Fields that contain lists. Each item is a separate entry, so unmanaged items can share the list. */
  readonly lists: readonly number[]
  /** Set if the record has two lists, and each combination of one item from each list is a separate entry. */
  readonly pairs?: true
}

/**
 * The local copy that a daemon reads instead of the shared file. The shared file may be read-only or unavailable while
 * the daemon is unhealthy. During a change of the shared file, each host is therefore prepared to restore its local
 * copy by itself.
 */
export interface NodeLocalCopy {
  /** A path on disk, with the same allowed characters as `ManagedFile.path`. */
  readonly path: string
  readonly mode: string
  readonly owner: string
  /** The actions to run if the copy had to be restored without pmxcfs, which otherwise notifies the daemon itself. */
  readonly acts: readonly HostAction[]
}

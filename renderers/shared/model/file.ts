/** A file that a service has on a host, and all that makes a difference in it. */
import type { Id, Place } from './lab.ts'
import type { Effect, Act } from './effect.ts'
import type { FormName } from '../formats/forms.ts'

/** A file's content: text, with holes for what only the deployer knows. */
export type Text = readonly (string | SecretHole | SerialHole)[]

/** Filled from the secrets when a step is staged. */
export interface SecretHole {
  readonly secret: Id
  readonly kind: SecretKind
  /** Of a pair: which half. A secret without halves is whole. */
  readonly half: 'whole' | 'private' | 'public'
  /**
   * Of a key pair that is no secret of the lab's, but made on a host: that host. Its private half never leaves it: it stands in files there
   * only, each of which holds nothing else. `needs` has to name openssl.
   */
  readonly madeOn?: string
  /** ASCII characters that the value must not have, because they would mean something else where it stands. */
  readonly without?: string
}

/** Filled with the live cluster's number + 1 when a step is staged ("corosync": config_version); ignored in comparisons. */
export interface SerialHole {
  readonly serial: Id
}

/** vrrp-password: 1–8 printable characters. rsa-key-pair: PKCS#1 PEM, 2048 bits or more. text: one line. certificate-and-key: certificates and
 * the private key of the first, in PEM. x25519-key-pair: 32 bytes in base64. */
export type SecretKind = 'vrrp-password' | 'rsa-key-pair' | 'x25519-key-pair' | 'text' | 'certificate-and-key'

export interface File {
  /** Absolute path on the host, of [A-Za-z0-9._@:+-] and "/", no "..". */
  readonly path: string
  /** Four octal digits, "0644". On pmxcfs the file system decides. */
  readonly mode: string
  /** "root:root". */
  readonly owner: string
  readonly store: 'disk' | 'pmxcfs'
  readonly text: Text
  /** The places in the lab that it came from. */
  readonly from: readonly Place[]
  readonly onChange: Effect
  /** Of a file on pmxcfs with a number that may only rise: the copy of it that pmxcfs lays on every node by itself. */
  readonly copy?: Copy
  /** Where others write too: the text holds our entries only, and all others stay as they are. Absent: the file is ours whole. */
  readonly own?: Own
  /**
   * The host may need it to boot, to be reached or to be logged in to: when the part leaves, it stays as it is, and is nobody's any more.
   * unless-taken-out: that holds where the whole service or the host leaves the lab; where it is taken out of a service that the lab still has, it goes.
   */
  readonly stays?: true | 'unless-taken-out'
  /** By it a file that somebody wrote by hand is known to say the same. Absent: only equal bytes do. */
  readonly syntax?: Syntax
}

/**
 * What of a file of lines makes no difference to its reader. Whatever is not named here does, and of what is in quotation marks everything does. It is
 * better to name too little: then a person is asked.
 */
export interface Syntax {
  /** Characters that begin a comment, where they are a line's first: "#;". */
  readonly comments: string
  /** A comment may begin behind a blank, too. */
  readonly inline?: true
  /** Lines may be indented. */
  readonly indents?: true
  /** Between a key and its value: a sign, with blanks around it or none; or blanks, and then as many as one likes between all words. */
  readonly between: '=' | ':' | ' '
  /** Keys may be written in capitals. */
  readonly foldsKeys?: true
  /** keys: only lines with the same key have to stay in their order. */
  readonly order: 'lines' | 'keys'
  /** Keys whose lines may stand in any order all the same; in lower case where they may be written in capitals. */
  readonly sets?: readonly string[]
  /** A line that ends in "{" begins a block, "}" on a line of its own ends it, and each block has an order of its own. */
  readonly blocks?: true
  /** Keys in blocks that change nothing, whatever their value. */
  readonly idle?: readonly string[]
  /** Keys that only say what their block is about: with nothing else in it, it changes nothing. */
  readonly naming?: readonly string[]
  /** It is one of interfaces(5): what it sets up is compared, not its lines. */
  readonly stanzas?: true
  /** It is compared by what its own reader makes of it: forms.ts. */
  readonly form?: FormName
}

/** What an entry is: a section of Proxmox VE's section files, a line "key: value" before the first "[", or a line of fields between colons. */
export type Own =
  /** `replaces`: sections of others that go when ours come, by id: the property whose list may name nothing that ours do not name there. */
  | { readonly by: 'sections'; readonly replaces?: Readonly<Record<string, string>> }
  /**
   * `waits`: the file is made by others only, and ours come into it once it is there. `goes`: what the file had before ours gives way, and of ours only those go
   * again whose names begin so; all others stay as they are once nobody says them any more. Absent: ours never replace another's, and all of them go.
   */
  | { readonly by: 'keys'; readonly waits?: true; readonly goes?: readonly string[] }
  /** `kinds`: by their first field, in the order in which they have to stand in the file: what is named before what names it. */
  | { readonly by: 'records'; readonly kinds: Readonly<Record<string, RecordKind>> }

/** Fields by number; the kind's own is 0. */
export interface RecordKind {
  readonly name: number
  /** Lists, of which each item is an entry by itself: others may put theirs beside ours. */
  readonly lists: readonly number[]
  /** It is only about every item of the one list together with every item of the other. */
  readonly pairs?: true
}

/**
 * What a daemon lives by instead of the shared file, because that may be read-only or away when the daemon is not well. While the shared file
 * is changed, every host that has the copy is armed to put it back by itself.
 */
export interface Copy {
  /** On disk, of the same alphabet as a file's. */
  readonly path: string
  readonly mode: string
  readonly owner: string
  /** What is told where the copy had to be put back without pmxcfs, which tells the daemon by itself otherwise. */
  readonly acts: readonly Act[]
}

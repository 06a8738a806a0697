/**
 * The renderer API. A renderer turns the lab into settings, and settings into files and their metadata, all as plain
 * JSON data.
 */
import type { Flow } from './shared/model/flow.ts'
import type { Id, Json, Lab, PerHost } from './shared/model/lab.ts'
import type { LabEdit, LabEffect } from './shared/model/lab-effect.ts'
import type { ImportReader } from './shared/model/import-reader.ts'
import type { PartActivation, RollbackScope } from './shared/model/rollback.ts'
import type { OptionalRendererHooks } from './shared/model/optional-hooks.ts'
import type { Part } from './shared/model/part.ts'
import type { Group, ReloadCheck } from './shared/model/group.ts'
import type { RolloutTransition } from './shared/model/transition.ts'
import type { Finding } from './shared/model/findings.ts'

export type { CephSettings } from './shared/model/ceph-settings.ts'
export * from './shared/model/host-effect.ts'
export type * from './shared/model/managed-file.ts'
export * from './shared/model/flow.ts'
export * from './shared/model/flow-sources.ts'
export type * from './shared/model/backend-query.ts'
export type * from './shared/model/packet-filter.ts'
export * from './shared/model/group.ts'
export { isDeviceOfEveryNode } from './shared/guests/devices.ts'
export { listGuestNodeTies, type GuestNodeTie } from './shared/guests/node-ties.ts'
export * from './shared/model/lab.ts'
export * from './shared/model/lab-effect.ts'
export { warningFinding, errorFinding, keyErrorFinding, type Finding } from './shared/model/findings.ts'
export type { Part, PartPrerequisites, PartRisk, PartTask, RolloutLayer } from './shared/model/part.ts'
export * from './shared/model/import-reader.ts'
export * from './shared/model/rollback.ts'
export type * from './shared/model/optional-hooks.ts'
export { template, type Placeholder, type Template } from './shared/templates/template.ts'
export type * from './shared/model/transition.ts'
export { inferRollbackScope } from './shared/units/infer-rollback.ts'

/** Implements one service. All its code lives in one folder under renderers/, plus one line in the registry. */
export interface Renderer<S extends Json = Json> extends OptionalRendererHooks<S> {
  /** The service name, which is also the name of its folder, its file in lab/services/ and its daemon. */
  readonly service: string
  /**
   * Increase this when the same settings start to render different files. Hosts with files from an older version are
   * then changed one at a time.
   */
  readonly version: number
  /** JSON Schema (2020-12) of lab/services/<service>.yaml. */
  readonly schema: object
  /** Set if the service is defined by the key of its name in lab.yaml, and has no file in lab/services/. */
  readonly isDefinedInLabFile?: true
  /** Returns all errors and warnings that the schema cannot detect. Only called with a lab that passed the schema. */
  problems(lab: Lab): readonly Finding[]
  /**
   * Returns optional suggestions that make the service more fault tolerant, with their cost. Only called with a lab
   * without errors.
   */
  advice?(lab: Lab): readonly Advice[]
  /**
   * Returns the network connections that the service needs. They are collected in `lab.flows` before `settings` is
   * called, and the lab's firewall allows them. Only called with a lab without errors.
   */
  flows?(lab: Lab): readonly Flow[]
  /**
   * Returns the settings of each host that runs the service. Equal settings must render equal files. Guests with
   * `os: other` get none; `selectServiceHosts` skips them.
   */
  settings(lab: Lab): PerHost<S>
  /**
   * Returns the settings as renderings and hosts keep them, with digests in place of large contents. Different settings
   * must stay different. Only `parts` and `groups` ever get the complete settings.
   */
  storedSettings?(settings: S): S
  /**
   * Renders the files of one host, grouped into parts. A part is a set of files that is deployed together in its own
   * step.
   */
  parts(host: string, settings: S): readonly Part[]
  /** Returns the groups of redundant servers whose quorum or minimum size must be kept during a rollout. */
  groups(all: PerHost<S>): readonly Group[]
  /**
   * Chooses the rollout strategy for a change of settings.
   * `secrets`: the secrets whose value changes.
   * `found`: hosts with a changing file whose old or new version was not rendered by quorate. quorate cannot tell what
   * such a change does, so a "rolling" transition changes one host at a time.
   * `live`: by path, the "key: value" lines that changing guest configurations have on the hosts. Only a deployment
   * knows them.
   */
  transition(
    before: PerHost<S>,
    after: PerHost<S>,
    secrets?: ReadonlySet<Id>,
    found?: ReadonlySet<string>,
    live?: Readonly<Record<string, readonly string[]>>,
  ): RolloutTransition
  /**
   * Declares what a step changes on a host besides files and units, and what a rollback cannot undo. Without this
   * method, both are inferred from the step's rollout layer, files and commands. Every built-in service except `custom`
   * must declare it.
   */
  rollback?(activation: PartActivation<S>): RollbackScope
  /**
   * For a step that only reloads a daemon: a command that succeeds only once the daemon uses the new files, or null if
   * this change cannot be proven. After the canary, its success ends the watch for crashes early. Its failure is no
   * error, except with `isRecordsOnly`. quorate itself checks that the process is still the same.
   *
   * It is used if the step reloads one running unit of a group member, in the layer `applications` or `nameServices`,
   * or with `isKernelOnly` in `access`. The command must cover removals too. It may use only Debian's essential programs
   * and the part's own packages, because a new guest may have neither curl nor wget. renderers/dnsmasq/reload-check.ts
   * is an example.
   */
  reloadCheck?(activation: PartActivation<S>): ReloadCheck | null
  /**
   * Describes how a change affects guests, data and users. Called with any two valid labs, even labs that do not run
   * this service.
   */
  effects?(before: Lab, after: Lab): readonly LabEffect[]
  /** Names what the user edited, for a review's headline. If absent, the headline names the service. Called like `effects`. */
  edits?(before: Lab, after: Lab): readonly LabEdit[]
  /**
   * Returns the access that a host grants with its old settings but not with its new ones, one clause each, such as "anna
   * can still log in". It is shown while the host is stopped. Settings are undefined if the host lacks the service.
   */
  revokedAccess?(before: S | undefined, after: S | undefined): readonly string[]
  /** Returns the problems that depend on the groups of all services. Only called with a lab that could be rendered. */
  groupProblems?(lab: Lab, groups: readonly Group[]): readonly Finding[]
  /** Validates the service's secrets, given the size of each value in bytes. */
  secretProblems?(lab: Lab, sizes: Readonly<Record<Id, number>>): readonly Finding[]
  /** Returns errors for secrets that must not exist, given the IDs in secrets.yaml. They block every command. */
  secretConflicts?(lab: Lab, ids: readonly Id[]): readonly Finding[]
  /**
   * Set if the service's hosts never present its secrets to each other, so that a secret can change one host at a time.
   */
  readonly hasIndependentSecrets?: true
  /** Set if the service stores the names of its hosts, so that they cannot be renamed. */
  readonly hasNamedMembers?: true
  /**
   * Lazily loads the reader that imports the service from running hosts. If absent, `quorate import` skips the service.
   */
  reader?(): Promise<ImportReader>
}

export interface Advice extends Finding {
  /** Set if following the advice makes the service use an additional network, which a lab requirement may forbid. */
  readonly takesNetwork?: true
}

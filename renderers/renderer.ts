/** What a renderer is: lab → settings, settings → files and all that has to be known about them, as plain data (JSON). */
import type { Flow } from './shared/model/flow.ts'
import type { Id, Json, Lab, PerHost, Place } from './shared/model/lab.ts'
import type { LabEffect } from './shared/model/lab-effect.ts'
import type { Reader } from './shared/model/reader.ts'
import type { Activation, Rollback } from './shared/model/rollback.ts'
import type { SpecialServices } from './shared/model/special-services.ts'
import type { Part } from './shared/model/part.ts'
import type { Group } from './shared/model/group.ts'
import type { Transition } from './shared/model/transition.ts'

export { agreed, type Claim } from './shared/model/agreed.ts'
export * from './shared/model/effect.ts'
export type * from './shared/model/file.ts'
export * from './shared/model/flow.ts'
export * from './shared/model/group.ts'
export * from './shared/model/lab.ts'
export * from './shared/model/lab-effect.ts'
export { doubt, mistake, mistakenKey } from './shared/model/mistake.ts'
export type * from './shared/model/part.ts'
export type * from './shared/model/reader.ts'
export * from './shared/model/rollback.ts'
export type * from './shared/model/special-services.ts'
export { template, type Hole, type Template } from './shared/templates/template.ts'
export type * from './shared/model/transition.ts'
export { inferredRollback } from './shared/units/inferred-rollback.ts'

/** One service: everything about it is in its folder under renderers/, and one line in the registry. */
export interface Renderer<S extends Json = Json> extends SpecialServices<S> {
  /** The service's name: its folder, its file under lab/services/ and its daemon. */
  readonly service: string
  /** Raised when the same settings come to mean other files; hosts whose files an older version made are changed one at a time. */
  readonly version: number
  /** JSON Schema (2020-12) of lab/services/<service>.yaml. */
  readonly schema: object
  /** What is wrong or doubtful beyond the schema; every finding at once. Called with a lab that its schema accepted. */
  problems(lab: Lab): readonly Finding[]
  /** What would make the service outlast more, and what it costs: no problems, and nothing has to be done. Called with a lab without mistakes. */
  advice?(lab: Lab): readonly Advice[]
  /** Who has to reach whom for the service to work; all of them are in `lab.flows` when settings are asked for. Called with a lab without mistakes. */
  flows?(lab: Lab): readonly Flow[]
  /** What the service is set to on each host that runs it. Two labs with equal settings have equal files. */
  settings(lab: Lab): PerHost<S>
  /** The files of one host, in parts; each part is changed in a step of its own. */
  parts(host: string, settings: S): readonly Part[]
  /** Whose quorum or minimum must hold. */
  groups(all: PerHost<S>): readonly Group[]
  /**
   * How the hosts get from one set of settings to another. `secrets`: those whose value is another one afterwards. `found`: hosts with a file that
   * somebody else wrote, on either side, and that says something else on the other: nobody knows what, so "rolling" is done one host at a time.
   */
  transition(before: PerHost<S>, after: PerHost<S>, secrets?: ReadonlySet<Id>, found?: ReadonlySet<string>): Transition
  /** What a step changes on a host besides files and units, and what a rollback cannot undo. Absent: inferred from the step's layer, files and commands. */
  rollback?(activation: Activation<S>): Rollback
  /** What a change means for guests, data and people. Called with any two labs without errors, whether they run the service or not. */
  effects?(before: Lab, after: Lab): readonly LabEffect[]
  /** What is wrong with its secrets, by the size of their values in bytes. */
  secretProblems?(lab: Lab, sizes: Readonly<Record<Id, number>>): readonly Finding[]
  /** The service stores the names of its hosts, so none of them can be renamed. */
  readonly hasNamedMembers?: true
  /** Reads back what running hosts have; loaded when it is asked for. Absent: `quorate import` leaves the service as it is. */
  reader?(): Promise<Reader>
}

/** A problem in the definition, before it is known on which line its place is. */
export interface Finding {
  readonly rule: string
  readonly severity: 'error' | 'warning'
  readonly at: Place
  /** What is wrong, with the value. */
  readonly message: string
  /** What to do. */
  readonly help: string
  /** Point at the key instead of its value. */
  readonly onKey?: boolean
}

export interface Advice extends Finding {
  /** Whoever follows it has the service use one more network, which a requirement of the lab may forbid. */
  readonly takesNetwork?: true
}

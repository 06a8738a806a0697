/** The options that verbs have in common. */

export interface LabOptions {
  /** The lab's folder. */
  readonly lab: string
  readonly json: boolean
}

/** Of a verb that asks hosts. */
export interface HostOptions extends LabOptions {
  readonly identity?: string
  readonly knownHosts?: string
}

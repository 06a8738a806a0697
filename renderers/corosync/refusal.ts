/** The reason why a cluster change is not rolled out, with instructions for the administrator. */
export interface CorosyncChangeRefusal {
  readonly why: string
  readonly manual: string
  /**
   * Set if quorate can detect in the running corosync that the manual step is done, and then continue. Until then, the
   * rest of the rollout proceeds ("goes-on") or is blocked ("waits").
   */
  readonly byHand?: 'goes-on' | 'waits'
}

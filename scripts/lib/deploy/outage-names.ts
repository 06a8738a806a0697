/** Checks --accept-outage for a command that deploys, which may remove a group that only the hosts still know. */
import type { Id } from '../../../renderers/renderer.ts'
import { nothingChangedMessage } from '../failure.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { listOutageNames, refuseUnknownOutages } from '../rollout/outage-names.ts'

/** `labNames` are the values that the lab has. Throws a FailureError (exit 2). Pure. */
export function checkOutageNames(accepted: readonly Id[], labNames: readonly Id[], facts: LabFacts): void {
  const deployed = [...facts.values()].map(({ host, manifest }) => ({
    host,
    groups: manifest?.groups ?? [],
    parts: [],
  }))
  refuseUnknownOutages(accepted, [...labNames, ...listOutageNames(deployed)], nothingChangedMessage)
}

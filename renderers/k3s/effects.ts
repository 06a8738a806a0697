/** Describes which agents gain or lose the server token. */
import {
  defineEffect,
  selectServiceHosts,
  serviceDefinition,
  setDifference,
  type Lab,
  type LabEffect,
} from '../renderer.ts'
import type { K3sService } from './schema.ts'

const granted = defineEffect('access-granted', 'notice', 'Gives the k3s server token to', 'agent')
const revoked = defineEffect('access-revoked', 'notice', 'Takes the k3s server token from', 'agent')

export function describeTokenChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [listAgents(before), listAgents(after)]
  const gaining = setDifference(next.withServerToken, old.withServerToken)
  const losing = old.withServerToken.filter((name) => next.withAgentToken.includes(name))
  return [
    ...gaining.map((name) =>
      granted(name, `${name} gets the k3s server token, which gives full access to the cluster.`),
    ),
    ...losing.map((name) =>
      revoked(
        name,
        `${name} gets the k3s agent token instead of the server token. A copy of the server token would still be valid.`,
      ),
    ),
  ]
}

function listAgents(lab: Lab): Readonly<Record<'withServerToken' | 'withAgentToken', readonly string[]>> {
  const { agents = [], agentToken } = serviceDefinition<K3sService>(lab, 'k3s') ?? {}
  const names = selectServiceHosts(lab, agents).map(({ name }) => name)
  return agentToken === true
    ? { withServerToken: [], withAgentToken: names }
    : { withServerToken: names, withAgentToken: [] }
}

/** Reports the keys and values of `create.options` that a guest cannot have. */
import { errorFinding, hostLabPath, keyErrorFinding, type Finding, type Lab } from '../../renderer.ts'
import { findOptionKeyRefusal, isValidOptionValue } from '../../shared/guests/option-refusals.ts'
import type { VmOrContainerHost } from './select-guests.ts'
import { listServiceOptionLines } from './service-options.ts'

export function findOptionProblems(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  const options = host.guest.create?.options
  if (options === undefined) return []
  const serviceLines = listServiceOptionLines(lab, host)
  return Object.entries(options).flatMap(([key, value]) => {
    const at = hostLabPath(host, 'create', 'options', key)
    const isUserName = host.guest.type === 'vm' && /^[a-z_][\w.-]{0,31}$/.test(String(value))
    const isAccount = key === 'ciuser' && (host.guest.os === 'other' || isUserName)
    const refusal = isAccount ? null : findOptionKeyRefusal(host.guest.type, key, value)
    if (refusal !== null) return [keyErrorFinding('option-refused', at, `"${key}" ${refusal.reason}`, refusal.help)]
    if (serviceLines.some((line) => line.startsWith(`${key}: `))) {
      const message = `"guests" in services/proxmox.yaml already sets "${key}" for ${host.name}`
      return [keyErrorFinding('option-set-twice', at, message, 'set it in only one of the two files')]
    }
    if (isValidOptionValue(key, value)) return []
    return [
      errorFinding(
        'option-value',
        at,
        `Proxmox VE cannot store this value of "${key}"`,
        'write one line of ASCII text',
      ),
    ]
  })
}

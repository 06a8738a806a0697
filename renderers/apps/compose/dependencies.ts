/** Which services need which others. */
import { compareStrings } from '../../shared/collections.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { showValue } from '../../shared/display-value.ts'
import type { LoadedProject } from './resources.ts'
import type { ComposeService } from './services.ts'
import { getText, getValue, isResolved, listEntries, listTexts, parseBoolean, toMap, type Value } from './values.ts'

export type Dependency = {
  readonly service: string
  readonly on: string
  /** Whether Compose restarts `service` when it replaces `on`. */
  readonly restarts: boolean
}

/** Only those between the given services. */
export function listDependencies(services: readonly ComposeService[]): readonly Dependency[] {
  const names = new Set(services.map(({ summary }) => summary.name))
  return services.flatMap(({ summary, definition }) =>
    [...readDependencies(definition)]
      .filter(([on]) => names.has(on))
      .toSorted(([a], [b]) => compareStrings(a, b))
      .map(([on, restarts]) => ({ service: summary.name, on, restarts })),
  )
}

/** Compose refuses a `depends_on` whose service is not among the active ones. */
export function checkDependencies({ reader, model }: LoadedProject, active: readonly ComposeService[]): void {
  if (reader.isIncomplete) return
  const names = active.map(({ summary }) => summary.name)
  for (const { definition } of active) {
    const dependencies = getValue(definition, 'depends_on')
    for (const [name, options] of isResolved(dependencies) ? listEntries(toMap(dependencies)) : []) {
      const service = getValue(model, 'services', name)
      const isOptional = parseBoolean(getText(options, 'required')) === false
      const report = (message: string, help: string) =>
        reader.report(options.place, { rule: 'app-compose-invalid', message, help })
      if (service === undefined)
        report(`there is no service ${showValue(name)}`, formatDidYouMean(name, names, 'service'))
      else if (!names.includes(name) && !isOptional && getValue(service, 'provider') === undefined) {
        const help = 'add its profile to COMPOSE_PROFILES in .env, or give this dependency  required: false'
        report(`the service ${showValue(name)} is in no active profile`, help)
      }
    }
  }
}

/** The first key that names a service decides whether it restarts. */
function readDependencies(service: Value): ReadonlyMap<string, boolean> {
  const dependencies = new Map<string, boolean>()
  const listNames = (key: string) => listTexts(getValue(service, key)).map(({ text }) => text.split(':'))

  for (const [name, options] of listEntries(toMap(getValue(service, 'depends_on'))))
    dependencies.set(name, parseBoolean(getText(options, 'restart')) === true)
  for (const [name = ''] of listNames('links')) dependencies.getOrInsert(name, true)
  for (const [kind, name = ''] of ['network_mode', 'ipc', 'pid', 'uts', 'cgroup'].flatMap(listNames))
    if (kind === 'service') dependencies.getOrInsert(name, true)
  for (const [name = ''] of listNames('volumes_from')) if (name !== 'container') dependencies.getOrInsert(name, false)
  return dependencies
}

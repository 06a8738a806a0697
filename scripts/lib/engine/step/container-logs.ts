/** Reads the last log lines of containers for a failure's report, before a rollback replaces the containers. */
import type { Probe } from '../../../../renderers/renderer.ts'
import { hidePlaintextSecrets } from '../../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { runProbeCommands } from '../../hosts/client/commands.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { maskSecrets } from '../../secrets/mask.ts'
import type { ContainerLog } from '../outcome.ts'
import type { StepContext } from './context.ts'

export interface HostProbe {
  readonly host: string
  readonly probe: Probe
}

const maxWaitMs = 5000
/** For each application on a host. */
const maxServices = 5
const maxLines = 16
const maxLineLength = 400
/** A host sends no more than this, so the last line may be incomplete. */
const maxOutputBytes = 65_536

/** Never fails, and waits only briefly. A probe without `logs` costs nothing. */
export async function readContainerLogs(
  { session, clock, secrets }: Pick<StepContext, 'session' | 'clock' | 'secrets'>,
  probes: readonly HostProbe[],
): Promise<readonly ContainerLog[]> {
  const sources = probes.filter(({ probe }) => probe.logs !== undefined)
  if (sources.length === 0) return []

  const values = [...(secrets?.allValues ?? []).map(({ value }) => value), ...(secrets?.usedValues() ?? [])]
  const read = async (host: string, own: readonly HostProbe[]) => {
    const commands = own.map(({ probe }) => probe.logs!)
    const results = await runProbeCommands(session, host, commands, { retry: false })
    return own.flatMap(({ probe }, index) =>
      parseContainerLogs(results[index]!.stdout, values).map((log) => ({
        host,
        application: probe.subject ?? '',
        ...log,
      })),
    )
  }

  const byHost = Map.groupBy(sources, ({ host }) => host)
  const expired = Promise.withResolvers<readonly ContainerLog[]>()
  const waitMs = maxWaitMs * timeoutFactor(session, ...byHost.keys()) * (clock.pace ?? 1)
  const cancel = clock.after(waitMs, () => expired.resolve([]))
  // Not even a bug may prevent the rollback.
  const reads = [...byHost].map(([host, own]) => Promise.race([read(host, own).catch(() => []), expired.promise]))
  const logs = await Promise.all(reads)
  cancel()
  return logs.flat()
}

/** Each line of `output` has the form "SERVICE | TEXT". The result is masked, bounded and safe to print. */
export function parseContainerLogs(
  output: string,
  secrets: readonly string[],
): readonly Pick<ContainerLog, 'service' | 'lines'>[] {
  const isCut = Buffer.byteLength(output) >= maxOutputBytes
  const texts = new Map<string, string[]>()
  for (const line of output.split('\n').slice(0, isCut ? -1 : undefined)) {
    const [, service, text = ''] = /^([\w.-]{1,100}) \| ?(.*)$/s.exec(line) ?? []
    if (service !== undefined) texts.getOrInsert(service, []).push(text)
  }

  const logs = [...texts].map(([service, lines]) => ({ service, lines: cleanLog(lines.join('\n'), secrets) }))
  return logs.filter(({ lines }) => lines.length > 0).slice(0, maxServices)
}

/** Masks twice, because a secret may contain control characters, and a colour code may interrupt a secret. */
function cleanLog(text: string, secrets: readonly string[]): readonly string[] {
  const plain = removeControlCharacters(maskSecrets(text, secrets))
  const lines = hidePlaintextSecrets(maskSecrets(plain, secrets)).split('\n')
  return lines
    .filter((line) => line.trim() !== '')
    .slice(-maxLines)
    .map((line) => truncateOutput(sanitizeForDisplay(line).trimEnd(), maxLineLength))
}

// oxlint-disable-next-line no-control-regex
const terminalSequence = /\u001B(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001B\n]*(?:\u0007|\u001B\\))/g

/** A progress bar rewrites its line with a carriage return. */
function removeControlCharacters(text: string): string {
  const lines = text.replaceAll(terminalSequence, '').replaceAll('\r', '\n')
  return lines.replaceAll(/(?![\t\n])[\p{Cc}\p{Cf}]/gu, '')
}

/** Checks, loads and recognizes an nftables table that has its own systemd unit. */
import { createHash } from 'node:crypto'
import { noEffect, type Probe, type HostEffect } from '../../renderer.ts'
import { defineProbe } from '../model/defaults.ts'
import { systemdDaemonReloadAction } from './unit-drop-in.ts'

export function nftSyntaxCheck(path: string): Probe {
  return defineProbe({ title: `nftables accepts ${path}`, run: ['nft', '-c', '-f', path] })
}

export function reloadNftUnit(unit: string): HostEffect {
  const unitActions = (['enable', 'start', 'reload'] as const).map((action) => ({ unit, do: action }))
  return { ...noEffect, acts: [systemdDaemonReloadAction, ...unitActions] }
}

/** Goes into a comment in the table, so that a probe can tell which rules are loaded. */
export function nftFingerprint(statements: readonly string[]): string {
  return createHash('sha256').update(statements.join('\n')).digest('hex').slice(0, 16)
}

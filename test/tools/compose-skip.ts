import { spawnSync } from 'node:child_process'

/** Compose 1 prints "docker-compose version". The number is of no use, because conda-forge's build has none. */
const isInstalled = spawnSync('docker-compose', ['version'], { encoding: 'utf8' }).stdout?.startsWith('Docker Compose')

/** Why tests that run Compose are skipped here, or null if version 2 or later is installed. They need no daemon. */
export const composeSkipReason = isInstalled ? null : 'the program docker-compose is not installed'

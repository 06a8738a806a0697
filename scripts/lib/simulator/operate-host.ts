/** Acts on a simulated host without the deployer. `folder` is the host's root folder. */
import { execFileSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { readFileLines, writeFileLines } from './host-folder.ts'

/** Runs a program as the host's administrator, and returns its output. Throws if it fails. */
export function runOnSimulatedHost(folder: string, [program = '', ...words]: readonly string[], cwd = '/'): string {
  const shared = join(dirname(folder), '.lab')
  const env = { PATH: `${shared}/bin:${shared}/system`, QUORATE_ROOT: folder }
  return execFileSync(program, words, { env, cwd: join(folder, cwd), encoding: 'utf8', stdio: 'pipe' })
}

/**
 * Without a trait, an image can be pulled, and its containers keep running. A container also crashes if it starts with
 * a mounted file of its project that has the line "# embedded: refuse". A Compose file with that line is invalid.
 */
export type ImageTrait =
  /** The registry does not have it. */
  | 'missing'
  /** Exits with 1, and keeps restarting if it has a restart policy. */
  | 'crashes'
  /** Exits with 0. */
  | 'job'
  /** It has a health check with this result. A `healthcheck` in the Compose file passes by default. */
  | 'healthy'
  | 'starting'
  | 'unhealthy'
  /** With the output of the health check. */
  | `unhealthy ${string}`
  /** One line of its log. */
  | `log ${string}`
  /** A VOLUME of the image, such as "volume /data". */
  | `volume ${string}`
  /**
   * A shell command that runs whenever a container starts. "{/data/rows}" stands for that path in the container. If
   * the command fails, the container crashes. Several of these traits are one script.
   */
  | `runs ${string}`
  /** The registry serves another image under this tag, such as "is shop/db:2.0". It has the traits of that name. */
  | `is ${string}`

/** Replaces the image's traits, also for the containers that exist. */
export function setImageTraits(folder: string, image: string, ...traits: readonly ImageTrait[]): void {
  const file = join(folder, 'run/sim/docker/traits')
  const others = readFileLines(file).filter((line) => !line.startsWith(`${image} `))
  writeFileLines(file, [...others, ...traits.map((trait) => `${image} ${trait}`)])
}

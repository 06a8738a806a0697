/** Parses the output of "apt-get -s install". Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'

export interface AptSimulation {
  /** The packages that would be newly installed, in apt's order. */
  readonly installed: readonly string[]
  /** The packages whose version would change. */
  readonly upgraded: readonly string[]
  readonly removed: readonly string[]
}

/**
 * apt 2.6 and 3.0 print "Inst NAME [OLD] (NEW ORIGIN …)", "Remv NAME …" and "Purg NAME …". [OLD] is absent for a new
 * package.
 */
export function parseAptSimulation(text: string): AptSimulation {
  const lines = text.split('\n').map((line) => line.split(' '))
  const packageNames = (actions: readonly string[], matches: (thirdWord: string) => boolean = () => true) =>
    lines.flatMap(([action = '', name = '', thirdWord = '']) =>
      actions.includes(action) && matches(thirdWord) ? [name] : [],
    )
  return {
    installed: packageNames(['Inst'], (thirdWord) => !thirdWord.startsWith('[')),
    upgraded: packageNames(['Inst'], (thirdWord) => thirdWord.startsWith('[')),
    removed: unique(packageNames(['Remv', 'Purg'])),
  }
}

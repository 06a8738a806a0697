/** Generates the key pairs that never leave their hosts. The files that contain their public keys are planned afterwards. */
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { generateMissingKeys, listMissingKeyPairs } from '../../engine/step/files/generated-keys.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { defineOperation } from './define.ts'

export const hostKeys: OperationKind = {
  plan: ({ run, facts }) =>
    [...groupByKey(listMissingKeyPairs(run, facts), ({ host }) => host)].map(([host, pairs]) => {
      const keys = `the ${inflect(pairs, 'key')} ${pairs.map(({ id }) => id).join(', ')}`
      return defineOperation('host-keys', host, {
        title: `generate ${keys}`,
        done: `generated ${keys}`,
        when: 'before-rollout',
        needsFreshFacts: true,
        duration: typicalTime('hostCommands'),
        run: (context) => generateMissingKeys(context.run, host, pairs, facts),
      })
    }),
}

/** Generates the key pairs that never leave their hosts. The files that contain their public keys are planned afterwards. */
import { typicalTime } from '../../rollout/typical-times.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { generateMissingKeys, listMissingKeyPairs } from '../../engine/step/files/generated-keys.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { defineOperation } from './define.ts'

export const hostKeys: OperationKind = {
  plan: ({ run, facts }) =>
    [...Map.groupBy(listMissingKeyPairs(run, facts), ({ host }) => host)].map(([host, pairs]) => {
      const ids = pairs.map(({ id }) => id)
      return defineOperation('host-keys', host, {
        title: `generate ${nameKeys(ids)}`,
        done: `generated ${nameKeys(ids)}`,
        when: 'before-rollout',
        needsFreshFacts: true,
        duration: typicalTime('hostCommands'),
        async run(context) {
          const { importedIds } = await generateMissingKeys(context.run, host, pairs, facts)
          const generatedIds = ids.filter((id) => !importedIds.includes(id))
          const results = generatedIds.length === 0 ? [] : [`generated ${nameKeys(generatedIds)}`]
          if (importedIds.length > 0) results.push(`adopted ${nameKeys(importedIds)}, which it already had`)
          return { done: results.join('; ') }
        },
      })
    }),
}

function nameKeys(ids: readonly string[]): string {
  return `the ${inflect(ids, 'key')} ${ids.join(', ')}`
}

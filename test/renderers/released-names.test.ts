/** Renderers in other repositories import these names from quorate/renderer, so none of them may disappear. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import * as api from '../../renderers/renderer.ts'

/** The type checker fails if one is missing. */
export type ReleasedTypes = [
  api.AcceptRule,
  api.Act,
  api.Activation<never>,
  api.Address,
  api.AddressChange,
  api.Advice,
  api.Agreement,
  api.Attachment,
  api.Bond,
  api.Carried,
  api.CarriedFact,
  api.ChangedFile,
  api.Check,
  api.Claim<never>,
  api.ClusterMember,
  api.Copy,
  api.Creation,
  api.Disagreement,
  api.Effect,
  api.Fact,
  api.Failover,
  api.File,
  api.Finding,
  api.Flow,
  api.FlowSnippet,
  api.FoundSecret,
  api.Group,
  api.Guest,
  api.GuestFact,
  api.Hole,
  api.Host,
  api.Id,
  api.Json,
  api.Lab,
  api.LabEffect,
  api.Layer,
  api.Line,
  api.LinkFact,
  api.Management,
  api.Member,
  api.Move,
  api.Needs,
  api.Network,
  api.NewGuest,
  api.NodeCluster,
  api.Offer,
  api.Own,
  api.PacketFilter,
  api.Part,
  api.PerHost<never>,
  api.Place,
  api.Platform,
  api.Ports,
  api.Probe,
  api.Program,
  api.ReadService,
  api.Reader,
  api.RecordKind,
  api.Refugee,
  api.Release,
  api.Remark,
  api.Renderer<never>,
  api.Restart,
  api.Risk,
  api.Rollback,
  api.RunningFile,
  api.RunningHost,
  api.SecretHole,
  api.SecretKind,
  api.SerialHole,
  api.Snippet,
  api.SpecialServices<never>,
  api.Spot,
  api.StateKind,
  api.SuggestedFlow,
  api.Syntax,
  api.Template,
  api.Text,
  api.Traffic,
  api.Transition,
  api.Upkeep,
  api.Verdict,
]

const releasedValues =
  'addressesIn agreed anybodyIn anywhere between builtinGroups clusterFilesId defineEffect doubt filesAndUnits foundFolder hostFile hostPlace hostsOf inferredRollback isAsFound isMeant labFile mistake mistakenKey movingAddresses movingPlace netId networkPlace networksFile newestRelease nodesIn portId portless quiet releaseIn runsProxmox serviceOf servicePlace severities template unknownHosts unsaidRelease without'

test('every released value is still exported', () => {
  assert.equal(
    releasedValues.split(' ').filter((name) => !(name in api)),
    [],
  )
})

test('a deprecated name is the same value as its replacement', () => {
  assert.is(Reflect.get(api, 'quiet'), api.noEffect)
  assert.is(Reflect.get(api, 'mistake'), api.errorFinding)
})

test.run()

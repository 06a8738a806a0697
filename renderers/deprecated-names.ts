/** The earlier names of the renderer API, for renderers that a lab keeps in its own repository. */
import { warningFinding, errorFinding, keyErrorFinding } from './shared/model/findings.ts'
import { anySourceLabel, portlessProtocolNumbers, type PortOrRange } from './shared/model/flow.ts'
import {
  networkAttachmentId,
  clusterFilesystemId,
  tcpPortId,
  type GroupMember,
  type ClientFacingService,
  type AgreementCheck,
} from './shared/model/group.ts'
import {
  noEffect,
  type HostAction,
  type HostEffect,
  type GuestAddressChange,
  type GuestRestart,
} from './shared/model/host-effect.ts'
import {
  reconcileObservedValues,
  type ImportReader,
  type RunningHostFile,
  type HostFileLocation,
  type ImportRemark,
  type ImportConflict,
  type ImportedService,
  type ImportedSecret,
  type ImportFact,
  type GuestImportFact,
  type InterfaceImportFact,
  type VpnImportFact,
  type ObservedValue,
} from './shared/model/import-reader.ts'
import { setDifference, effectSeverities } from './shared/model/lab-effect.ts'
import {
  parseDebianRelease,
  hostDefinitionFile,
  serviceLabPath,
  hostLabPath,
  networkLabPath,
  virtualIps,
  virtualIpLabPath,
  selectHosts,
  isHostSelected,
  listNodes,
  unknownHostNames,
  serviceDefinition,
  defaultDebianRelease,
  newestDebianRelease,
  asFoundFolder,
  builtinHostGroups,
  type LabPath,
  type DebianRelease,
  type UpkeepPolicy,
  type ManagementAccess,
  type GuestCreateOptions,
  type LinkQuality,
  type InterfaceAddress,
  type Json,
} from './shared/model/lab.ts'
import type {
  FileContent,
  SecretPlaceholder,
  SerialPlaceholder,
  ManagedFile,
  FileSyntax,
  EntryOwnership,
  RecordLayout,
  NodeLocalCopy,
} from './shared/model/managed-file.ts'
import type {
  OptionalRendererHooks,
  UpgradableProgram,
  OverlayNetwork,
  ProxmoxCluster,
  ProxmoxClusterMember,
  GuestCreationPlan,
  FailoverPolicy,
  FailoverGuest,
  RequirementCheck,
  RequirementVerdict,
} from './shared/model/optional-hooks.ts'
import type { PartRisk, RolloutLayer, PartPrerequisites } from './shared/model/part.ts'
import {
  filesAndUnitsRollback,
  type PartActivation,
  type RuntimeStateKind,
  type RollbackScope,
} from './shared/model/rollback.ts'
import type { RolloutTransition, LockstepMove } from './shared/model/transition.ts'
import type { Placeholder } from './shared/templates/placeholder.ts'
import { inferRollbackScope } from './shared/units/infer-rollback.ts'
import { fullMeshFlow, hostSourceAddresses, allNetworkSources } from './shared/model/flow-sources.ts'
import type { ConfigSnippet } from './shared/model/packet-filter.ts'

/** @deprecated Use `HostAction`. */
export type Act = HostAction
/** @deprecated Use `PartActivation`. */
export type Activation<S = unknown> = PartActivation<S>
/** @deprecated Use `InterfaceAddress`. */
export type Address = InterfaceAddress
/** @deprecated Use `GuestAddressChange`. */
export type AddressChange = GuestAddressChange
/** @deprecated Use `AgreementCheck`. */
export type Agreement = AgreementCheck
/** @deprecated Use `OverlayNetwork`. */
export type Carried = OverlayNetwork
/** @deprecated Use `VpnImportFact`. */
export type CarriedFact = VpnImportFact
/** @deprecated Use `RequirementCheck`. */
export type Check = RequirementCheck
/** @deprecated Use `ObservedValue`. */
export type Claim<T> = ObservedValue<T>
/** @deprecated Use `ProxmoxClusterMember`. */
export type ClusterMember = ProxmoxClusterMember
/** @deprecated Use `NodeLocalCopy`. */
export type Copy = NodeLocalCopy
/** @deprecated Use `GuestCreateOptions`. */
export type Creation = GuestCreateOptions
/** @deprecated Use `ImportConflict`. */
export type Disagreement = ImportConflict
/** @deprecated Use `HostEffect`. */
export type Effect = HostEffect
/** @deprecated Use `ImportFact`. */
export type Fact = ImportFact
/** @deprecated Use `FailoverPolicy`. */
export type Failover = FailoverPolicy
/** @deprecated Use `ManagedFile`. */
export type File = ManagedFile
/** @deprecated Use `ImportedSecret`. */
export type FoundSecret = ImportedSecret
/** @deprecated Use `GuestImportFact`. */
export type GuestFact = GuestImportFact
/** @deprecated Use `Placeholder`. */
export type Hole = Placeholder
/** @deprecated Use `RolloutLayer`. */
export type Layer = RolloutLayer
/** @deprecated Use `LinkQuality`. */
export type Line = LinkQuality
/** @deprecated Use `InterfaceImportFact`. */
export type LinkFact = InterfaceImportFact
/** @deprecated Use `ManagementAccess`. */
export type Management = ManagementAccess
/** @deprecated Use `GroupMember`. */
export type Member = GroupMember
/** @deprecated Use `LockstepMove`. */
export type Move = LockstepMove
/** @deprecated Use `PartPrerequisites`. */
export type Needs = PartPrerequisites
/** @deprecated Use `GuestCreationPlan`. */
export type NewGuest = GuestCreationPlan
/** @deprecated Use `ProxmoxCluster`. */
export type NodeCluster = ProxmoxCluster
/** @deprecated Use `ClientFacingService`. */
export type Offer = ClientFacingService
/** @deprecated Use `EntryOwnership`. */
export type Own = EntryOwnership
/** @deprecated Use `LabPath`. */
export type Place = LabPath
/** @deprecated Use `PortOrRange`. */
export type Ports = PortOrRange
/** @deprecated Use `UpgradableProgram`. */
export type Program = UpgradableProgram
/** @deprecated Use `ImportReader`. */
export type Reader = ImportReader
/** @deprecated Use `ImportedService`. */
export type ReadService = ImportedService
/** @deprecated Use `RecordLayout`. */
export type RecordKind = RecordLayout
/** @deprecated Use `FailoverGuest`. */
export type Refugee = FailoverGuest
/** @deprecated Use `DebianRelease`. */
export type Release = DebianRelease
/** @deprecated Use `ImportRemark`. */
export type Remark = ImportRemark
/** @deprecated Use `GuestRestart`. */
export type Restart = GuestRestart
/** @deprecated Use `PartRisk`. */
export type Risk = PartRisk
/** @deprecated Use `RollbackScope`. */
export type Rollback = RollbackScope
/** @deprecated Use `RunningHostFile`. */
export type RunningFile = RunningHostFile
/** @deprecated Use `SecretPlaceholder`. */
export type SecretHole = SecretPlaceholder
/** @deprecated Use `SerialPlaceholder`. */
export type SerialHole = SerialPlaceholder
/** @deprecated Use `ConfigSnippet`. */
export type Snippet = ConfigSnippet
/** @deprecated Use `OptionalRendererHooks`. */
export type SpecialServices<S extends Json> = OptionalRendererHooks<S>
/** @deprecated Use `HostFileLocation`. */
export type Spot = HostFileLocation
/** @deprecated Use `RuntimeStateKind`. */
export type StateKind = RuntimeStateKind
/** @deprecated Use `FileSyntax`. */
export type Syntax = FileSyntax
/** @deprecated Use `FileContent`. */
export type Text = FileContent
/** @deprecated Use `RolloutTransition`. */
export type Transition = RolloutTransition
/** @deprecated Use `UpkeepPolicy`. */
export type Upkeep = UpkeepPolicy
/** @deprecated Use `RequirementVerdict`. */
export type Verdict = RequirementVerdict
/** @deprecated Use `hostSourceAddresses`. */
export const addressesIn: typeof hostSourceAddresses = hostSourceAddresses
/** @deprecated Use `reconcileObservedValues`. */
export const agreed: typeof reconcileObservedValues = reconcileObservedValues
/** @deprecated Use `allNetworkSources`. */
export const anybodyIn: typeof allNetworkSources = allNetworkSources
/** @deprecated Use `anySourceLabel`. */
export const anywhere: typeof anySourceLabel = anySourceLabel
/** @deprecated Use `fullMeshFlow`. */
export const between: typeof fullMeshFlow = fullMeshFlow
/** @deprecated Use `builtinHostGroups`. */
export const builtinGroups: typeof builtinHostGroups = builtinHostGroups
/** @deprecated Use `clusterFilesystemId`. */
export const clusterFilesId: typeof clusterFilesystemId = clusterFilesystemId
/** @deprecated Use `warningFinding`. */
export const doubt: typeof warningFinding = warningFinding
/** @deprecated Use `filesAndUnitsRollback`. */
export const filesAndUnits: typeof filesAndUnitsRollback = filesAndUnitsRollback
/** @deprecated Use `asFoundFolder`. */
export const foundFolder: typeof asFoundFolder = asFoundFolder
/** @deprecated Use `hostDefinitionFile`. */
export const hostFile: typeof hostDefinitionFile = hostDefinitionFile
/** @deprecated Use `hostLabPath`. */
export const hostPlace: typeof hostLabPath = hostLabPath
/** @deprecated Use `selectHosts`. */
export const hostsOf: typeof selectHosts = selectHosts
/** @deprecated Use `inferRollbackScope`. */
export const inferredRollback: typeof inferRollbackScope = inferRollbackScope
/** @deprecated Use `isHostSelected`. */
export const isMeant: typeof isHostSelected = isHostSelected
/** @deprecated Use `errorFinding`. */
export const mistake: typeof errorFinding = errorFinding
/** @deprecated Use `keyErrorFinding`. */
export const mistakenKey: typeof keyErrorFinding = keyErrorFinding
/** @deprecated Use `virtualIps`. */
export const movingAddresses: typeof virtualIps = virtualIps
/** @deprecated Use `virtualIpLabPath`. */
export const movingPlace: typeof virtualIpLabPath = virtualIpLabPath
/** @deprecated Use `networkAttachmentId`. */
export const netId: typeof networkAttachmentId = networkAttachmentId
/** @deprecated Use `networkLabPath`. */
export const networkPlace: typeof networkLabPath = networkLabPath
/** @deprecated Use `newestDebianRelease`. */
export const newestRelease: typeof newestDebianRelease = newestDebianRelease
/** @deprecated Use `listNodes`. */
export const nodesIn: typeof listNodes = listNodes
/** @deprecated Use `tcpPortId`. */
export const portId: typeof tcpPortId = tcpPortId
/** @deprecated Use `portlessProtocolNumbers`. */
export const portless: typeof portlessProtocolNumbers = portlessProtocolNumbers
/** @deprecated Use `noEffect`. */
export const quiet: typeof noEffect = noEffect
/** @deprecated Use `parseDebianRelease`. */
export const releaseIn: typeof parseDebianRelease = parseDebianRelease
/** @deprecated Use `serviceDefinition`. */
export const serviceOf: typeof serviceDefinition = serviceDefinition
/** @deprecated Use `serviceLabPath`. */
export const servicePlace: typeof serviceLabPath = serviceLabPath
/** @deprecated Use `effectSeverities`. */
export const severities: typeof effectSeverities = effectSeverities
/** @deprecated Use `unknownHostNames`. */
export const unknownHosts: typeof unknownHostNames = unknownHostNames
/** @deprecated Use `defaultDebianRelease`. */
export const unsaidRelease: typeof defaultDebianRelease = defaultDebianRelease
/** @deprecated Use `setDifference`. */
export const without: typeof setDifference = setDifference

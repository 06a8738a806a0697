import type { ProxmoxService } from './schema.ts'

/**
 * The privileges that a role can contain (pve-access-control 8.2.3 and 9.1.1, AccessControl.pm "privgroups"). Proxmox
 * VE silently ignores all others.
 */
const commonPrivileges = `
  Datastore.Allocate Datastore.AllocateSpace Datastore.AllocateTemplate Datastore.Audit
  Group.Allocate Mapping.Audit Mapping.Modify Mapping.Use Permissions.Modify
  Pool.Allocate Pool.Audit Realm.Allocate Realm.AllocateUser SDN.Allocate SDN.Audit SDN.Use
  Sys.AccessNetwork Sys.Audit Sys.Console Sys.Incoming Sys.Modify Sys.PowerMgmt Sys.Syslog
  User.Modify VM.Allocate VM.Audit VM.Backup VM.Clone
  VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options
  VM.Console VM.Migrate VM.PowerMgmt VM.Snapshot VM.Snapshot.Rollback`
const version9Privileges = `
  VM.GuestAgent.Audit VM.GuestAgent.FileRead VM.GuestAgent.FileSystemMgmt VM.GuestAgent.FileWrite VM.GuestAgent.Unrestricted VM.Replicate`

/** Keyed by the major version of Proxmox VE. */
export const pvePrivilegesByVersion: Readonly<Record<ProxmoxService['version'], readonly string[]>> = {
  8: `${commonPrivileges} VM.Monitor`.trim().split(/\s+/),
  9: `${commonPrivileges} ${version9Privileges}`.trim().split(/\s+/),
}
